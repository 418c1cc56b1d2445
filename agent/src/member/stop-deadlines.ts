/**
 * Grace periods before etcd receives SIGKILL. In-flight requests finish within milliseconds, but etcd 3.5 and later
 * then wait for open watches, which never close on their own. That takes 7 to 14 s with a 1 s election timeout, during
 * which the member accepts no new clients.
 *
 * SIGKILL loses no acknowledged writes: etcd syncs the WAL before responding and replays it on the next start.
 */

/**
 * Kills etcd without a grace period. Used when its data is about to be moved aside, so waiting would only prolong the
 * outage.
 */
export const killMs = 0;

/** Grace period for a normal stop, after which clients fail over to another member or reconnect. */
export const gracefulStopMsMax = 2_000;

/**
 * Grace periods before etcd receives SIGKILL. On shutdown, in-flight requests finish within milliseconds. However, etcd
 * 3.5 and later also wait for open watches, which never close on their own. With a 1 s election timeout, this wait
 * times out after 7 to 14 s. The member accepts no new clients in the meantime.
 *
 * No acknowledged writes are lost on SIGKILL: etcd syncs the WAL before responding and replays it on the next start.
 */

/** No grace period. Used when etcd's data is about to be moved aside, because waiting would only prolong the outage. */
export const killMs = 0;

/** Grace period for a normal stop, after which clients fail over to another member or reconnect. */
export const gracefulStopMsMax = 2_000;

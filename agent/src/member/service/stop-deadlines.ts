/**
 * How long etcd is given to shut down before it is sent SIGKILL. The grace periods are short because in-flight requests
 * finish within milliseconds. etcd 3.5 and later spend the rest of the shutdown waiting for clients to close their
 * watches, which clients rarely do. That wait lasts 7 to 14 s (with a 1 s election timeout), and etcd accepts no new
 * clients in the meantime.
 *
 * SIGKILL does not lose acknowledged writes, because etcd syncs the WAL before responding and replays it at the next
 * start.
 */

/** Kill etcd immediately when its data is about to be moved aside. A grace period would only prolong the outage. */
export const immediateKillMs = 0;

/**
 * Grace period for a normal etcd shutdown. When it expires, etcd is killed, and any remaining clients reconnect or fail
 * over to another member.
 */
export const gracefulStopMsMax = 2_000;

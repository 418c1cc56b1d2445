/**
 * Grace periods for stopping etcd before it is sent SIGKILL. During shutdown, in-flight requests finish within
 * milliseconds. However, etcd 3.5 and later also wait for clients to close their watches, which clients never do. etcd
 * gives up after 7 to 14 s (with a 1 s election timeout) and accepts no new clients in the meantime.
 *
 * SIGKILL does not lose acknowledged writes, because etcd syncs the WAL before responding and replays it at the next
 * start.
 */

/** No grace period. Used when etcd's data is about to be moved aside, because waiting would only prolong the outage. */
export const killMs = 0;

/**
 * Grace period for a normal etcd shutdown. When it expires, etcd is killed, and any remaining clients reconnect or fail
 * over to another member.
 */
export const gracefulStopMsMax = 2_000;

/**
 * How long etcd is given to shut down before it is sent SIGKILL. The grace periods are short because in-flight requests
 * finish within milliseconds. etcd 3.5 and later spend the rest of the shutdown waiting for clients to close their
 * watches, which clients rarely do. That wait lasts 7 to 14 s (with a 1 s election timeout), and etcd accepts no new
 * clients in the meantime.
 *
 * SIGKILL does not lose acknowledged writes, because etcd syncs the WAL before responding and replays it at the next
 * start.
 */
import { abortsRequestsOnShutdown, type MemberStatus, parseEtcdVersion } from '@etcd-agent/etcd';

/** Kill etcd immediately when its data is about to be moved aside. A grace period would only prolong the outage. */
export const immediateKillMs = 0;

/**
 * Grace period for a normal etcd shutdown. When it expires, etcd is killed, and any remaining clients reconnect or fail
 * over to another member.
 */
export const gracefulStopMsMax = 2_000;

interface ObservedEndpoint {
  readonly node: string;
  readonly status?: Pick<MemberStatus, 'version' | 'memberId' | 'leader'> | undefined;
}

/**
 * Returns the grace period for stopping the member on `node` while it serves clients.
 *
 * If its release aborts requests on SIGTERM, a follower is killed instead. Patroni demotes its primary if a lease renewal
 * is aborted, but retries on another member if the connection breaks. A leader needs SIGTERM to transfer leadership.
 */
export function stopDeadlineMs(endpoints: readonly ObservedEndpoint[], node: string): number {
  const status = endpoints.find((endpoint) => endpoint.node === node)?.status;
  if (status === undefined || status.leader === status.memberId) return gracefulStopMsMax;
  const version = parseEtcdVersion(status.version);
  return version !== undefined && abortsRequestsOnShutdown(version) ? immediateKillMs : gracefulStopMsMax;
}

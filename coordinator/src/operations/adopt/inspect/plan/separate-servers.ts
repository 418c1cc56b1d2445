/**
 * Recognizes unrelated etcd servers that pass for one member. etcd derives its IDs from the peer URL and the cluster token,
 * so all servers that were started with the defaults have the same IDs.
 */

export interface ServerIdentity {
  readonly url: string;
  /** Differs between two processes, but not between two URLs of one process. Undefined if it is unknown. */
  readonly startTime?: string | undefined;
}

export function startTimeIn(metrics: string): string | undefined {
  return /^process_start_time_seconds (\S+)$/m.exec(metrics)?.[1];
}

/**
 * Takes the endpoints of one cluster ID, and returns the evidence if there is any. With several members, a load balancer
 * could have answered from any of them.
 */
export function describeSeparateServers(
  endpoints: readonly ServerIdentity[],
  memberCount: number,
): string | undefined {
  const servers = endpoints.filter(
    ({ startTime }, at) =>
      startTime !== undefined && endpoints.findIndex((each) => each.startTime === startTime) === at,
  );
  if (memberCount !== 1 || servers.length < 2) return undefined;
  return `${servers.map(({ url }) => url).join(', ')} are separate single-member clusters with the same IDs`;
}

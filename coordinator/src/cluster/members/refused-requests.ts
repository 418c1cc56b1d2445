/** Counts the requests that a member has refused since it started, from its metrics. */

import { etcdNetwork } from './etcd-network.js';
import type { AdminCredentials } from './probe-members.js';
import { metricsLimits } from './running-quota.js';

export interface RefusedRequests {
  readonly method: string;
  readonly code: string;
  readonly count: number;
  readonly meaning: string;
}

/** The gRPC codes that point to the client's request. The others are timeouts, closed streams and elections. */
const meanings: ReadonlyMap<string, string> = new Map([
  ['PermissionDenied', "the user's roles do not allow it"],
  ['Unauthenticated', 'the token has expired or is invalid'],
  ['InvalidArgument', 'a wrong password, a missing user, or a request that is too large or invalid'],
  ['ResourceExhausted', 'the quota is full, or the requests are too large or too many'],
  ['OutOfRange', 'the revision has been compacted or does not exist yet'],
]);

/** Returns nothing if the member does not respond. */
export async function readRefusedRequests(
  endpoint: string,
  credentials: AdminCredentials,
): Promise<RefusedRequests[]> {
  return parseRefusedRequests(
    await etcdNetwork.getText(`${endpoint}/metrics`, credentials, metricsLimits).catch(() => ''),
  );
}

/** Omits the Maintenance and Cluster services. The agents call them, and a hash of a compacted revision is routine. */
export function parseRefusedRequests(metrics: string): RefusedRequests[] {
  const series = metrics.matchAll(
    /^grpc_server_handled_total\{grpc_code="(\w+)",grpc_method="(\w+)",grpc_service="(?!etcdserverpb\.(?:Maintenance|Cluster)").*\} ([1-9]\S*)$/gm,
  );
  return [...series].flatMap(([, code = '', method = '', count]) => {
    const meaning = meanings.get(code);
    return meaning === undefined ? [] : { method, code, count: Number(count), meaning };
  });
}

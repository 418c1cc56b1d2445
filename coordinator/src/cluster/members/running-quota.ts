/**
 * Reads the quota currently in effect, which may differ from the configured quota until etcd restarts. Uses etcd's
 * metrics, because the gRPC API does not report the quota before etcd 3.6.
 */

import { etcdNetwork } from './etcd-network.js';
import type { AdminCredentials } from './probe-members.js';

/** Time and size limits for the metrics request. A typical response is only a few hundred kilobytes. */
export const metricsLimits = { msMax: 5_000, bytesMax: 8 * 1024 * 1024 };

/** Returns the quota in bytes, or undefined if two requests fail or the member does not report it. */
export async function readRunningQuota(
  endpoint: string,
  credentials: AdminCredentials,
): Promise<number | undefined> {
  const read = () => etcdNetwork.getText(`${endpoint}/metrics`, credentials, metricsLimits);
  return read()
    .catch(read)
    .then(parseQuotaMetric, () => undefined);
}

/** Extracts the quota in bytes from etcd's metrics, where it appears as a float such as `2.147483648e+09`. */
export function parseQuotaMetric(metrics: string): number | undefined {
  const found = /^etcd_server_quota_backend_bytes (\S+)$/m.exec(metrics)?.[1];
  const bytes = Number(found ?? Number.NaN);
  return Number.isFinite(bytes) && bytes > 0 ? bytes : undefined;
}

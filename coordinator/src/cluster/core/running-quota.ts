/**
 * The quota that an etcd runs with, by its metrics: what is configured counts from its next start only, and no call of its
 * API tells it before 3.6.
 */
import { getText } from './get-text.js';
import type { AdminCredentials } from './probe-members.js';

/** They are some hundred kilobytes. */
const metricsLimits = { msMax: 5_000, bytesMax: 8 * 1024 * 1024 };

/** Bytes; undefined where it does not answer, or does not tell. */
export async function runningQuota(
  endpoint: string,
  credentials: AdminCredentials,
): Promise<number | undefined> {
  return quotaIn(await getText(`${endpoint}/metrics`, credentials, metricsLimits).catch(() => ''));
}

/** As Go prints a float: `2.147483648e+09`. */
export function quotaIn(metrics: string): number | undefined {
  const found = /^etcd_server_quota_backend_bytes (\S+)$/m.exec(metrics)?.[1];
  const bytes = Number(found ?? Number.NaN);
  return Number.isFinite(bytes) && bytes > 0 ? bytes : undefined;
}

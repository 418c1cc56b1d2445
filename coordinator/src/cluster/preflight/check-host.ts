/** Pure functions that evaluate the preflight checks for the host's clock, disk, memory and snapshot prerequisites. */
import { dataDiskBytesMin, effectiveQuota } from '@etcd-agent/etcd';
import { etcdReserveBytes, formatBytes, thresholds } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../base/advice/refusals.js';
import type { Remedy } from '../../base/failure.js';
import { type PreflightFinding, type PreflightReport, preflightFinding } from './findings.js';

/** This much free space causes no warning here. The `disk-budget` check covers larger quotas, and counts existing data. */
const freeWarnBytesMax = 4 * 1024 ** 3;
/** Warn if the median fsync latency exceeds this value. etcd recommends a p99 below 10 ms for WAL writes. */
export const fsyncWarnMs = 10;
/**
 * Warn if less than this much memory is available. etcd memory-maps its whole database (up to 2 GiB at the default
 * quota) and also keeps an index of all keys in memory.
 */
const memoryWarnBytes = 1024 ** 3;
/** Warning threshold for swap usage, set high enough to ignore idle pages that are swapped out after boot. */
const swapWarnBytes = 256 * 1024 ** 2;

export function checkClockSkew({
  nodeAddress,
  clock: { offsetMs, uncertainMs },
}: PreflightReport): PreflightFinding {
  const off = Math.max(0, Math.abs(offsetMs) - uncertainMs);
  const message = `${offsetMs >= 0 ? '+' : ''}${(offsetMs / 1000).toFixed(2)} s offset from the coordinator (± ${(uncertainMs / 1000).toFixed(2)} s)`;
  const { warnMs, failMs } = thresholds.clockSkew;
  const result = off > failMs ? 'fail' : off > warnMs ? 'warn' : 'ok';
  return preflightFinding(
    nodeAddress,
    'clock',
    result,
    message,
    refusalAdvice.clockSkew({ node: nodeAddress.name }),
  );
}

export function checkDisk({
  nodeAddress,
  quotaBackendBytes,
  facts: { disk: found },
}: PreflightReport): PreflightFinding[] {
  if (found.kind === 'failed')
    return [
      preflightFinding(
        nodeAddress,
        'disk-free',
        'fail',
        found.why,
        found.next === undefined ? diskTooFullAdvice(nodeAddress) : found,
      ),
    ];
  const quotaBytes = effectiveQuota({ quotaBackendBytes });
  const neededBytes = quotaBytes + etcdReserveBytes(quotaBytes);
  const freeWarnBytes = Math.min(neededBytes, freeWarnBytesMax);
  const free = `${formatBytes(found.freeBytes)} free`;
  const freeFinding =
    found.freeBytes < dataDiskBytesMin
      ? preflightFinding(
          nodeAddress,
          'disk-free',
          'fail',
          `${free}: etcd needs at least ${formatBytes(dataDiskBytesMin)} to start`,
          diskTooFullAdvice(nodeAddress),
        )
      : preflightFinding(nodeAddress, 'disk-free', found.freeBytes < freeWarnBytes ? 'warn' : 'ok', free, {
          next: `use a larger file system for ${nodeAddress.dataDir}: a full database, one copy and the WAL need ${formatBytes(neededBytes)}`,
        });
  const slow = found.fsyncMsMedian > fsyncWarnMs;
  const latency = `fsync ${found.fsyncMsMedian.toFixed(1)} ms median, ${found.fsyncMsMax.toFixed(1)} ms worst`;
  return [
    freeFinding,
    preflightFinding(
      nodeAddress,
      'disk-fsync',
      slow ? 'warn' : 'ok',
      slow ? `${latency}: etcd recommends less than ${fsyncWarnMs} ms` : latency,
      diskSlowAdvice(nodeAddress),
    ),
  ];
}

export function checkMemory({ nodeAddress, facts }: PreflightReport): PreflightFinding[] {
  const { totalBytes, availableBytes, swapUsedBytes } = facts.memory;
  const state = `${formatBytes(availableBytes)} of ${formatBytes(totalBytes)} available`;
  if (availableBytes < memoryWarnBytes)
    return [
      preflightFinding(
        nodeAddress,
        'memory',
        'warn',
        `${state}: etcd needs enough memory for its whole database`,
        {
          next: 'add memory, or run fewer programs on that host',
        },
      ),
    ];
  return [
    swapUsedBytes > swapWarnBytes
      ? preflightFinding(
          nodeAddress,
          'memory',
          'warn',
          `${state}, ${formatBytes(swapUsedBytes)} swapped out: swapping can cause missed heartbeats`,
          { next: 'run swapoff -a on that host, or add memory' },
        )
      : preflightFinding(nodeAddress, 'memory', 'ok', state),
  ];
}

/** Reports an agent that cannot take snapshots, which could go unnoticed until a restore is needed. */
export function checkSnapshotSupport(
  { nodeAddress, facts: { snapshots: found } }: PreflightReport,
  isRequired: boolean,
): PreflightFinding[] {
  if (found === undefined) return [];
  return [
    found.kind === 'ready'
      ? preflightFinding(
          nodeAddress,
          'snapshots',
          'ok',
          `snapshots can be stored in ${found.dir} and verified with a test restore`,
        )
      : preflightFinding(
          nodeAddress,
          'snapshots',
          isRequired ? 'fail' : 'warn',
          `the agent cannot take snapshots: ${found.why}`,
          found,
        ),
  ];
}

function diskTooFullAdvice({ dataDir }: { readonly dataDir: string }): Remedy {
  return { next: `free up disk space for ${dataDir}` };
}

export function diskSlowAdvice({ dataDir }: { readonly dataDir: string }): Remedy {
  return { next: `use a faster disk for ${dataDir}, or increase heartbeatInterval and electionTimeout` };
}

/** The checks of the host under etcd: clock, disk, memory, and what snapshots need. Pure. */
import { sizeText } from '@etcd-agent/protocol';
import { refusals } from '../../base/advice/refusals.js';
import { type Finding, finding, type NodeReport } from './findings.js';

/** Peers warn from one second on; certificates and leases of the cluster do not survive much more. Milliseconds. */
const clockWarnMs = 1_000;
const clockFailMs = 5_000;
/** etcd's own defaults: a WAL segment is 64 MB preallocated, twice; with less than this it stops within hours. */
const freeFailBytes = 256 * 1024 ** 2;
/** Twice etcd's default quota of 2 GiB, for the data and one copy of it. */
const freeWarnBytes = 4 * 1024 ** 3;
/** etcd's advice for the disk under its WAL: p99 below 10 ms. */
const fsyncWarnMs = 10;
/** etcd maps its whole database, 2 GiB at its default quota, and keeps an index of all keys besides. */
const memoryWarnBytes = 1024 ** 3;
/** More than what any host swaps out at its start and never needs again. */
const swapWarnBytes = 256 * 1024 ** 2;

export function clock({ nodeAddress, clock: { offsetMs, uncertainMs } }: NodeReport): Finding {
  const off = Math.max(0, Math.abs(offsetMs) - uncertainMs);
  const message = `${offsetMs >= 0 ? '+' : ''}${(offsetMs / 1000).toFixed(2)} s from this host (± ${(uncertainMs / 1000).toFixed(2)} s)`;
  const result = off > clockFailMs ? 'fail' : off > clockWarnMs ? 'warn' : 'ok';
  return finding(nodeAddress, 'clock', result, message, refusals.clockOff({ node: nodeAddress.name }));
}

export function disk({ nodeAddress, facts: { disk: found } }: NodeReport): Finding[] {
  if (found.kind === 'failed')
    return [
      finding(
        nodeAddress,
        'disk-free',
        'fail',
        found.why,
        found.next === undefined ? refusals.diskTooFull(nodeAddress) : found,
      ),
    ];
  const free = `${sizeText(found.freeBytes)} free`;
  const freeFinding =
    found.freeBytes < freeFailBytes
      ? finding(
          nodeAddress,
          'disk-free',
          'fail',
          `${free}: etcd needs at least ${sizeText(freeFailBytes)} to begin`,
          refusals.diskTooFull(nodeAddress),
        )
      : finding(
          nodeAddress,
          'disk-free',
          found.freeBytes < freeWarnBytes ? 'warn' : 'ok',
          free,
          refusals.diskSmall({ dataDir: nodeAddress.dataDir, size: sizeText(freeWarnBytes) }),
        );
  const slow = found.fsyncMsMedian > fsyncWarnMs;
  const latency = `fsync ${found.fsyncMsMedian.toFixed(1)} ms median, ${found.fsyncMsMax.toFixed(1)} ms worst`;
  return [
    freeFinding,
    finding(
      nodeAddress,
      'disk-fsync',
      slow ? 'warn' : 'ok',
      slow ? `${latency}: etcd wants less than ${fsyncWarnMs} ms` : latency,
      refusals.diskSlow(nodeAddress),
    ),
  ];
}

export function memory({ nodeAddress, facts: { memory: found } }: NodeReport): Finding[] {
  if (found === undefined) return [];
  const { totalBytes, availableBytes, swapUsedBytes } = found;
  const state = `${sizeText(availableBytes)} of ${sizeText(totalBytes)} available`;
  if (availableBytes < memoryWarnBytes)
    return [
      finding(
        nodeAddress,
        'memory',
        'warn',
        `${state}: etcd wants its whole database in memory`,
        refusals.memoryShort(),
      ),
    ];
  return [
    swapUsedBytes > swapWarnBytes
      ? finding(
          nodeAddress,
          'memory',
          'warn',
          `${state}, ${sizeText(swapUsedBytes)} swapped out: a member that waits for its own memory misses heartbeats`,
          refusals.memorySwapped(),
        )
      : finding(nodeAddress, 'memory', 'ok', state),
  ];
}

/** Nothing stands in the way of a cluster; but nobody would look for the reason before a night that needs one. */
export function snapshots({ nodeAddress, facts: { snapshots: found } }: NodeReport): Finding[] {
  if (found === undefined) return [];
  return [
    found.kind === 'ready'
      ? finding(nodeAddress, 'snapshots', 'ok', `can be kept in ${found.dir} and tried`)
      : finding(nodeAddress, 'snapshots', 'warn', `its agent can take none: ${found.why}`, found),
  ];
}

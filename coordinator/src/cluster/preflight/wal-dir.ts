/** Collects and evaluates the preflight facts about a node's `walDir`. */
import { walDiskBytesMin } from '@etcd-agent/etcd';
import { type AgentMethods, formatBytes, type RpcResult } from '@etcd-agent/protocol';
import { shellQuote } from '../../base/advice/shell-quote.js';
import type { Remedy } from '../../base/failure.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { NodeLink } from '../link/dial-node.js';
import { dataDirUnreadableAdvice, directoryInaccessibleAdvice } from './advice.js';
import { diskSlowAdvice, fsyncWarnMs } from './check-host.js';
import { type PreflightFinding, preflightFinding } from './findings.js';

/** etcd keeps at least five segments, and a quarantined WAL stays on the same disk. */
const freeWarnBytes = 1024 ** 3;

/** Returns no findings if the node has no `walDir`. */
export async function checkWalDir({ call, nodeAddress }: NodeLink): Promise<PreflightFinding[]> {
  const { dataDir, walDir } = nodeAddress;
  if (walDir === undefined) return [];
  const facts = await call('preflight.wal', { dataDir, walDir });
  return evaluateWalDir({ ...nodeAddress, walDir }, facts);
}

function evaluateWalDir(
  nodeAddress: Pick<NodeAddress, 'name'> & { readonly walDir: string },
  facts: RpcResult<AgentMethods, 'preflight.wal'>,
): PreflightFinding[] {
  const { name: node, walDir } = nodeAddress;
  const fail = (message: string, advice: { readonly next?: string | undefined }) => [
    preflightFinding(nodeAddress, 'wal-dir', 'fail', message, advice),
  ];
  if (facts.kind === 'unmounted') return fail(facts.why, walDiskUnmountedAdvice({ node, walDir }));
  if (facts.kind === 'foreign')
    return fail(facts.why, {
      next: `set walDir for ${node} to a new or empty directory in your topology file`,
    });
  if (facts.kind === 'closed')
    return fail(
      `the etcd user cannot enter ${facts.path}`,
      directoryInaccessibleAdvice({ node, path: facts.path }),
    );
  const { disk } = facts;
  if (disk.kind === 'failed')
    return fail(
      disk.why,
      disk.next === undefined ? dataDirUnreadableAdvice({ node, dataDir: walDir }) : disk,
    );
  const free = `${walDir} has ${formatBytes(disk.freeBytes)} free`;
  const small = { next: `free up disk space for ${walDir}, or use a larger disk` };
  if (disk.freeBytes < walDiskBytesMin)
    return fail(`${free}: etcd needs at least ${formatBytes(walDiskBytesMin)}`, small);
  const isSlow = disk.fsyncMsMedian > fsyncWarnMs;
  const latency = `fsync ${disk.fsyncMsMedian.toFixed(1)} ms median, ${disk.fsyncMsMax.toFixed(1)} ms worst`;
  return [
    preflightFinding(nodeAddress, 'wal-dir', disk.freeBytes < freeWarnBytes ? 'warn' : 'ok', free, small),
    preflightFinding(
      nodeAddress,
      'wal-fsync',
      isSlow ? 'warn' : 'ok',
      isSlow ? `${latency}: etcd recommends less than ${fsyncWarnMs} ms` : latency,
      diskSlowAdvice({ dataDir: walDir }),
    ),
  ];
}

function walDiskUnmountedAdvice({
  node,
  walDir,
}: {
  readonly node: string;
  readonly walDir: string;
}): Remedy {
  const path = shellQuote(walDir);
  return {
    next: [
      `mount the WAL disk on ${node}, or correct walDir in your topology file`,
      `or, to use the current file system anyway, on ${node}: mkdir -p ${path} && mount --bind ${path} ${path} && echo ${path} ${path} none bind >>/etc/fstab`,
    ].join('\n'),
  };
}

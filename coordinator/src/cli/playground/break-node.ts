/**
 * Injects one of five faults into a playground member. To avoid harming an unrelated etcd, first checks that the target
 * process uses the node's data directory and that this directory is inside the playground.
 */
import { open, readFile } from 'node:fs/promises';
import { join, sep } from 'node:path';
import { localAgent } from '@etcd-agent/agent';
import {
  connectEtcd,
  EtcdError,
  frameHeadBytes,
  isWalSegment,
  type MemberId,
  readFrameHead,
} from '@etcd-agent/etcd';
import {
  linuxFiles,
  observeUntil,
  type ProcessIdentity,
  signalProcess,
  systemClock,
} from '@etcd-agent/platform';
import type { Remedy } from '../../base/failure.js';
import { Failure } from '../../base/failure.js';
import type { AdminCredentials } from '../../cluster/members/probe-members.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { playgroundCommand } from './advice.js';
import type { PlaygroundPaths } from './layout.js';
import { markForDeletion } from './layout.js';

export const playgroundFaults = ['kill', 'hang', 'wipe', 'corrupt', 'remove'] as const;
export type PlaygroundFault = (typeof playgroundFaults)[number];

/** User-facing description of each fault. */
export const faultDescriptions: Readonly<Record<PlaygroundFault, string>> = {
  kill: 'killed etcd (SIGKILL)',
  hang: 'suspended etcd (SIGSTOP)',
  wipe: 'killed etcd and deleted all of its data',
  corrupt: 'killed etcd and corrupted a record in the middle of its WAL',
  remove: 'removed the member from the cluster',
};

/** Returns true if the node has to rejoin as a new member after this fault. */
export function faultRequiresRejoin(fault: PlaygroundFault): boolean {
  return fault === 'wipe' || fault === 'corrupt' || fault === 'remove';
}

/** The playground member that a fault targets. */
export interface FaultTarget {
  readonly nodeAddress: NodeAddress;
  readonly memberId: MemberId;
  /** The etcd process that was running before the fault was injected. */
  readonly etcd: ProcessIdentity;
  /** Another member of the cluster. The `remove` fault sends its member removal request to this member. */
  readonly other: NodeAddress | undefined;
}

const removeCallMsMax = 5_000;
/**
 * How long to retry a member removal. etcd rejects removals until all members have been connected for five seconds. The
 * first attempts may therefore fail if another fault was just injected.
 */
const removeMsMax = 10_000;
const removeRetryMs = 500;

/** Returns the node's etcd process. Throws Failure if it is not running or does not belong to this playground. */
export async function playgroundEtcdProcess(
  at: PlaygroundPaths,
  nodeAddress: NodeAddress,
): Promise<ProcessIdentity> {
  const { name, dataDir } = nodeAddress;
  const dir = await linuxFiles.stat(dataDir);
  if (!dataDir.startsWith(at.node(name) + sep) || dataDir.includes('/..') || ('link' in dir && dir.link))
    throw notPlaygroundFailure(nodeAddress, `${dataDir} is not inside ${at.node(name)}`);
  const etcd = await localAgent(at.agentConfig(name)).etcd();
  if (etcd === undefined) {
    throw new Failure({
      exit: 'failed',
      what: `etcd is not running on ${name}`,
      ...alreadyBrokenAdvice(at),
    });
  }
  const environment = await readFile(`/proc/${etcd.pid}/environ`, 'utf8').catch(() => '');
  if (!environment.split('\0').includes(`ETCD_DATA_DIR=${dataDir}`))
    throw notPlaygroundFailure(nodeAddress, `process ${etcd.pid} is not an etcd process using ${dataDir}`);
  return etcd;
}

export async function breakNode(
  fault: PlaygroundFault,
  victim: FaultTarget,
  credentials: AdminCredentials,
): Promise<void> {
  const { nodeAddress, etcd } = victim;
  switch (fault) {
    case 'kill':
      await signalProcess(etcd, 'SIGKILL');
      return;
    case 'hang':
      await signalProcess(etcd, 'SIGSTOP');
      return;
    case 'wipe': {
      // Suspend etcd before deleting its data. If etcd were killed instead, the agent could restart it before the data
      // was gone.
      await signalProcess(etcd, 'SIGSTOP');
      const wiped = await markForDeletion(nodeAddress.dataDir);
      await signalProcess(etcd, 'SIGKILL');
      await linuxFiles.removeTree(wiped);
      return;
    }
    case 'corrupt':
      await signalProcess(etcd, 'SIGSTOP');
      try {
        await flipInWal(nodeAddress);
      } finally {
        await signalProcess(etcd, 'SIGKILL');
      }
      return;
    case 'remove':
      await removeThroughAnother(victim, credentials);
  }
}

/**
 * Corrupts the WAL by flipping one bit in the middle record of a segment. The bit is covered by the record's checksum,
 * so etcd detects the damage.
 */
async function flipInWal({ dataDir, name }: NodeAddress): Promise<void> {
  const walDir = join(dataDir, 'member', 'wal');
  const segments = (await linuxFiles.list(walDir)).filter(isWalSegment).reverse();
  for (const segment of segments) {
    const file = await open(join(walDir, segment), 'r+');
    try {
      const at = middleWalRecordOffset(await file.readFile());
      if (at === undefined) continue;
      const { buffer } = await file.read(Buffer.alloc(1), 0, 1, at);
      await file.write(Buffer.from([buffer[0]! ^ 1]), 0, 1, at);
      await file.sync();
      return;
    } finally {
      await file.close();
    }
  }
  throw new Failure({ exit: 'failed', what: `the WAL of ${name} has no records to corrupt` });
}

/** Returns the offset of the last byte of the middle record in a WAL segment, or undefined if the segment is empty. */
export function middleWalRecordOffset(segment: Uint8Array): number | undefined {
  const endOffsets: number[] = [];
  for (let at = 0; at + frameHeadBytes <= segment.length;) {
    const head = readFrameHead(segment, at);
    if (head === 'unwritten') break;
    endOffsets.push(at + frameHeadBytes + head.length);
    at = endOffsets.at(-1)! + head.padding;
  }
  const end = endOffsets[endOffsets.length >> 1];
  return end === undefined ? undefined : end - 1;
}

async function removeThroughAnother(
  { nodeAddress, memberId, other }: FaultTarget,
  credentials: AdminCredentials,
): Promise<void> {
  if (other === undefined)
    throw new Failure({
      exit: 'usage',
      what: `cannot remove ${nodeAddress.name}: no other member is available to handle the request`,
    });
  const admin = await connectEtcd({ endpoint: other.clientURL, ...credentials, deadlineMs: removeCallMsMax });
  const tooEarly = async (): Promise<EtcdError | undefined> => {
    try {
      await admin.memberRemove(memberId);
      return undefined;
    } catch (error) {
      if (error instanceof EtcdError && error.kind === 'unhealthyCluster') return error;
      throw error;
    }
  };
  try {
    const refusal = await observeUntil(tooEarly, (error) => error === undefined, {
      clock: systemClock,
      everyMs: removeRetryMs,
      untilMs: systemClock.monotonicMs() + removeMsMax,
    });
    if (refusal !== undefined) throw refusal;
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    throw new Failure(
      { exit: 'failed', what: `cannot remove member ${nodeAddress.name}: ${error.message}` },
      { cause: error },
    );
  } finally {
    admin.close();
  }
}

function notPlaygroundFailure({ name }: NodeAddress, cause: string): Failure {
  return new Failure({
    exit: 'refused',
    what: `${name} does not belong to this playground`,
    cause: `${cause}; nothing was touched`,
  });
}

export function alreadyBrokenAdvice({ dir }: { readonly dir: string }): Remedy {
  return {
    cause: 'the member is already broken, or etcd has just exited',
    next: playgroundCommand('status', dir),
  };
}

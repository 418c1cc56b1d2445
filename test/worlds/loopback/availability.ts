/**
 * Checks that a change keeps the cluster available, without measuring time. A loaded machine delays writes and causes elections,
 * but it neither stops a majority of the voters nor makes a member reject a client. bench/rolling.mjs measures the write pause.
 */
import { type EtcdErrorKind, type Member, quorum } from '@etcd-agent/etcd';
import { expect } from 'vitest';
import { sleep, type TestNode } from '../../support/index.js';
import type { WriteResults } from './writer.js';

const pollMs = 200;
/** Errors that neither a restart nor an election explains. */
const rejections: readonly EtcdErrorKind[] = ['tls', 'permissionDenied', 'alarmed', 'tooLarge'];
/** etcd logs this after it has committed an entry through raft, and before it answers a client. 3.4 logs only the second line. */
const readyLines = ['ready to serve client requests', 'published local member to cluster through raft'];
/** Start and shutdown, in both of etcd's log formats. */
const notReadyLines = [
  'starting an etcd server',
  'etcd Version: ',
  'received signal; ',
  'signal, shutting down',
];

export function expectNoRejections({ refusals }: WriteResults): void {
  const rejected = rejections.filter((kind) => kind in refusals);
  expect(rejected, `failed writes: ${JSON.stringify(refusals)}`).toEqual([]);
}

/** For changes that restart no member: only a timeout or an election may fail a write. */
export function expectOnlyDelays({ refusals }: WriteResults): void {
  const others = Object.keys(refusals).filter((kind) => kind !== 'deadline' && kind !== 'noLeader');
  expect(others, `failed writes: ${JSON.stringify(refusals)}`).toEqual([]);
}

/**
 * Runs `change` and returns each state in which fewer than a quorum of the voters were in service. The members must log at level
 * info or debug. `memberLists` returns the local list of each given node that answers.
 */
export async function quorumLossesDuring(
  change: () => Promise<void>,
  nodes: readonly TestNode[],
  memberLists: (nodes: readonly TestNode[]) => Promise<(readonly Member[])[]>,
): Promise<string[]> {
  const losses = new Set<string>();
  let finished = false;
  const watch = async () => {
    for (; !finished; await sleep(pollMs)) {
      const before = nodes.filter((node) => node.etcdPid() !== undefined && isReady(node));
      if (before.length === nodes.length) continue;
      const lists = await memberLists(before);
      // A single list may lag behind a membership change.
      const isLoss = (up: readonly TestNode[]) =>
        up.length === 0 || (lists.length > 0 && lists.every((list) => !hasQuorum(list, up)));
      if (!isLoss(before)) continue;
      // A node counts as down only if both samples agree, so consecutive restarts never appear to overlap.
      // The second one scans the process table, because etcd may serve before its agent has recorded the pid.
      const up = nodes.filter(
        (node) => before.includes(node) || (isReady(node) && node.etcdPids().length > 0),
      );
      if (isLoss(up)) losses.add(`in service: ${up.map(({ name }) => name).join(', ') || 'none'}`);
    }
  };
  await Promise.all([
    watch(),
    change().finally(() => {
      finished = true;
    }),
  ]);
  return [...losses];
}

function isReady(node: TestNode): boolean {
  const log = node.read('agent', 'etcd.log');
  if (log === undefined) return false;
  // A new member votes before its first ready line.
  const readyAt = Math.max(...readyLines.map((line) => log.lastIndexOf(line)));
  return readyAt < 0 || !notReadyLines.some((line) => log.includes(line, readyAt));
}

function hasQuorum(list: readonly Member[], up: readonly TestNode[]): boolean {
  const voters = list.filter(({ role }) => role === 'voter');
  // Matched by port: a new member has no name yet, and addresses may change.
  const serving = voters.filter(({ name, peerURLs }) =>
    up.some((node) => node.name === name || peerURLs.some((url) => url.endsWith(`:${node.ports.peer}`))),
  );
  return voters.length > 0 && serving.length >= quorum(voters.length);
}

/**
 * Counts the outages of another node, and decides whether they form a pattern. The peers count, because the affected host
 * cannot be queried or scraped reliably, and loses its memory if it reboots.
 */
import { quorum } from '@etcd-agent/etcd';
import { timers } from '@etcd-agent/protocol';
import type { ObservedState, PeerFacts } from '../../../heal/plan/observed-state.js';

export interface OutageHistory {
  /** Only a node that was in service can have an outage, so a long outage counts once. */
  readonly isInService: boolean;
  readonly memberId: string | null;
  /** When each recent outage was noticed, oldest first. */
  readonly outagesMs: readonly number[];
  readonly isRepeated: boolean;
  readonly leaderlessSinceMs?: number | undefined;
}

export interface OutagePoll {
  readonly observed: Pick<ObservedState, 'cluster' | 'peers' | 'localNode' | 'own'>;
  /** The nodes whose etcd responded to a status request. */
  readonly responding: readonly { readonly node: string; readonly hasLeader: boolean }[];
  /** Whether healing is paused or a coordinator command is changing the cluster. */
  readonly isPlanned: boolean;
  readonly nowMs: number;
}

export const noOutages: OutageHistory = {
  isInService: false,
  memberId: null,
  outagesMs: [],
  isRepeated: false,
};

const outagesMin = 4;
const windowMs = 3_600_000;
/** An operator who works on a host may reboot it several times, so reboots must continue for this long. */
const rebootsMsMin = 20 * 60_000;
/** An election or a slow disk leaves a member without a leader for a shorter time. */
const leaderlessMsMin = 5_000;
/** The pattern has ended once this many of its outages have failed to occur. */
const quietIntervals = 3;

export function countOutages(before: OutageHistory, peer: PeerFacts, poll: OutagePoll): OutageHistory {
  const { observed, isPlanned, nowMs } = poll;
  const outagesMs = before.outagesMs.filter((atMs) => nowMs - atMs < windowMs);
  const leaderlessSinceMs = isLeaderless(peer, poll) ? (before.leaderlessSinceMs ?? nowMs) : undefined;
  const history =
    before.isRepeated && hasEnded(before.outagesMs, nowMs)
      ? noOutages
      : { ...before, outagesMs, leaderlessSinceMs };
  if (isPlanned || isInMinority(observed)) return { ...history, isInService: false };
  if (isSilent(peer, poll) || nowMs - (leaderlessSinceMs ?? nowMs) >= leaderlessMsMin)
    return history.isInService && canAttribute(observed)
      ? { ...history, isInService: false, outagesMs: [...history.outagesMs, nowMs] }
      : history;
  if (peer.kind !== 'up') return history;
  const { etcd, etcdForMs: upMs, memberId, paused } = peer.view;
  if (paused) return { ...history, isInService: false };
  if (etcd !== 'healthy' || leaderlessSinceMs !== undefined) return history;
  if (memberId !== history.memberId) return { ...noOutages, isInService: true, memberId };
  const isRepeated = history.isRepeated || formsPattern(history.outagesMs, upMs, nowMs);
  return { ...history, isInService: true, isRepeated };
}

/** A restart of etcd or of the agent does not match, because the other one still responds. */
function isSilent({ node, kind }: PeerFacts, { responding }: OutagePoll): boolean {
  return kind === 'silent' && !responding.some((each) => each.node === node);
}

/** On a separate peer network, only raft traffic may be lost. */
function isLeaderless({ node }: PeerFacts, { observed, responding }: OutagePoll): boolean {
  return (
    observed.cluster.kind === 'known' && responding.some((each) => each.node === node && !each.hasLeader)
  );
}

/** Such an agent is probably the one that is cut off. With two nodes, each can only report the other. */
function isInMinority({ peers, localNode }: OutagePoll['observed']): boolean {
  const others = peers.filter(({ node }) => !localNode.removed.includes(node));
  const reached = others.filter(({ kind }) => kind === 'up');
  return others.length > 1 && reached.length + 1 < quorum(others.length + 1);
}

/** If this host's own link returns during a poll, only the peers that were queried first appear to be down. */
function canAttribute({ own, peers }: OutagePoll['observed']): boolean {
  return peers.length === 1 || ('healthy' in own && own.healthy);
}

function formsPattern(outagesMs: readonly number[], upMs: number, nowMs: number): boolean {
  if (outagesMs.length < outagesMin || hasEnded(outagesMs, nowMs)) return false;
  const withoutRestart = outagesMs.filter((atMs) => nowMs - atMs < upMs);
  return withoutRestart.length >= outagesMin || spanMs(outagesMs) >= rebootsMsMin;
}

function hasEnded(outagesMs: readonly number[], nowMs: number): boolean {
  const intervalMs = spanMs(outagesMs) / Math.max(1, outagesMs.length - 1);
  return nowMs - Math.max(...outagesMs) >= Math.max(timers.outagesQuietMsMin, quietIntervals * intervalMs);
}

function spanMs(outagesMs: readonly number[]): number {
  return (outagesMs.at(-1) ?? 0) - (outagesMs[0] ?? 0);
}

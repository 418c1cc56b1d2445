/** The words and the JSON fields of an outage. See docs/guides/outages.md. */

import { cleanShutdownDetail, type OutageCause, outageLengthText } from '../schemas/member/outages.js';
import type { DelayShare } from './delay-shares.js';
import type { Outage } from './merge-outages.js';

/** Part of the JSON of `status`, `explain` and the page. */
export interface OutageRow {
  readonly startedAt: string;
  readonly endedAt: string | null;
  readonly minMs: number;
  readonly maxMs: number | null;
  readonly scope: 'cluster' | 'member' | 'election';
  readonly members: readonly string[];
  readonly cause: OutageCause;
  readonly causeNodes: readonly string[];
  readonly leader: string | null;
  /** The sum of `delays`. */
  readonly delayMs: number;
  readonly delays: readonly DelayShare[];
  readonly text: string;
}

const causeTexts: Readonly<Record<OutageCause, (nodes: string) => string>> = {
  reboot: (nodes) => `${nodes} rebooted or lost power`,
  outOfMemory: (nodes) => `The kernel killed etcd on ${nodes} for lack of memory`,
  exit: (nodes) => `etcd exited on ${nodes}`,
  stopped: (nodes) => `A user or another program stopped or restarted etcd on ${nodes}`,
  paused: (nodes) => `The host was paused or starved of CPU time: ${nodes}`,
  disk: (nodes) => `The disk stalled on ${nodes}`,
  defrag: (nodes) => `A user or another program defragmented ${nodes}`,
  alarm: () => 'An alarm blocked writes',
  planned: () => 'This was planned',
  wrongAddress: (nodes) => `The address in the topology was missing on ${nodes}`,
  unreachable: (nodes) => `The other hosts could not reach ${nodes}`,
  cutOff: (nodes) => `${nodes} could not reach any other host`,
  peerTraffic: (nodes) => `The agents reached each other, but etcd's peer traffic failed on ${nodes}`,
  unresponsive: (nodes) => `etcd was running but did not respond on ${nodes}`,
  unknown: () => 'The cause is unknown',
};

const delayTexts: Readonly<Record<DelayShare['kind'], (nodes: string, detail: string) => string>> = {
  peers: (nodes, detail) =>
    `on ${nodes} waiting for ${detail || 'the other agents'} to rule out a rolled-back disk`,
  checks: (nodes) => `on ${nodes} checking the database and the WAL`,
  agent: (nodes) => `on ${nodes} starting up`,
  backoff: (nodes) => `on ${nodes} backing off after a failed start`,
  refusal: (nodes, detail) => `on ${nodes} refusing to start etcd (${detail})`,
};

export function outageEffectText(outage: Outage): string {
  const { scope, members, leader, backMs } = outage;
  const subject = scope === 'cluster' ? 'the cluster' : members.join(', ');
  if (scope === 'election')
    return subject === leader
      ? `${leader} was elected leader again`
      : `${leader} replaced ${subject} as the leader`;
  return `${subject} ${backMs === undefined ? 'has not served' : 'did not serve'} for ${outageLengthText(outage)}`;
}

export function outageCauseText({ scope, cause, origins, detail, leader, delays }: Outage): string {
  const election = leader === undefined || scope === 'election' ? '' : `; ${leader} was elected leader`;
  const nodes = origins.join(', ');
  const text =
    cause === 'reboot' && detail === cleanShutdownDetail
      ? `${nodes} rebooted after a clean shutdown`
      : `${causeTexts[cause](nodes)}${detail && ` (${detail})`}`;
  return `${text}${election}${delayText(delays)}`;
}

function delayText(delays: readonly DelayShare[]): string {
  const shares = delays.map(({ kind, ms, nodes, detail }) => {
    const length = ms >= 600_000 ? `${Math.floor(ms / 60_000)} min` : `${Math.floor(ms / 1_000)} s`;
    return `${length} ${delayTexts[kind](nodes.join(' and '), detail)}`;
  });
  return shares.length === 0 ? '' : `. During the outage, etcd-agent spent ${shares.join(', and ')}`;
}

/** In a form that `journalctl --since` accepts. */
export function utcText(atMs: number): string {
  return `${new Date(atMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

export function outageRow(outage: Outage): OutageRow {
  const { scope, members, origins, cause, leader, servedMs, downMs, stillDownMs, backMs } = outage;
  return {
    startedAt: new Date(downMs).toISOString(),
    endedAt: backMs === undefined ? null : new Date(backMs).toISOString(),
    minMs: stillDownMs - downMs,
    maxMs: backMs === undefined ? null : backMs - servedMs,
    scope,
    members,
    cause,
    causeNodes: cause === 'unknown' ? [] : origins,
    leader: leader ?? null,
    delayMs: outage.delays.reduce((sum, { ms }) => sum + ms, 0),
    delays: outage.delays,
    text: `${outageEffectText(outage)}. ${outageCauseText(outage)}`,
  };
}

export function outageEventKind({ scope, cause, backMs }: Outage): 'waiting' | 'done' | 'failed' {
  if (backMs === undefined) return 'waiting';
  return cause === 'planned' || scope === 'election' ? 'done' : 'failed';
}

export function damagedLogText(node: string, lines: number): string {
  return `the event log of ${node} has ${lines} damaged ${lines === 1 ? 'line' : 'lines'}, so an outage may be missing`;
}

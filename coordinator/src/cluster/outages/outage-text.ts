/** The words and the JSON fields of an outage. See docs/guides/outages.md. */

import { type OutageCause, outageLengthText } from '@etcd-agent/protocol';
import type { NodeEvent } from '../events/read-events.js';
import type { OutageRow, TimelineEntry } from '../live/document.js';
import type { Outage } from './merge-outages.js';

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
  unreachable: (nodes) => `The other hosts could not reach ${nodes}`,
  cutOff: (nodes) => `${nodes} could not reach any other host`,
  peerTraffic: (nodes) => `The agents reached each other, but etcd's peer traffic failed on ${nodes}`,
  unknown: () => 'The cause is unknown',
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

export function outageCauseText({ scope, cause, origins, detail, leader }: Outage): string {
  const election = leader === undefined || scope === 'election' ? '' : `; ${leader} was elected leader`;
  return `${causeTexts[cause](origins.join(', '))}${detail && ` (${detail})`}${election}`;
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
    causeNodes: origins,
    leader: leader ?? null,
    text: `${outageEffectText(outage)}. ${outageCauseText(outage)}`,
  };
}

/** The row belongs to no agent's log, so its sequence number is 0. */
export function outageEvent(outage: Outage, node = outage.origins[0] ?? ''): NodeEvent {
  const { startedAt, text, ...fields } = outageRow(outage);
  const evidence = Object.entries(fields).flatMap(([key, value]) =>
    value === null ? [] : [[key, typeof value === 'object' ? value.join() : value]],
  );
  return {
    seq: 0,
    at: startedAt,
    kind: kindOf(outage),
    rule: 'outage',
    message: text,
    evidence: Object.fromEntries(evidence),
    node,
  };
}

export function outageEntry(outage: Outage): TimelineEntry {
  const { startedAt: at, scope, members: nodes, text } = outageRow(outage);
  const title = { cluster: 'Cluster outage', member: 'Member outage', election: 'Election' }[scope];
  const id = `${title} ${nodes.join()} ${utcText(outage.downMs)}`;
  return { id, at, source: 'agent', nodes, kind: kindOf(outage), rule: 'outage', title, text };
}

function kindOf({ scope, cause, backMs }: Outage): 'waiting' | 'done' | 'failed' {
  if (backMs === undefined) return 'waiting';
  return cause === 'planned' || scope === 'election' ? 'done' : 'failed';
}

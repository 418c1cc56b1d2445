/** Converts the result of `status` to the document of the live views. This module has no side effects. */

import { quorum } from '@etcd-agent/etcd';
import { type HealStatus, type MemberLatency, needsPerson } from '@etcd-agent/protocol';
import type { Note } from '../../base/advice/next-step.js';
import { runAgain } from '../../base/advice/retry.js';
import type { LiveActivity, LiveCluster, LiveLink, LiveNode, Verdict } from '../../cluster/live/document.js';
import { linkState, partitionOf } from '../../cluster/live/network.js';
import { isPending, pendingText } from '../../cluster/specs/plan/pending.js';
import { repairText } from '../../cluster/status/healing-text.js';
import { figureTexts, millisecondText } from '../../cluster/status/latency.js';
import { headlineText } from '../../cluster/status/verdict.js';
import { cellText } from '../output/reachability.js';
import { statusHeadline, statusProblems } from '../output/status.js';
import type { StatusReport } from './report.js';

const thenRunAgain = new RegExp(`[,;]\\s+then ${runAgain}$`, 'gm');

export interface LiveFacts extends Pick<LiveCluster, 'observedAt' | 'runningCommand' | 'timeline'> {
  readonly quotas: ReadonlyMap<string, number | undefined>;
}

/** Copies each field by name, so that a field that is added to the status cannot reach the browser by accident. */
export function liveCluster(report: StatusReport, { quotas, ...live }: LiveFacts): LiveCluster {
  const { found, backup, notes } = report;
  const { snapshots, uploads, archive } = found;
  const headline = statusHeadline(found);
  const nodes = liveNodes(report, quotas);
  const names = nodes
    .filter(({ address, isRemoved }) => address !== null && !isRemoved)
    .map(({ name }) => name);
  const links = names.flatMap((from) =>
    names
      .filter((to) => to !== from)
      .map((to): LiveLink => {
        const row = found.reachability.find(({ by, node }) => by === from && node === to);
        return { from, to, state: linkState(row), text: row === undefined ? '' : cellText(row) };
      }),
  );
  return {
    ...live,
    name: found.name,
    id: found.record?.clusterId ?? null,
    verdict: found.verdict as Verdict,
    headline: headlineText(headline),
    health: { state: headline.state, findings: headline.findings },
    quorum: { ...found.quorum, needed: quorum(found.quorum.voters) },
    problems: statusProblems(found),
    advice: adviceOf(notes, found.verdict as Verdict, live.runningCommand),
    nodes,
    links,
    partition: partitionOf(names, links),
    alarms: found.alarms.map(({ type, node }) => ({ type, node })),
    backups: {
      snapshots: { every: snapshots.every, newest: snapshots.newest, overdue: snapshots.overdue },
      uploads: uploads && {
        destination: uploads.destination,
        newest: uploads.newest && { node: uploads.newest.node, ageMs: uploads.newest.ageMs },
        overdue: uploads.overdue,
      },
      ...(archive && { archive: { lagMs: archive.lagMs, degraded: archive.degraded } }),
      state: backup === undefined ? null : { state: backup.state, uploadedAt: backup.uploadedAt },
    },
    certificates: found.certificates.map(({ node, name, notAfter, daysLeft, standing }) => ({
      node,
      name,
      notAfter,
      daysLeft,
      standing,
    })),
  };
}

/**
 * A running command stops members and leaves work half done on purpose. The steps that `status` suggests for that, such
 * as starting etcd by hand, would interfere with it.
 */
export function adviceOf(
  notes: readonly Note[],
  verdict: Verdict,
  runningCommand: string | null,
): LiveCluster['advice'] {
  const isPlanned = runningCommand !== null && (verdict === 'ok' || verdict === 'degraded');
  return notes.flatMap((note): LiveCluster['advice'] => {
    if (typeof note === 'string') return [{ kind: 'note', text: note }];
    // A live view has no command to repeat.
    return isPlanned ? [] : [{ kind: 'next', text: note.text.replace(thenRunAgain, '') }];
  });
}

function liveNodes({ facts, found }: StatusReport, quotas: LiveFacts['quotas']): LiveNode[] {
  // A member that has not started has no name, and is not in the topology if `memberRows` could not name it.
  const members = found.members.map((row) => ({ ...row, name: row.name || row.id }));
  const names = [...new Set([...found.agents, ...members].map(({ name }) => name))];
  return names.map((name) => {
    const agent = found.agents.find((each) => each.name === name);
    const member = members.find((each) => each.name === name);
    const status = facts.observed?.endpoints.find((each) => each.name === name)?.status;
    const pending = agent?.pendingRestart ?? null;
    const silence = agent === undefined ? 'not in the topology' : 'the agent is not responding';
    const healing = facts.agents.reports.find(({ node }) => node === name)?.healing;
    return {
      name,
      address: agent?.address ?? null,
      isRemoved: found.record?.unwanted.includes(name) === true,
      member:
        member === undefined
          ? null
          : {
              id: member.id,
              role: member.role,
              isLeader: member.isLeader,
              health: member.health,
              version: member.version,
            },
      latency: liveLatency(found.latency.find(({ node }) => node === name)),
      database:
        status === undefined
          ? null
          : {
              sizeBytes: status.dbSizeBytes,
              inUseBytes: status.dbSizeInUseBytes ?? null,
              quotaBytes: quotas.get(name) ?? null,
            },
      agent: {
        connected: agent?.connected === true,
        version: agent?.version ?? null,
        state: agent?.state ?? silence,
      },
      activity:
        healing === undefined
          ? { kind: 'unknown', text: silence }
          : activityOf(found.healing.find(({ node }) => node === name) ?? healing, facts.at),
      pendingRestart: pending !== null && isPending(pending) ? pendingText(pending) : null,
    };
  });
}

function liveLatency(latency: MemberLatency | undefined): LiveNode['latency'] {
  if (latency === undefined) return null;
  const { slow, delayMs } = latency;
  const ms = slow?.latencyMs ?? delayMs;
  const { raft, requests } = figureTexts(latency);
  if (ms === null && raft + requests === '') return null;
  return {
    delay: ms === null ? null : millisecondText(ms),
    figures: raft || requests,
    slow: slow && { cause: slow.cause, figure: slow.figure },
  };
}

export function activityOf(status: HealStatus, now: Date): LiveActivity {
  const { repair, pause, policy, next } = status;
  // Slowness is shown as the member's state, and blocks no work of the agent.
  const waiting = status.waiting.filter(({ rule }) => rule !== 'slowMember');
  if (repair !== null) {
    const { rule, stage, startedAt } = repair;
    const forMs = Math.max(0, now.getTime() - Date.parse(startedAt));
    return { kind: 'repairing', rule, stage, forMs, text: repairText(repair, now) };
  }
  if (pause !== null)
    return {
      kind: 'paused',
      text: `until ${pause.until.slice(0, 16).replace('T', ' ')} UTC: ${pause.reason}`,
    };
  if (policy?.mode === 'watch') return { kind: 'watchOnly', text: 'reports faults without repairing them' };
  if (next !== null) return { kind: 'acting', text: next.why };
  if (waiting.length > 0)
    return {
      kind: 'waiting',
      needsPerson: waiting.some(needsPerson),
      text: waiting.map(({ reason }) => reason).join('; '),
    };
  return { kind: 'idle', text: policy === null ? 'not configured yet' : 'nothing to repair' };
}

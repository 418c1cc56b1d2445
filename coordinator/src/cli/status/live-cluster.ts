/** Converts the result of `status` to the document of the live views. This module has no side effects. */

import { quorum } from '@etcd-agent/etcd';
import { type MemberLatency, outageRow, thresholds } from '@etcd-agent/protocol';
import type { LiveCluster, LiveLink, LiveNode } from '../../cluster/live/document.js';
import { findNetworkPartition, linkState } from '../../cluster/live/network.js';
import { isRestartPending, pendingRestartText } from '../../cluster/specs/plan/pending-restart.js';
import type { Diagnosis } from '../../cluster/status/diagnose.js';
import { latencyFigureTexts, millisecondText } from '../../cluster/status/latency.js';
import { headlineText, statusHeadline } from '../../cluster/status/verdict.js';
import { reachabilityCellText } from '../output/reachability.js';
import { type ActivityInputs, nodeActivity } from './live-activity.js';

export interface LiveClusterInputs extends Pick<LiveCluster, 'observedAt' | 'runningCommand' | 'timeline'> {
  readonly quotas: ReadonlyMap<string, number | undefined>;
}

/** Copies each field by name, so that a field that is added to the status cannot reach the browser by accident. */
export function buildLiveCluster(found: Diagnosis, { quotas, ...live }: LiveClusterInputs): LiveCluster {
  const { facts } = found;
  const backup = facts.stateDir?.backup;
  const { snapshots, uploads, archive } = found;
  const headline = statusHeadline(found);
  const nodes = liveNodes(found, quotas, live.runningCommand !== null);
  const names = nodes
    .filter(({ address, isRemoved }) => address !== null && !isRemoved)
    .map(({ name }) => name);
  const links = names.flatMap((from) =>
    names
      .filter((to) => to !== from)
      .map((to): LiveLink => {
        const row = found.reachability.find(({ by, node }) => by === from && node === to);
        return { from, to, state: linkState(row), text: row === undefined ? '' : reachabilityCellText(row) };
      }),
  );
  return {
    ...live,
    name: found.name,
    id: found.record?.clusterId ?? null,
    serviceVerdict: found.verdict,
    verdict: found.exit as LiveCluster['verdict'],
    headline: headlineText(headline),
    health: { state: headline.state, findings: headline.findings },
    quorum: { ...found.quorum, needed: quorum(found.quorum.voters) },
    problems: found.problems,
    outages: found.outages.map(outageRow),
    nodes,
    nearQuotaRatio: thresholds.quota.nearRatio,
    links,
    partition: findNetworkPartition(names, links),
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

function liveNodes(
  found: Diagnosis,
  quotas: LiveClusterInputs['quotas'],
  isCommandRunning: boolean,
): LiveNode[] {
  const { facts } = found;
  // A member that has not started has no name, and is not in the topology if `memberRows` could not name it.
  const members = found.members.map((row) => ({ ...row, name: row.name || row.id }));
  const names = [...new Set([...found.agents, ...members].map(({ name }) => name))];
  const activityInputs: ActivityInputs = {
    statuses: facts.agents.reports.flatMap(({ node, healing }) =>
      healing === undefined ? [] : [found.healing.find((each) => each.node === node) ?? healing],
    ),
    reachability: found.reachability,
    hasQuorum: found.verdict !== 'down',
    isCommandRunning,
    drainedNode: found.drain?.node,
    now: facts.at,
  };
  return names.map((name) => {
    const agent = found.agents.find((each) => each.name === name);
    const member = members.find((each) => each.name === name);
    const status = facts.observed?.endpoints.find((each) => each.name === name)?.status;
    const pending = agent?.pendingRestart ?? null;
    const tooOld = facts.agents.failures.find(({ node, kind }) => node === name && kind === 'tooOld');
    const noStatusReason = agent === undefined ? 'not in the topology' : 'the agent is not responding';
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
        state: agent?.state ?? noStatusReason,
        ...(tooOld && { isTooOld: true }),
      },
      activity: tooOld
        ? { kind: 'unknown', text: `etcd-agent ${tooOld.version} needs an upgrade` }
        : (nodeActivity(name, activityInputs) ?? { kind: 'unknown', text: noStatusReason }),
      pendingRestart: pending !== null && isRestartPending(pending) ? pendingRestartText(pending) : null,
      ...(found.drain?.node === name && { drainedUntil: found.drain.until }),
    };
  });
}

function liveLatency(latency: MemberLatency | undefined): LiveNode['latency'] {
  if (latency === undefined) return null;
  const { slow, delayMs } = latency;
  const ms = slow?.latencyMs ?? delayMs;
  const { raft, requests } = latencyFigureTexts(latency);
  if (ms === null && raft + requests === '') return null;
  return {
    delay: ms === null ? null : millisecondText(ms),
    figures: raft || requests,
    slow: slow && { cause: slow.cause, figure: slow.figure },
  };
}

/** Findings about changes that are in progress or were interrupted. */

import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { runningVersions } from '../../agents/plan/versions.js';
import {
  isMinorVersionChange,
  isRestartPending,
  pendingRestartText,
} from '../../specs/plan/pending-restart.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { resumeCaRotationAdvice } from '../security/rotation.js';
import { isPartlyApplied } from '../unfinished-change.js';
import type { Finding, StatusCheck } from './finding.js';
import { checkMissedQuota } from './storage.js';

export function checkAdoption({ record }: ClusterSummary): Finding {
  if (record?.adoption === undefined) return { json: { adoption: null } };
  const { stage, taken } = record.adoption;
  return {
    section: 'adoption',
    lines: stage === 'taken' ? ['all nodes are taken; the adoption can still be undone'] : [],
    json: { adoption: { stage, taken } },
    next: [refusalAdvice.finishAdoption().next],
  };
}

export function checkRestore({ record, facts: { operation } }: ClusterSummary): Finding {
  if (operation === undefined) return { json: { underWay: null } };
  const { id, nodes, title, resume } = operation;
  return {
    section: 'restore',
    lines: [
      `${title} is in progress on ${nodes.join(', ')} (operation ${id}); healing is suspended until it finishes: ${resume}`,
    ],
    json: { underWay: record?.underWay },
  };
}

/** An agent that missed the end of a restore still suspends healing, even if its member is healthy. */
export function checkMissedEndOfRestore({ record, healing }: ClusterSummary): Finding {
  if (record === undefined || record.underWay !== undefined) return {};
  const isMissed = healing.some(
    ({ view, waiting }) =>
      view.generation < record.generation && waiting.some(({ rule }) => rule === 'operation'),
  );
  return isMissed ? { severity: 'degraded' } : {};
}

export function checkUnfinishedChange({ facts: { unfinished }, record }: ClusterSummary): Finding {
  if (unfinished === undefined) return { json: { unfinished: null } };
  return {
    severity: isPartlyApplied(unfinished, record) ? 'degraded' : 'info',
    lines: record?.underWay === undefined ? [`unfinished change: ${unfinished.action}`] : [],
    json: { unfinished },
    next: [unfinished.next],
    isUnrelatedToRepairs: true,
  };
}

/**
 * Reports an unfinished upgrade if the members have different etcd versions. A member that is down still counts,
 * because it may be crashing on data from an upgraded peer. Such a member is assumed to have the version stored in the
 * cluster record.
 */
export function checkVersions({ facts, members, record }: ClusterSummary): Finding {
  const versions = runningVersions(
    members.map(({ version }) => ({ version: version || record?.etcdVersion })),
  );
  if (versions.length < 2) return {};
  return {
    section: 'versions',
    lines: [`an upgrade is unfinished: members have etcd ${versions.map(({ text }) => text).join(' and ')}`],
    next: facts.unfinished === undefined ? [`${coordinator()} upgrade`] : [],
  };
}

export function checkInterruptedRotation({ facts }: ClusterSummary): Finding {
  return { next: resumeCaRotationAdvice(facts.rotation) };
}

/** The checks whose next step resumes a change. */
export const resumeChecks: readonly StatusCheck[] = [
  checkUnfinishedChange,
  checkVersions,
  checkInterruptedRotation,
  checkMissedQuota,
];

/** A resumed change also performs any pending restarts, so no separate restart should be suggested. */
export function hasChangeToResume(summary: ClusterSummary): boolean {
  return resumeChecks.flatMap((check) => check(summary).next ?? []).length > 0;
}

export function checkPendingRestarts(summary: ClusterSummary): Finding {
  const lines = summary.agents.flatMap(({ name, pendingRestart }) =>
    pendingRestart === null || !isRestartPending(pendingRestart)
      ? []
      : [`${name} has a pending restart: ${pendingRestartText(pendingRestart)}`],
  );
  if (lines.length === 0) return {};
  const command = upgradeWaits(summary) ? `${coordinator()} upgrade` : `${coordinator()} restart --pending`;
  return { section: 'restarts', lines, next: hasChangeToResume(summary) ? [] : [command] };
}

/** Returns true if simply restarting a member would upgrade etcd, bypassing the pre-upgrade checks. */
function upgradeWaits({ agents, members }: ClusterSummary): boolean {
  return agents.some(({ name, pendingRestart }) =>
    isMinorVersionChange(pendingRestart ?? {}, members.find((member) => member.name === name)?.version),
  );
}

export function checkRemovedNodes({ record }: ClusterSummary): Finding {
  const removed = record?.unwanted ?? [];
  return {
    section: 'removed',
    lines: removed.length === 0 ? [] : [`removed by an operator: ${removed.join(', ')}`],
    problems: [],
    json: { unwanted: removed },
  };
}

export function checkLeavingNodes({ record }: ClusterSummary): Finding {
  if (record?.leaving === undefined) return {};
  return {
    section: 'leaving',
    lines: [`to be removed once every new node has joined: ${record.leaving.join(', ')}`],
    problems: [],
  };
}

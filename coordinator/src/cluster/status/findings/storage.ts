/** Findings about etcd's alarms, its quota and disk space. */

import { effectiveQuota } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { findWritersAdvice } from '../../../base/advice/find-writers.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { alarmNotes } from '../alarms.js';
import { quarantineLines, retentionLines } from '../backups/disk-budgets.js';
import type { ClusterSummary } from '../cluster-summary.js';
import type { ClusterStatusInputs } from '../gather.js';
import type { Finding } from './finding.js';

/** Low enough to leave time to find the writer before NOSPACE. */
const nearQuotaRatio = 0.7;

interface MissedQuota {
  readonly nodes: readonly string[];
  readonly bytes: number;
}

/** Alarms have their own table on the page and in the live views. */
export function checkAlarms({ facts, alarms }: ClusterSummary): Finding {
  return {
    severity: alarms.length > 0 ? 'degraded' : 'info',
    json: { alarms },
    next: missedQuotaChange(facts) === undefined ? alarmNotes(alarms).map(({ text }) => text) : [],
  };
}

export function checkMissedQuota({ facts }: ClusterSummary): Finding {
  const missedQuota = missedQuotaChange(facts);
  if (missedQuota === undefined) return { json: { missedQuota: null } };
  return {
    severity: 'degraded',
    lines: missedQuota.nodes.map((node) => `${node}: still uses the previous, smaller quota`),
    json: { missedQuota },
    next: [refusalAdvice.otherQuotaRuns(missedQuota).next],
    isUnrelatedToRepairs: true,
  };
}

/** Returns the nodes that were down when the quota was raised to `bytes`. They would raise NOSPACE too early. */
export function missedQuotaChange({
  cluster,
  record,
  desired,
  agents,
}: ClusterStatusInputs): MissedQuota | undefined {
  const bytes = effectiveQuota(cluster.topology.etcd);
  const nodes = agents.olderSpecs
    .filter(
      ({ etcd, cluster }) => cluster.bootstrapId === record?.bootstrapId && effectiveQuota(etcd) < bytes,
    )
    .map(({ node }) => node)
    .filter((node) => desired.some(({ name }) => name === node));
  return nodes.length === 0 || record?.rollout !== undefined ? undefined : { nodes: nodes.sort(), bytes };
}

export function checkNearQuota({ facts }: ClusterSummary): Finding {
  const quotaBytes = effectiveQuota(facts.cluster.topology.etcd);
  const endpoints = facts.observed?.endpoints ?? [];
  // etcd reuses the free pages of its file, so only the pages in use count. etcd 3.3 does not report them.
  const usedBytes = Math.max(
    0,
    ...endpoints.map(({ status }) => status?.dbSizeInUseBytes ?? status?.dbSizeBytes ?? 0),
  );
  if (usedBytes < nearQuotaRatio * quotaBytes) return { json: { nearQuota: null } };
  return {
    lines: [
      `the data and its history take ${formatBytes(usedBytes)} of the ${formatBytes(quotaBytes)} quota`,
    ],
    json: { nearQuota: { usedBytes, quotaBytes } },
    next: [findWritersAdvice()],
  };
}

/** `checkConditions` prints these and sets the verdict. */
export function checkDiskSpace({ healing }: ClusterSummary): Finding {
  const lowDisks = healing.flatMap(({ node, waiting }) =>
    waiting.filter(({ rule }) => rule === 'lowDiskSpace').map(({ reason }) => ({ node, reason })),
  );
  return { json: { lowDisks } };
}

/** `checkBlockedRepairs` adds the advice. */
export function checkLeftSnapshots({ healing }: ClusterSummary): Finding {
  const lines = healing.flatMap(({ node, waiting }) =>
    waiting.filter(({ rule }) => rule === 'snapshotsLeftBehind').map(({ reason }) => `${node}: ${reason}`),
  );
  return { lines };
}

export function checkDiskBudgets({ facts }: ClusterSummary): Finding {
  const diskBudgets = facts.agents.reports.flatMap(({ node, diskBudget }) =>
    diskBudget ? [{ node, ...diskBudget }] : [],
  );
  const problems = retentionLines(diskBudgets);
  return {
    section: 'diskBudgets',
    lines: [...problems, ...quarantineLines(diskBudgets)],
    problems,
    json: { diskBudgets },
  };
}

/** Problems with etcd's alarms, its quota and the test write. */

import { alarmSkipsPermissions, effectiveQuota } from '@etcd-agent/etcd';
import {
  type Actions,
  commandAction,
  conditional,
  editTopology,
  formatBytes,
  problemCatalog,
  problemIdOf,
  problemOf,
  taskAction,
  thresholds,
  waitAction,
} from '@etcd-agent/protocol';
import { problemOfWait } from '../../../base/advice/advice.js';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { doubleQuotaCommand } from '../../../base/advice/double-quota.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { quotaBytesMax } from '../../../base/sizes.js';
import type { ClusterSummary } from '../cluster-summary.js';
import type { ClusterStatusInputs } from '../gather.js';
import { coordinatorAction, fixLoggedErrorOn } from './actions.js';
import type { ClusterProblem } from './problem-ids.js';

/** @param members the members' problems, which may explain a CORRUPT alarm or a failed write */
export function findRejectedWrites(
  summary: ClusterSummary,
  members: readonly ClusterProblem[],
): ClusterProblem[] {
  // Every remedy needs a quorum.
  if (!summary.hasQuorum) return [];
  const hasAlarm = (type: string) => summary.alarms.some((alarm) => alarm.type === type);
  const isExplained = members.some(({ id }) =>
    ['dataDiffers', 'dataDisputed', 'membersDiverged'].includes(id),
  );
  return [
    ...(hasAlarm('CORRUPT') && !isExplained ? [corruptAlarm(summary)] : []),
    // Restarts are refused until the members agree again.
    ...(hasAlarm('NOSPACE') && !members.some(({ id }) => id === 'membersDiverged')
      ? [quotaExceeded(summary)]
      : []),
    ...findFailedWrites(summary, members),
  ];
}

function corruptAlarm(summary: ClusterSummary): ClusterProblem {
  const problem = { ...problemOfWait({ rule: 'disarmCorrupt' }), severity: 'critical' } as const;
  const disarm = coordinatorAction('alarm disarm CORRUPT', 'compares the members first');
  return isHealing(summary) ? problem : { ...problem, action: disarm };
}

function isHealing({ healing }: ClusterSummary): boolean {
  return (
    healing.length > 0 && healing.every(({ pause, policy }) => pause === null && policy?.mode !== 'watch')
  );
}

function quotaExceeded(summary: ClusterSummary): ClusterProblem {
  const { cause, consequence = '' } = problemCatalog.quotaExceeded;
  return problemOf('quotaExceeded', {
    severity: 'critical',
    cause,
    detail: usageText(summary),
    consequence,
    actions: clearNoSpace(summary),
  });
}

function clearNoSpace(summary: ClusterSummary): Actions {
  const { facts, nodes, isWhole } = summary;
  const { fileBytes, usedBytes, quotaBytes } = databaseUsage(facts);
  const { maintenance } = facts.cluster.topology;
  const disarm = 'alarm disarm NOSPACE';
  // Without `--yes`, it refuses to block a member that the quorum depends on.
  const defrag = isWhole && nodes.length >= 3 ? 'defrag' : 'defrag --yes';
  const missed = missedQuotaChange(facts);
  if (missed !== undefined) return [coordinatorAction([`quota set ${missed.bytes}`, disarm])];
  const isDataSmall = usedBytes < thresholds.quota.noteRatio * quotaBytes;
  const isStuck = nodes.some(({ waits }) =>
    waits.some(({ rule, cause = '' }) => rule === 'quotaFull' || blockers.includes(cause)),
  );
  const isAutomatic =
    maintenance !== undefined && (isDataSmall || maintenance.emergencyRetention !== undefined);
  const canAct =
    nodes.every(({ serves, report }) => !serves || report !== undefined) && facts.operation === undefined;
  if (isAutomatic && isHealing(summary) && canAct && !isStuck)
    return [
      waitAction(
        'the agents compact and defragment the members, then disarm the alarm, normally within minutes',
      ),
    ];
  if (fileBytes < thresholds.quota.noteRatio * quotaBytes) return [coordinatorAction(disarm)];
  return isDataSmall ? [coordinatorAction([defrag, disarm])] : reduceUsage(summary, [defrag, disarm]);
}

const blockers = ['noRetention', 'copySpace', 'defragBug', 'noWindow'];

/** etcd does not report how much of its data is history, so both causes are listed. */
function reduceUsage(summary: ClusterSummary, afterward: readonly string[]): Actions {
  const { facts, record, isWhole } = summary;
  const { quotaBytes } = databaseUsage(facts);
  const compact = coordinatorAction(['compact', ...afterward], 'discards the history of all keys');
  const disarm = afterward.slice(-1).map((subcommand) => ` && ${coordinator()} ${subcommand}`);
  const mayDiverge =
    afterward.length > 0 && summary.members.some(({ version }) => alarmSkipsPermissions(version));
  const raise = commandAction(
    `${doubleQuotaCommand(quotaBytes)}${disarm.join('')}`,
    `restarts the members one at a time${mayDiverge ? '; with authentication, they can diverge during the alarm' : ''}`,
  );
  const prefix = quotaWait(summary)?.evidence?.prefix1;
  const argument = prefix === undefined ? '' : shellQuote(String(prefix));
  const list = `${coordinator()} data list ${argument}`.trimEnd();
  const remove = conditional(
    'if unneeded keys fill it',
    taskAction([], 'find them, then use data delete', list),
  );
  const isChanging = [facts.stale, facts.unfinished, facts.rotation, record?.adoption].some(
    (each) => each !== undefined,
  );
  if (isChanging || quotaBytes >= quotaBytesMax) return [compact, remove];
  if (!isWhole) return [compact, conditional('if you need all the data', raise), remove];
  return [raise, conditional('if old revisions fill it', compact), remove];
}

function quotaWait({ nodes }: ClusterSummary) {
  return nodes.flatMap(({ waits }) => waits).find((wait) => problemIdOf(wait) === 'quotaNearlyFull');
}

function usageText(summary: ClusterSummary): string {
  const { usedBytes, quotaBytes } = databaseUsage(summary.facts);
  const usage = `the data and its history take ${formatBytes(usedBytes)} of the ${formatBytes(quotaBytes)} quota`;
  return `${quotaWait(summary)?.reason ?? usage}\nto see who writes the most: ${coordinator()} data top`;
}

function findFailedWrites(summary: ClusterSummary, members: readonly ClusterProblem[]): ClusterProblem[] {
  const { failedWrites, rejectsWrites } = summary;
  const failed = failedWrites.filter(({ kind }) => kind !== 'alarmed' && kind !== 'unreachable');
  const isTooLarge = failed.some(({ kind }) => kind === 'tooLarge');
  if (failed.length === 0 || (!isTooLarge && members.some(({ severity }) => severity !== 'note'))) return [];
  const hosts = failed.map(({ node }) => node);
  return [
    problemOf('writesFail', {
      nodes: hosts,
      severity: rejectsWrites ? 'critical' : 'warning',
      cause: `writes fail: ${failed[0]?.reason}`,
      consequence: 'The member only serves reads',
      actions: [
        isTooLarge
          ? editTopology({ apply: suggestedApplyCommand() }, 'raise or remove etcd.maxRequestBytes')
          : fixLoggedErrorOn(hosts, summary),
      ],
    }),
  ];
}

export function findQuotaProblems(summary: ClusterSummary): ClusterProblem[] {
  const { facts, alarms, conditions, hasQuorum } = summary;
  const missed = missedQuotaChange(facts);
  if (missed !== undefined)
    return [
      problemOf('quotaMissed', {
        nodes: missed.nodes,
        severity: 'warning',
        cause: 'the member still uses the previous, smaller quota',
        consequence: 'It would raise NOSPACE too early',
        actions: [coordinatorAction(`quota set ${missed.bytes}`)],
      }),
    ];
  const wait = quotaWait(summary);
  if (!hasQuorum || alarms.length > 0 || (wait === undefined && nearQuota(facts) === undefined)) return [];
  const { cause, consequence = '' } = problemCatalog.quotaNearlyFull;
  const severity = conditions.some(({ name }) => name === wait?.rule) ? 'warning' : 'note';
  return [
    problemOf('quotaNearlyFull', {
      severity,
      cause,
      detail: usageText(summary),
      consequence,
      actions: reduceUsage(summary, []),
    }),
  ];
}

/** Returns the nodes that were down when the quota was raised to `bytes`. */
export function missedQuotaChange({
  cluster,
  record,
  desired,
  agents,
}: ClusterStatusInputs): { nodes: string[]; bytes: number } | undefined {
  const bytes = effectiveQuota(cluster.topology.etcd);
  const nodes = agents.olderSpecs
    .filter(
      ({ etcd, cluster }) => cluster.bootstrapId === record?.bootstrapId && effectiveQuota(etcd) < bytes,
    )
    .map(({ node }) => node)
    .filter((node) => desired.some(({ name }) => name === node));
  return nodes.length === 0 || record?.rollout !== undefined ? undefined : { nodes: nodes.sort(), bytes };
}

export function nearQuota(facts: ClusterStatusInputs): { usedBytes: number; quotaBytes: number } | undefined {
  const { usedBytes, quotaBytes } = databaseUsage(facts);
  return usedBytes < thresholds.quota.noteRatio * quotaBytes ? undefined : { usedBytes, quotaBytes };
}

/** Of the largest member. etcd reuses the free pages of its file, but etcd 3.3 does not report them. */
function databaseUsage({ cluster, observed }: ClusterStatusInputs) {
  const statuses = observed?.endpoints.flatMap(({ status }) => status ?? []) ?? [];
  return {
    fileBytes: Math.max(0, ...statuses.map(({ dbSizeBytes }) => dbSizeBytes)),
    usedBytes: Math.max(
      0,
      ...statuses.map(({ dbSizeBytes, dbSizeInUseBytes }) => dbSizeInUseBytes ?? dbSizeBytes),
    ),
    quotaBytes: effectiveQuota(cluster.topology.etcd),
  };
}

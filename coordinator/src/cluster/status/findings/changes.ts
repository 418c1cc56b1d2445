/** Changes that were interrupted, or that have not taken effect yet. */

import {
  commandAction,
  comparePackageVersions,
  conditional,
  editTopology,
  isLaterBuild,
  problemOf,
  type RewrittenFile,
  type Severity,
  taskAction,
} from '@etcd-agent/protocol';
import { suggestedApplyCommand, suggestedInstallCommand } from '../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { runningVersions } from '../../agents/plan/versions.js';
import { tolerableNodeFailures } from '../../members/plan/operation-quorum.js';
import {
  isMinorVersionChange,
  isRestartPending,
  pendingRestartText,
  revokedConnectionsText,
} from '../../specs/plan/pending-restart.js';
import type { ClusterSummary } from '../cluster-summary.js';
import { resumeCaRotationAdvice } from '../security/rotation.js';
import { isPartlyApplied } from '../unfinished-change.js';
import { advisedActions, coordinatorAction } from './actions.js';
import { outageSeverity } from './outage.js';
import type { ClusterProblem } from './problem-ids.js';
import { missedQuotaChange } from './storage.js';

export function findUnfinishedChange(summary: ClusterSummary, isCause = false): ClusterProblem[] {
  const { facts, record, hasQuorum, isWhole } = summary;
  const { operation, unfinished } = facts;
  const state = hasQuorum ? '' : 'The cluster is down. ';
  if (operation !== undefined)
    return [
      problemOf('restoreUnfinished', {
        nodes: operation.nodes,
        severity: unfinished === undefined && isWhole ? 'note' : outageSeverity(summary),
        cause: `${operation.title} ${unfinished === undefined ? 'is in progress' : 'was interrupted'} (operation ${operation.id})`,
        consequence: `${state}Healing is suspended until it finishes`,
        actions: [
          unfinished === undefined ? commandAction(operation.resume) : advisedActions(unfinished.next)[0],
          ...(operation.canUndo ? [conditional('to roll it back', coordinatorAction('restore undo'))] : []),
        ],
      }),
    ];
  const upgrade = findUnfinishedUpgrade(summary, isCause ? outageSeverity(summary) : 'note');
  if (unfinished === undefined) return [...upgrade, ...findUnfinishedJoin(summary)];
  const isHarmless =
    !(isCause && upgrade.length > 0) &&
    !isPartlyApplied(unfinished, record) &&
    (isWhole || record?.completedAt !== undefined);
  return [
    problemOf('changeUnfinished', {
      severity: isHarmless ? 'note' : outageSeverity(summary),
      cause: `unfinished change: ${unfinished.action}`,
      detail: upgrade[0]?.cause,
      consequence: 'It has not reached every node',
      actions: advisedActions(unfinished.next),
    }),
  ];
}

function findUnfinishedJoin({ record, facts }: ClusterSummary): ClusterProblem[] {
  const nodes = record?.replaces.map(({ node }) => node) ?? [];
  if (nodes.length === 0 || facts.runningCommand !== undefined) return [];
  return [
    problemOf('changeUnfinished', {
      nodes,
      severity: 'note',
      cause: 'unfinished change: the replacement or addition of the host',
      consequence: 'Members cannot restart until it is finished',
      actions: [
        commandAction(suggestedApplyCommand(), "resumes it; with the previous host's address, undoes it"),
      ],
    }),
  ];
}

/** A partial change of settings or versions can cause these. */
const changeSymptoms = ['etcdCrashing', 'invalidSettings', 'wrongEtcdVersion'];

/** Whether an unfinished change is the likely reason that members are down, and can be resumed as they are. */
export function shouldResumeFirst(
  { record, facts, nodes, hasQuorum }: ClusterSummary,
  hosts: readonly ClusterProblem[],
  members: readonly ClusterProblem[],
): boolean {
  if (record !== undefined && facts.operation !== undefined) {
    const missing = nodes.filter(
      ({ name, failure }) => failure !== undefined && facts.operation?.nodes.includes(name),
    );
    return members.length === 0 && missing.length <= tolerableNodeFailures(record);
  }
  const isSymptom = ({ id, action }: ClusterProblem) =>
    changeSymptoms.includes(id) || (!hasQuorum && action.kind === 'none');
  return hosts.length === 0 && members.length > 0 && members.every(isSymptom);
}

/** A member that is down counts with the recorded version, because it may be crashing on data from an upgraded peer. */
function findUnfinishedUpgrade({ members, record }: ClusterSummary, severity: Severity): ClusterProblem[] {
  const versions = runningVersions(
    members.map(({ version }) => ({ version: version || record?.etcdVersion })),
  );
  if (versions.length < 2) return [];
  return [
    problemOf('upgradeUnfinished', {
      severity,
      cause: `an upgrade is unfinished: members have etcd ${versions.map(({ text }) => text).join(' and ')}`,
      consequence: 'The cluster has the features of the oldest',
      actions: [coordinatorAction('upgrade')],
    }),
  ];
}

export function findPendingChanges(summary: ClusterSummary): ClusterProblem[] {
  return [...findAdoption(summary), ...findRewrittenFiles(summary), ...findPendingRestarts(summary)];
}

/** An upgrade of the packages can wait until every member serves. */
export function findDifferentBuilds({ agents, facts, isWhole }: ClusterSummary): ClusterProblem[] {
  const own = facts.coordinatorVersion;
  if (own === undefined || !isWhole) return [];
  const builds = agents.flatMap(({ name, version }) => (version === null ? [] : { name, version }));
  const newest = [own, ...builds.map(({ version }) => version)].sort(comparePackageVersions).at(-1)!;
  const isCurrent = !isLaterBuild(newest, own);
  const others = builds.filter(({ version }) => version !== (isCurrent ? newest : own));
  if (others.length === 0) return [];
  const versions = [...new Set(others.map(({ version }) => version))].join(' or ');
  return [
    problemOf('buildsDiffer', {
      nodes: others.map(({ name }) => name),
      severity: 'note',
      cause: isCurrent
        ? `etcd-agent ${versions} is older than ${newest}`
        : `etcd-agent is ${versions}, but this coordinator is ${own}`,
      consequence: isCurrent
        ? 'An older agent lacks the later fixes and features'
        : 'An older coordinator cannot show or use all that the agents report',
      actions: [
        isCurrent
          ? commandAction(suggestedInstallCommand(), 'upgrades the agents')
          : taskAction([], `install etcd-coordinator ${newest} on this host`),
      ],
    }),
  ];
}

function findAdoption({ record }: ClusterSummary): ClusterProblem[] {
  if (record?.adoption === undefined) return [];
  return [
    problemOf('adoptionUnfinished', {
      severity: 'note',
      cause:
        record.adoption.stage === 'taken'
          ? 'all nodes are taken; the adoption can still be undone'
          : 'the adoption is not finished',
      consequence: 'Most changes are refused until it is finished',
      actions: advisedActions(refusalAdvice.finishAdoption().next),
    }),
  ];
}

function findPendingRestarts(summary: ClusterSummary): ClusterProblem[] {
  const { facts, nodes, isWhole } = summary;
  // `restart` needs a healthy cluster, and a resumed change performs the restarts itself.
  const isResuming = findUnfinishedChange(summary).length + resumeCaRotationAdvice(facts.rotation).length > 0;
  if (!isWhole || isResuming || missedQuotaChange(facts) !== undefined) return [];
  const pending = nodes.flatMap(({ name, report, endpoint }) => {
    const restart = report?.observation.pendingRestart;
    if (restart?.program && restart.etcd === undefined) return [];
    if (restart !== undefined && isRestartPending(restart))
      return {
        name,
        why: pendingRestartText(restart),
        command: isMinorVersionChange(restart, endpoint?.status?.version) ? 'upgrade' : 'restart --pending',
      };
    if (facts.revokedConnections?.includes(name))
      return { name, why: revokedConnectionsText, command: 'restart --pending' };
    const isRewritten = report?.rewritten?.files.some(({ restartPending }) => restartPending);
    return isRewritten
      ? { name, why: "etcd was started with another program's version of a file", command: `restart ${name}` }
      : [];
  });
  if (pending.length === 0) return [];
  const commands = new Set(pending.map(({ command }) => command));
  return [
    problemOf('restartPending', {
      nodes: pending.map(({ name }) => name),
      severity: 'note',
      cause: `pending restart: ${[...new Set(pending.map(({ why }) => why))].join('; ')}`,
      consequence: 'The change takes effect when etcd restarts',
      // A plain restart would bypass the checks before an upgrade.
      actions: [coordinatorAction(commands.has('upgrade') ? 'upgrade' : [...commands])],
    }),
  ];
}

function findRewrittenFiles({ reports }: ClusterSummary): ClusterProblem[] {
  const files = reports.flatMap(
    ({ node, rewritten }) => rewritten?.files.map((file) => ({ node, ...file })) ?? [],
  );
  if (files.length === 0) return [];
  return [
    problemOf('filesRewritten', {
      nodes: [...new Set(files.map(({ node }) => node))],
      severity: 'note',
      cause: 'another program changed files that the agent manages',
      detail: files
        .map(
          (file) =>
            `${file.node}: ${file.path}: ${stateOf(file)} (${file.count} in 24h, last at ${file.lastAt})${settingsOf(file)}`,
        )
        .join('\n'),
      consequence: "The agent's version wins",
      actions: [
        taskAction([], 'stop Ansible, Puppet or any other tool from managing the listed files'),
        conditional('to keep a setting', editTopology({ apply: suggestedApplyCommand() }, 'put it')),
      ],
    }),
  ];
}

function stateOf({ response, deleted, restorePending, restartPending }: RewrittenFile): string {
  if (response === 'block') return restorePending ? 'can start a second etcd' : 'second etcd blocked';
  const restore =
    response === 'override' ? ['overridden by drop-ins'] : restorePending ? ['not restored yet'] : [];
  return [deleted ? 'deleted' : 'rewritten', ...restore, ...(restartPending ? ['restart pending'] : [])].join(
    ', ',
  );
}

/** The JSON output lists all names. */
const settingsShownMax = 4;

function settingsOf({ settings }: RewrittenFile): string {
  if (settings.length === 0) return '';
  const more = settings.length - settingsShownMax;
  return `: ${settings.slice(0, settingsShownMax).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

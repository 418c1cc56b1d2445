/** Formats the plans and results of `restore`, `restore undo` and `restore --resume`. */

import { coordinator, storedCommand } from '../../../base/advice/coordinator.js';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusals } from '../../../base/advice/refusals.js';
import { runAgain } from '../../../base/advice/retry.js';
import type { View } from '../../../base/view.js';
import { failedAgentNotes } from '../../../cluster/agents/ask-agents.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { Published } from '../../../cluster/specs/publish-specs.js';
import { memberRows } from '../../../cluster/status/members.js';
import { type ResolvedUntil, untilText } from '../../../operations/backup/history/point-in-time.js';
import type { RestorePlan } from '../../../operations/recovery/from-snapshot/plan/plan-restore.js';
import type { Undo } from '../../../operations/recovery/from-snapshot/plan/plan-undo.js';
import { watchingClients } from '../../../operations/recovery/from-snapshot/plan/revisions.js';
import type { RestorableFile } from '../../../operations/recovery/from-snapshot/restorable-file.js';
import type { ObservedRestore } from '../../../operations/recovery/from-snapshot/restore-change.js';
import type { OperationResult } from '../../../operations/recovery/from-snapshot/run-operation.js';
import { canUndoOperation } from '../../../operations/recovery/from-snapshot/run-operation.js';
import type { ObservedUndo } from '../../../operations/recovery/from-snapshot/undo-change.js';
import { lockLines, resumeNotes } from '../../../operations/recovery/locks/plan/lock-report.js';
import { numbered } from '../../../operations/runner/run-change.js';
import { healthLine, memberTable } from '../../output/members.js';

export function restorePlanText(
  { path, sha256, bytes }: RestorableFile,
  plan: RestorePlan,
  { cluster, etcd, tested }: ObservedRestore,
  until?: ResolvedUntil,
): string {
  return [
    `Restore of ${cluster.topology.name} from ${path}${until ? ' and the archived log' : ''} (${bytes} bytes, ${sha256.slice(0, 12)})`,
    ...(until ? [`  ${untilText(until)}`] : []),
    `  the cluster will run etcd ${etcd.version.text}${etcd.change === undefined ? ', which is already installed' : ''}`,
    ...plan.losses.map((line) => `  ${line}`),
    ...(until
      ? [`  to list any newer writes: ${coordinator()} data log '' --since ${BigInt(until.revision) + 1n}`]
      : []),
    ...(plan.bumpRevision === 0 ? [] : [`  the revision will be raised by ${plan.bumpRevision}`]),
    ...plan.warnings.map((line) => `  warning: ${line}`),
    ...lockLines(tested.locks).map((line) => `  ${line}`),
    'Steps:',
    numbered(plan.steps).replace(/^/gm, ' '),
  ].join('\n');
}

export function undoPlanText(
  { losses, steps, source, goesBack }: Undo,
  { cluster: { topology }, of, former: { clusterId }, previous }: ObservedUndo,
): string {
  return [
    `Undo restore ${of} of ${topology.name}: return to ${source === undefined ? `cluster ${clusterId}` : `the data of cluster ${clusterId}`}`,
    ...losses.map((line) => `  ${line}`),
    '  authentication, users and roles revert to what they were before the restore',
    ...(goesBack
      ? [
          `  warning: etcd will reuse revisions that clients have already seen: stop ${watchingClients} first, and start them again afterwards`,
        ]
      : []),
    ...lockLines(previous.locks).map((line) => `  ${line}`),
    'Steps:',
    numbered(steps).replace(/^/gm, ' '),
  ].join('\n');
}

/** Shows the cluster state after a restore and explains how to roll back. New hosts have no previous data. */
export function restoredView(
  { nodeAddresses }: Cluster,
  { operation, record, seen, missed, authDrift }: OperationResult,
  onNewHosts = false,
): View {
  const shown = nodeAddresses.filter(({ name }) => seen.endpoints.some((endpoint) => endpoint.name === name));
  const rows = memberRows(shown, seen);
  const unhealthy = seen.endpoints
    .filter(({ health }) => health.kind === 'unhealthy')
    .map(({ name }) => name);
  const pausedPatroni = record.edited?.pausedPatroni ?? [];
  const previousData = canUndoOperation(operation, record)
    ? `the previous data is kept on every node; to roll back: ${coordinator()} restore undo`
    : 'the previous data is kept on every node, next to the data directory';
  return {
    document: {
      kind: 'Restore',
      outcome: 'done',
      clusterId: record.clusterId,
      generation: record.generation,
      members: rows,
      authDrift: authDrift ?? null,
      pausedPatroni,
      missed: missed.map(({ nodeAddress, failure }) => ({ node: nodeAddress.name, why: failure.parts.what })),
    },
    table: [memberTable(rows), '', ...seen.endpoints.map(healthLine)].join('\n'),
    exit: missed.length + unhealthy.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...(authDrift === undefined
        ? []
        : [...authDrift.changes.map((change) => `warning: ${change}`), nextStep(authDrift.next)]),
      ...unhealthy.map(
        (name) =>
          `${name} was ${operation.kind === 'undo' ? 'rolled back' : 'restored'} but is not healthy: ${refusals.memberUnhealthy({ node: name }).next}`,
      ),
      // The usual advice is to repeat the command, which would restore again and discard the new writes.
      ...failedAgentNotes(missed, 'was not notified and still uses its previous configuration').filter(
        (note) => !String(note).includes(runAgain),
      ),
      ...(record.revisions?.repeated === true
        ? [`the revision moved backward: restart ${watchingClients} now, including any that kept running`]
        : []),
      ...(missed.length === 0
        ? []
        : [
            `once those nodes are reachable: ${storedCommand(operation.command)}; they will then rejoin automatically`,
          ]),
      ...(onNewHosts ? [] : [previousData]),
      ...resumeNotes(pausedPatroni),
    ],
  };
}

/** Reports that there is no restore to resume. `begin` is the command to suggest for starting a new one. */
export function nothingToResumeView({ record: now, updated: told, missed }: Published, begin: string): View {
  return {
    document: { kind: 'Restore', outcome: 'nothingUnderWay', generation: now.generation, told },
    table:
      told.length === 0
        ? `no restore is in progress; every reachable agent has configuration generation ${now.generation}`
        : `no restore is in progress; ${told.join(', ')} now ${told.length === 1 ? 'has' : 'have'} configuration generation ${now.generation}`,
    exit: missed.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...failedAgentNotes(missed, 'still uses its previous configuration'),
      told.length === 0 ? `to start one: ${begin}` : nextStep(`${coordinator()} explain ${told[0]}`),
    ],
  };
}

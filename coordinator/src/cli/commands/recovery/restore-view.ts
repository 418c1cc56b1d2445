/** Formats the plans and results of `restore`, `restore undo` and `restore --resume`. */

import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { failedAgentNotes } from '../../../cluster/agents/query-agents.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { PublishSpecsResult } from '../../../cluster/specs/publish-specs.js';
import { memberRows } from '../../../cluster/status/members.js';
import {
  formatPointInTime,
  type ResolvedPointInTime,
} from '../../../operations/backup/history/point-in-time.js';
import type { OpenSnapshot } from '../../../operations/recovery/from-snapshot/pipeline/open-snapshot.js';
import type { ClusterOperationResult } from '../../../operations/recovery/from-snapshot/pipeline/run-operation.js';
import type { RestorePlan } from '../../../operations/recovery/from-snapshot/plan/plan-restore.js';
import { formatReview } from '../../../operations/recovery/from-snapshot/plan/review-findings.js';
import { watchingClientsText } from '../../../operations/recovery/from-snapshot/plan/revisions.js';
import type { RestoreObservation } from '../../../operations/recovery/from-snapshot/restore-change.js';
import type {
  RestoreUndoObservation,
  ReviewedUndoPlan,
} from '../../../operations/recovery/from-snapshot/undo-change.js';
import { patroniResumeNotes } from '../../../operations/recovery/locks/plan/lock-report.js';
import { formatNumberedSteps } from '../../../operations/runner/run-change.js';
import { endpointHealthLine, memberTable } from '../../output/members.js';

export function restorePlanText(
  { name, copy: { sha256, bytes } }: OpenSnapshot,
  plan: RestorePlan,
  { cluster, etcd, tested }: RestoreObservation,
  until?: ResolvedPointInTime,
): string {
  return [
    `Restore of ${cluster.topology.name} from ${name}${until ? ' and the archived log' : ''} (${bytes} bytes, ${sha256.slice(0, 12)})`,
    ...(until ? [`  ${formatPointInTime(until)}`] : []),
    `  the cluster will run etcd ${etcd.version.text}${etcd.change === undefined ? ', which is already installed' : ''}`,
    ...plan.losses.map((line) => `  ${line}`),
    ...(until
      ? [`  to list any newer writes: ${coordinator()} data log '' --since ${BigInt(until.revision) + 1n}`]
      : []),
    ...(plan.bumpRevision === 0 ? [] : [`  the revision will be raised by ${plan.bumpRevision}`]),
    ...(plan.remaining === undefined ? [] : [`  ${plan.remaining}`]),
    ...plan.warnings.map(indent),
    ...formatReview(tested.reviewed.findings).map((line) => `  ${line}`),
    'Steps:',
    formatNumberedSteps(plan.steps).replace(/^/gm, ' '),
  ].join('\n');
}

export function undoPlanText(
  { losses, steps, source, warnings }: ReviewedUndoPlan,
  { cluster: { topology }, of, former: { clusterId }, previous, space }: RestoreUndoObservation,
): string {
  return [
    `Undo restore ${of} of ${topology.name}: return to ${source === undefined ? `cluster ${clusterId}` : `the data of cluster ${clusterId}`}`,
    ...losses.map((line) => `  ${line}`),
    ...warnings.map(indent),
    ...(previous.kind === 'moveBack' && previous.why !== undefined
      ? [`  to raise the revision instead, first correct this: ${previous.why}`]
      : []),
    ...(space.remaining === undefined ? [] : [`  ${space.remaining}`]),
    ...formatReview(previous.reviewed.findings).map((line) => `  ${line}`),
    'Steps:',
    formatNumberedSteps(steps).replace(/^/gm, ' '),
  ].join('\n');
}

function indent(text: string): string {
  return text.replace(/^/gm, '  ');
}

/** Shows the cluster state after a restore and explains how to roll back. New hosts have no previous data. */
export function restoredClusterView(
  { nodeAddresses }: Cluster,
  { operation, record, observation, missed, authDrift }: ClusterOperationResult,
): CommandView {
  const shown = nodeAddresses.filter(({ name }) =>
    observation.endpoints.some((endpoint) => endpoint.name === name),
  );
  const rows = memberRows(shown, observation);
  const unhealthy = observation.endpoints
    .filter(({ health }) => health.kind === 'unhealthy')
    .map(({ name }) => name);
  const pausedPatroni = record.edited?.pausedPatroni ?? [];
  const previousData = operation.canUndo
    ? `the previous data is kept on every node; to roll back: ${coordinator()} restore undo`
    : 'any previous data is kept on its node, in a quarantine beside or inside the data directory';
  const view: CommandView = {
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
    table: [memberTable(rows), '', ...observation.endpoints.map(endpointHealthLine)].join('\n'),
    exit: missed.length + unhealthy.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...(authDrift === undefined
        ? []
        : [...authDrift.changes.map((change) => warning('emergency', change)), nextStep(authDrift.next)]),
      ...unhealthy.map(
        (name) =>
          `${name} was ${operation.kind === 'undo' ? 'rolled back' : 'restored'} but is not healthy: ${refusalAdvice.memberUnhealthy({ node: name }).next}`,
      ),
      // The usual advice is to repeat the command, which would restore again and discard the new writes.
      ...failedAgentNotes(missed, 'was not notified and still uses its previous configuration').filter(
        (note) => !String(note).includes(rerunAdvice),
      ),
      ...(record.revisions?.repeated === true
        ? [
            `the revision may have moved backward: restart ${watchingClientsText} now, including any that kept running`,
          ]
        : []),
      ...(missed.length === 0
        ? []
        : [`once those nodes are reachable: ${operation.resume}; they will then rejoin automatically`]),
      ...(operation.kind === 'rebuild' ? [] : [previousData]),
      ...patroniResumeNotes(pausedPatroni, record.edited?.keptPatroniConfig),
    ],
  };
  return withUnmet(view, authDrift?.isDisabled ? ['the restore could not keep authentication enabled'] : []);
}

/** Reports that there is no restore to resume. `begin` is the command to suggest for starting a new one. */
export function nothingToResumeView(
  { record: now, updated, missed }: PublishSpecsResult,
  begin: string | undefined,
): CommandView {
  return {
    document: { kind: 'Restore', outcome: 'nothingUnderWay', generation: now.generation, told: updated },
    table:
      updated.length === 0
        ? `no restore is in progress; every reachable agent has configuration generation ${now.generation}`
        : `no restore is in progress; ${updated.join(', ')} now ${updated.length === 1 ? 'has' : 'have'} configuration generation ${now.generation}`,
    exit: missed.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...failedAgentNotes(missed, 'still uses its previous configuration'),
      ...(updated.length === 0 && begin !== undefined ? [`to start one: ${begin}`] : []),
      ...updated.slice(0, 1).map((node) => nextStep(`${coordinator()} explain ${node}`)),
    ],
  };
}

/** Shows the plan and the result of restoring Kubernetes objects. Values are never printed. */

import { kubernetes } from '@etcd-agent/etcd';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { type NextStep, nextStep } from '../../../base/advice/next-step.js';
import { rerunCommand, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning, warningText } from '../../../base/advice/warning.js';
import { localTimeText } from '../../../base/point-in-time.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { formatPointInTime } from '../../../operations/backup/history/point-in-time.js';
import type { KeyRestoreResult } from '../../../operations/data/keys/restore-prefix.js';
import { describeRestoreSource } from '../../../operations/data/keys/restore-request.js';
import { describeTarget, restoreObjectsCommand } from '../../../operations/data/objects/find-deletion.js';
import type { ObjectSelection } from '../../../operations/data/objects/read-objects.js';
import { unparsedKeyWarnings } from '../../../operations/data/objects/unparsed-keys.js';
import type { ChangeOutcome } from '../../../operations/runner/change.js';
import { renderTable } from '../../output/table.js';

type Plan = kubernetes.RestorePlan;
type Objects = readonly kubernetes.PlannedObject[];

const unselectedRootsMax = 100;
const sampleNamesMax = 5;
const sampleCharsMax = 36;
const actions = ['restore', 'keep', 'skip'] as const;

export function objectRestorePlanText(selection: ObjectSelection, plan: Plan, listsAll: boolean): string {
  const { target, deletion, until } = selection;
  const nameOf = ({ namespace, name }: kubernetes.PlannedObject): string =>
    namespace === null || namespace === target.name ? name : `${namespace}/${name}`;
  const namesOf = (objects: Objects): string => {
    const names = objects.slice(0, sampleNamesMax).map(nameOf);
    while (names.length > 1 && names.join(', ').length > sampleCharsMax) names.pop();
    return (
      names.join(', ') + (objects.length > names.length ? ` and ${objects.length - names.length} more` : '')
    );
  };
  const sorted = plan.objects.toSorted(
    (a, b) =>
      actions.indexOf(a.action) - actions.indexOf(b.action) ||
      Number(a.kind > b.kind) - Number(a.kind < b.kind),
  );
  const groupBy = (textOf: (object: kubernetes.PlannedObject) => string | null): Objects[] => [
    ...kubernetes
      .indexBy(sorted, (object) =>
        textOf(object) ? [`${object.kind} ${textOf(object)} ${listsAll && nameOf(object)}`] : [],
      )
      .values(),
  ];
  const rows = groupBy(({ action, reason }) => `${action} ${reason}`).map((group) => {
    const { action, kind, reason } = group[0]!;
    return [action, kind, String(group.length), namesOf(group), reason ?? ''];
  });
  const linesOf = (field: 'detail' | 'warning'): string[] =>
    groupBy((object) => object[field]).map(
      (group) => `${group[0]!.kind} ${namesOf(group)}: ${group[0]![field]}`,
    );
  const warnings = [
    // These state what the deletion has destroyed, or what restoring the named object means.
    ...linesOf('warning').map((text) => warning('existing', text)),
    // The command cannot find out whether a risk applies, and requires the cluster's name for it.
    ...plan.risks.map((text) => warning('unknown', text)),
    ...historyWarnings(selection),
  ];
  if (plan.rewrites.length > 0)
    warnings.push(
      warning(
        'harmless',
        `${plan.rewrites.length} kept objects share a revision, so controllers may have missed them; they are rewritten unchanged`,
      ),
    );
  // The command refuses while the controller manager renews its Lease.
  if (plan.hazard !== undefined)
    warnings.push(warning('harmless', `the controller manager must be stopped: ${plan.hazard}`));
  const moment = deletion
    ? `, just before its deletion${deletion.at ? ` at ${localTimeText(deletion.at)}` : ''}`
    : '';
  return [
    ...(until?.at || until?.warnings?.length ? [formatPointInTime(until)] : []),
    ...rootLines(selection, listsAll),
    target.kind === 'objects'
      ? `Objects of ${describeTarget(target)}, each from just before its deletion:`
      : `Objects of ${describeTarget(target)} in ${describeRestoreSource(selection)}${moment}:`,
    renderTable(['ACTION', 'KIND', 'COUNT', 'NAMES', 'REASON'], rows),
    ...linesOf('detail'),
    ...warnings,
  ].join('\n');
}

export function objectRestoreView(
  selection: ObjectSelection,
  outcome: ChangeOutcome<Plan, Plan, KeyRestoreResult>,
  listsAll: boolean,
): CommandView {
  const { plan, notes, steps } = outcome;
  if (outcome.kind === 'done') return withUnmet(restoredView(selection, plan, outcome.result), unmetOf(plan));
  if (outcome.kind !== 'planned')
    return withUnmet(
      {
        document: documentOf(selection, plan, 'nothing'),
        table: 'there is nothing to restore',
        notes: [...notes, ...remainderNotes(plan)],
      },
      unmetOf(plan),
    );
  const next = plan.hazard
    ? `${kubernetes.stopControllersAdvice}\nthen: ${rerunCommandWithoutDryRun()}`
    : rerunCommandWithoutDryRun();
  return {
    document: documentOf(selection, plan, 'planned'),
    table: objectRestorePlanText(selection, plan, listsAll),
    notes: steps.length > 0 ? [...notes, nextStep(next)] : notes,
  };
}

function restoredView(
  selection: ObjectSelection,
  plan: Plan,
  { interrupted, ...tally }: KeyRestoreResult,
): CommandView {
  const { created, overwritten, conflicts, tooLarge, skipped, seconds } = tally;
  const countOf = (action: string): number => plan.objects.filter((each) => each.action === action).length;
  const restored = created + overwritten;
  const rewritten = plan.rewrites.length > 0 ? ` (${plan.rewrites.length} rewritten)` : '';
  if (restored === countOf('restore') && !interrupted)
    return {
      document: { ...documentOf(selection, plan, 'restored'), ...tally },
      table: `${restored} object${restored === 1 ? '' : 's'} restored in ${seconds.toFixed(1)} s; ${countOf('keep')} kept${rewritten}, ${countOf('skip')} skipped`,
      notes: [...remainderNotes(plan), ...(plan.hazard ? [nextStep(kubernetes.startControllersAdvice)] : [])],
    };
  const outcome = interrupted ? 'interrupted' : 'incomplete';
  const first =
    tooLarge > 0 ? `raise etcd.maxRequestBytes in the topology, then: ${suggestedApplyCommand()}; ` : '';
  return {
    document: { ...documentOf(selection, plan, outcome), ...tally },
    table: `${outcome}: ${restored} of ${countOf('restore')} objects restored`,
    exit: interrupted ? 'interrupted' : 'failed',
    notes: [
      ...(conflicts > 0 ? [`changed after the comparison: ${skipped.conflicts.join(', ')}`] : []),
      ...(tooLarge > 0 ? [`too large for a request: ${skipped.tooLarge.join(', ')}`] : []),
      ...(plan.hazard ? ['keep the controller manager stopped until the restore is complete'] : []),
      nextStep(`${first}${rerunCommand()}   # restores the remaining objects`),
    ],
  };
}

function unmetOf({ blocked }: Plan): string[] {
  return blocked.length === 0 ? [] : [`not restored, for the reasons in the plan: ${sampleOf(blocked)}`];
}

function rootLines({ roots, objects: selected }: ObjectSelection, listsAll: boolean): string[] {
  if (roots === undefined) return [];
  const omitted = new Set(roots.filter(({ objects }) => objects === 0).slice(unselectedRootsMax));
  const shown = roots.filter((root) => listsAll || !omitted.has(root));
  const rows = shown.map(({ name, objects }) => [name, objects === 0 ? 'not selected' : String(objects)]);
  return [
    renderTable(['DELETED', 'OBJECTS'], rows),
    ...(shown.length < roots.length
      ? [`and ${roots.length - shown.length} more that are not selected; --keys lists them all`]
      : []),
    ...(selected.some(({ resource }) => /^(replicasets|controllerrevisions|jobs)$/.test(resource))
      ? ['Owned Pods are not listed, because their controllers create new ones.']
      : []),
    ...(roots.length > 1 ? ['To choose among them, pass --only KIND/[NAMESPACE/]NAME for each.'] : []),
    '',
  ];
}

function historyWarnings(selection: ObjectSelection): Warning[] {
  return [
    ...(selection.selectionWarnings ?? []),
    ...deletionWarnings(selection),
    ...unparsedKeyWarnings(selection),
  ];
}

function deletionWarnings({ target, deletion, unavailable = [] }: ObjectSelection): Warning[] {
  if (deletion === undefined)
    return unavailable.map((key) =>
      warning(
        'existing',
        `${key} cannot be restored, because its deletion began before the available history; a snapshot may have it`,
      ),
    );
  const { preceding, previousRevision } = deletion;
  const warnings: Warning[] = [];
  if (preceding.objects > 0)
    warnings.push(
      warning(
        'unknown',
        `more objects (${preceding.objects}) were deleted just before the ${target.kind}; to add them after this restore: ${restoreObjectsCommand(target)} --until ${preceding.revision - 1}`,
      ),
    );
  if (previousRevision !== undefined)
    warnings.push(
      warning(
        'harmless',
        `this ${target.kind} was also deleted earlier; to undo that instead: ${restoreObjectsCommand(target)} --deleted ${previousRevision}`,
      ),
    );
  return warnings;
}

function remainderNotes({ prerequisites, replaceable }: Plan): (string | NextStep)[] {
  const notes: (string | NextStep)[] = [];
  const claims = replaceable.filter(({ kind }) => kind === 'persistentvolumeclaim');
  const others = replaceable.filter(({ kind }) => kind !== 'persistentvolumeclaim');
  if (others.length > 0)
    notes.push(
      `created again: ${sampleOf(others)}. Deleting such an object destroys its current contents and the objects that it owns. To get the previous one anyway, stop any tool that creates it, delete it, and then run: ${rerunCommand()}`,
    );
  if (claims.length > 0)
    notes.push(
      `created again: ${sampleOf(claims)}. Deleting a claim destroys the data on its new volume, unless the reclaim policy is Retain. To get the previous volume anyway, scale the workload to 0, delete the claim, and scale up only after you run: ${rerunCommand()}`,
    );
  if (prerequisites.length > 0)
    notes.push(
      nextStep(
        [
          ...prerequisites.map(restoreObjectsCommand),
          `then: ${rerunCommand()}   # restores the skipped objects`,
        ].join('\n'),
      ),
    );
  return notes;
}

function sampleOf(objects: Objects): string {
  const names = objects
    .slice(0, sampleNamesMax)
    .map(({ kind, namespace, name }) => [kind, namespace, name].filter(Boolean).join('/'));
  return (
    names.join(', ') + (objects.length > names.length ? ` and ${objects.length - names.length} more` : '')
  );
}

function documentOf(
  selection: ObjectSelection,
  { objects, risks, hazard }: Plan,
  outcome: string,
): NonNullable<CommandView['document']> {
  const { target, source, sourceRevision, until, deleted } = selection;
  return {
    kind: 'ObjectRestore',
    outcome,
    target,
    roots: selection.roots,
    source: { ...('file' in source && { file: source.file }), revision: sourceRevision },
    until: until ?? null,
    deleted: deleted ?? null,
    objects,
    risks,
    warnings: historyWarnings(selection).map(warningText),
    stopControllers: hazard ?? null,
  };
}

/** `coordinator data restore PREFIX`. */

import { setFlagsFromString } from 'node:v8';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { rerunCommand, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { type CommandView, withUnmet } from '../../../base/view.js';
import { withRoutineWorkPostponed } from '../../../cluster/agents/agent-lease.js';
import { formatPointInTime } from '../../../operations/backup/history/point-in-time.js';
import { withKeyRestoreSource } from '../../../operations/data/history/key-source.js';
import { parseEscapedKey } from '../../../operations/data/keys/key-text.js';
import { type KeyDiffState, keyDiffStates } from '../../../operations/data/keys/plan/restore-plan.js';
import {
  type KeyRestoreResult,
  keyRangesToRestore,
  type PrefixComparison,
  RestorePrefixChange,
} from '../../../operations/data/keys/restore-prefix.js';
import {
  describeRestoreSource,
  formatRevisionRange,
  type KeyRestoreRequest,
  selectedKeysText,
} from '../../../operations/data/keys/restore-request.js';
import { patroniResumeNotes } from '../../../operations/recovery/locks/plan/lock-report.js';
import { declinedFailure, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';
import { dataRestoreObjects } from './data-restore-objects.js';

export function dataRestoreHandler(
  context: CommandContext,
  flags: CliOptions<'data restore'>,
): Promise<CommandView> {
  // With --revision, the keys come from etcd and not from an agent.
  if (flags.dryRun || flags.revision !== undefined) return restoreData(context, flags);
  return withRoutineWorkPostponed(context, (restoring) => restoreData(restoring, flags));
}

async function restoreData(context: CommandContext, flags: CliOptions<'data restore'>): Promise<CommandView> {
  const {
    prefix = '',
    exact,
    from,
    revision,
    until,
    deleted,
    overwrite,
    withSiblings,
    force,
    dryRun,
  } = flags;
  limitHeapGrowth();
  if (flags.only.length > 0 && !flags.objects)
    throw new Failure({ exit: 'usage', what: '--only requires --objects' });
  const selectsObjects = flags.objects || (flags.namespace ?? flags.crd) !== undefined;
  if (exact && (prefix === '' || flags.all || selectsObjects))
    throw new Failure({
      exit: 'usage',
      what: '--exact requires a key, and cannot be combined with --all, --objects, --namespace or --crd',
    });
  if (selectsObjects) return dataRestoreObjects(context, flags);
  // Unlike objects, keys do not stay in memory, so a small young generation costs no time.
  setFlagsFromString('--semi-space-growth-factor=1');
  // An empty or missing prefix is usually an unset shell variable, so it must not select every key.
  if ((prefix === '') !== flags.all)
    throw new Failure({
      exit: 'usage',
      what: 'specify either a non-empty prefix or --all',
      ...refusalAdvice.restoreUsage(),
      ...(deleted && { cause: 'the undo of a Kubernetes deletion takes --objects instead' }),
    });
  if (deleted !== undefined && (until ?? revision) !== undefined)
    throw new Failure({
      exit: 'usage',
      what: '--deleted cannot be combined with --until or --revision',
      cause: 'it restores the values from just before the delete',
    });
  if (((from ?? until ?? deleted) === undefined) === (revision === undefined))
    throw new Failure({
      exit: 'usage',
      what: 'specify --until, --from or both, or else --revision or --deleted',
      ...refusalAdvice.restoreUsage(
        flags.all ? { keys: '--all' } : { keys: exact ? 'KEY --exact' : 'PREFIX' },
      ),
    });
  // Reject an invalid prefix before the download.
  keyRangesToRestore(prefix);
  return withKeyRestoreSource(context, flags, { prefix: parseEscapedKey(prefix) }, (source) =>
    restoreKeys(context, { prefix, exact, ...source, overwrite, withSiblings, force, dryRun }, flags),
  );
}

async function restoreKeys(
  context: CommandContext,
  request: KeyRestoreRequest,
  flags: CliOptions<'data restore'>,
): Promise<CommandView> {
  const show = (comparison: PrefixComparison) => {
    // A dry run prints the difference on stdout instead.
    if (!flags.dryRun) context.terminal.show(differenceText(request, comparison, flags.keys));
    for (const warning of comparison.warnings) context.terminal.show(warning);
  };
  const change = new RestorePrefixChange(context, request, show, flags.keys);
  const outcome = await runChange(context, change, flags).finally(() => change.close());
  if (outcome.kind === 'declined') throw declinedFailure();
  const { comparison } = outcome.observed;
  if (outcome.kind === 'done') {
    const { conflicts } = outcome.result;
    const unmet = `${conflicts} skipped because of a write or deletion after the comparison: ${sampleText(outcome.result.skipped.conflicts, conflicts, ', ')}`;
    return withUnmet(keysRestoredView(request, comparison, outcome.result), conflicts > 0 ? [unmet] : []);
  }
  const view = unchangedView(request, comparison, outcome, flags.keys);
  const { changed, identical, leased, controlsPostgres } = comparison.counts;
  const isAllSkipped = !flags.dryRun && changed + identical === 0 && leased + controlsPostgres > 0;
  return withUnmet(
    view,
    isAllSkipped ? ['every selected key is leased or controls PostgreSQL, so none was restored'] : [],
  );
}

/** Streaming keys produces garbage quickly. By default, V8 responds by growing the heap far beyond the live data. */
function limitHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=20');
  // Unlike other commands, this one runs long enough to benefit from the optimizing compiler.
  setFlagsFromString('--opt');
}

/** Values are never printed. */
function differenceText(
  request: KeyRestoreRequest,
  { counts, samples, revision, sourceRevision }: PrefixComparison,
  listsAllKeys: boolean,
): string {
  const { source, overwrite, until, deleted } = request;
  const labels: Record<KeyDiffState, readonly [state: string, action: string]> = {
    missing: ['missing', 'restore'],
    changed: ['changed', overwrite ? 'overwrite' : 'keep'],
    identical: ['identical', 'keep'],
    leased: ['leased', 'skip'],
    controlsPostgres: ['controls PostgreSQL', 'skip'],
    onlyInCluster: ['only in the cluster', 'keep'],
  };
  const states = keyDiffStates
    .filter((state) => deleted === undefined || state !== 'onlyInCluster')
    .filter((state) => counts.controlsPostgres > 0 || state !== 'controlsPostgres');
  const head = ['KEYS', 'STATE', 'ACTION', ...(listsAllKeys ? [] : ['SAMPLE'])];
  const rows = states.map((state) => [
    String(counts[state]),
    ...labels[state],
    ...(listsAllKeys ? [] : [sampleText(samples[state], counts[state], '\n')]),
  ]);
  const selection = deleted
    ? `that were deleted at revision ${formatRevisionRange(deleted)}`
    : `in ${describeRestoreSource(request)}${'file' in source && !until ? ` (revision ${sourceRevision})` : ''}`;
  const listed = states.filter((state) => listsAllKeys && counts[state] > 0);
  return [
    ...(until?.at || until?.warnings?.length ? [formatPointInTime(until)] : []),
    `Keys${selectedKeysText(request)} ${selection}, compared with the cluster at revision ${revision}:`,
    renderTable(head, rows),
    ...listed.map((state) => `\n${labels[state].join(', ')}:\n  ${samples[state].join('\n  ')}`),
  ].join('\n');
}

function unchangedView(
  request: KeyRestoreRequest,
  comparison: PrefixComparison,
  {
    kind,
    steps,
    notes,
  }: { readonly kind: string; readonly steps: readonly string[]; readonly notes: readonly string[] },
  listsAllKeys: boolean,
): CommandView {
  const isDryRun = kind === 'planned';
  if (!isDryRun && comparison.compactedObjects > 0)
    return {
      document: documentOf(request, comparison, 'incomplete'),
      table: 'no key was restored',
      exit: 'failed',
      notes: [...notes, ...compactedNotes(comparison), ...keptNotes(request, comparison)],
    };
  return {
    document: documentOf(request, comparison, isDryRun ? 'planned' : 'nothing'),
    table: isDryRun ? differenceText(request, comparison, listsAllKeys) : 'there is nothing to restore',
    notes: [
      ...notes,
      ...(steps.length > 0 ? [nextStep(rerunCommandWithoutDryRun())] : []),
      ...keptNotes(request, comparison),
    ],
  };
}

function keysRestoredView(
  request: KeyRestoreRequest,
  comparison: PrefixComparison,
  result: KeyRestoreResult,
): CommandView {
  const { interrupted, ...tally } = result;
  const { created, overwritten, conflicts, tooLarge, skipped, seconds } = tally;
  const failed = tooLarge + comparison.compactedObjects;
  const outcome = interrupted ? 'interrupted' : failed > 0 ? 'incomplete' : 'restored';
  const restored = created + overwritten;
  const { leased, controlsPostgres } = comparison.counts;
  return {
    document: { ...documentOf(request, comparison, outcome), ...tally },
    table: `${interrupted ? 'interrupted: ' : ''}${restored} key${restored === 1 ? '' : 's'} restored in ${seconds.toFixed(1)} s (${created} created, ${overwritten} overwritten); ${leased + controlsPostgres + conflicts + failed} skipped`,
    exit: interrupted ? 'interrupted' : failed > 0 ? 'failed' : 'ok',
    notes: [
      ...(overwritten === 0
        ? []
        : [`the overwritten values remain at revision ${comparison.revision} until the next compaction`]),
      ...(leased === 0 ? [] : [`${leased} skipped because of a lease`]),
      ...compactedNotes(comparison),
      ...(tooLarge === 0
        ? []
        : [
            `${tooLarge} skipped because of etcd's request size limit: ${sampleText(skipped.tooLarge, tooLarge, ', ')}`,
            nextStep(
              `raise etcd.maxRequestBytes in the topology, then: ${suggestedApplyCommand()}; ${rerunCommand()}`,
            ),
          ]),
      ...(interrupted ? [nextStep(refusalAdvice.comparisonOutdated().next)] : keptNotes(request, comparison)),
      ...patroniResumeNotes(comparison.pausedPatroni),
    ],
  };
}

function documentOf(
  { dryRun: _, ...request }: KeyRestoreRequest,
  { sourceRevision, warnings, ...comparison }: PrefixComparison,
  outcome: string,
) {
  return {
    kind: 'DataRestore',
    outcome,
    ...request,
    source: { ...('file' in request.source ? { file: request.source.file } : {}), revision: sourceRevision },
    ...comparison,
    warnings: warnings.map(warningText),
  };
}

function compactedNotes({ compactedObjects }: PrefixComparison): string[] {
  return compactedObjects === 0
    ? []
    : [`${compactedObjects} skipped because of a compaction; the warning above lists the commands to run`];
}

function keptNotes({ overwrite }: KeyRestoreRequest, { counts, samples }: PrefixComparison): string[] {
  const notes: string[] = [];
  if (counts.controlsPostgres > 0)
    notes.push(
      `skipped because an outdated value can lose committed rows: ${sampleText(samples.controlsPostgres, counts.controlsPostgres, ', ')}; change settings with patronictl or stolonctl, or restore one key with --exact`,
    );
  if (!overwrite && counts.changed > 0)
    notes.push(`to also restore the changed keys (${counts.changed}): ${rerunCommand('--overwrite')}`);
  return notes;
}

function sampleText(keys: readonly string[], total: number, separator: string): string {
  return [...keys, ...(total > keys.length ? [`(${total - keys.length} more)`] : [])].join(separator);
}

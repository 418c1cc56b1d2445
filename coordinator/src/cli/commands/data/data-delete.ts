/** `coordinator data delete PREFIX...`. */

import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator, rerunCommandWithoutDryRun } from '../../../base/advice/suggested-commands.js';
import { type Warning, warningText } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import type { DeleteKeysResult } from '../../../operations/data/keys/delete-keys.js';
import {
  deletePrefixesChange,
  type UndoSnapshot,
  undoDeletionNotes,
} from '../../../operations/data/keys/delete-prefixes.js';
import type { PrefixKeyCount } from '../../../operations/data/keys/plan/plan-deletion.js';
import { runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';

export async function dataDeleteHandler(
  context: CommandContext,
  flags: CliOptions<'data delete'>,
): Promise<CommandView> {
  const change = deletePrefixesChange(context, {
    ...flags,
    snapshot: { file: flags.snapshot, from: undefined },
  });
  const outcome = await runChange(context, change, {
    ...flags,
    preview: ({ warnings }, { counts }) => [countTable(counts), ...warnings].join('\n'),
  });
  const { counts } = outcome.observed;
  const { warnings } = outcome.plan;
  if (outcome.kind === 'done')
    return deletedKeysView(counts, outcome.result.saved, outcome.result.deletion, outcome.result, warnings);
  return {
    document: {
      kind: 'DataDelete',
      outcome: flags.dryRun ? 'planned' : 'nothing',
      counts,
      warnings: warnings.map(warningText),
    },
    table: countTable(counts),
    notes: flags.dryRun
      ? [...warnings, ...outcome.notes, nextStep(rerunCommandWithoutDryRun())]
      : ['there is nothing to delete'],
  };
}

function countTable(counts: readonly PrefixKeyCount[]): string {
  const rows = counts.flatMap(({ prefix, keys, siblings }) => {
    if (siblings === undefined) return [[String(keys), prefix]];
    const unlisted = siblings.reduce((rest, each) => rest - each.keys, keys);
    return [
      ...siblings.map((each) => [String(each.keys), each.prefix]),
      ...(unlisted > 0 ? [[String(unlisted), `(other keys that start with ${prefix})`]] : []),
    ];
  });
  return renderTable(['KEYS', 'PREFIX'], rows);
}

export function deletedKeysView(
  counts: readonly PrefixKeyCount[],
  saved: UndoSnapshot,
  end: DeleteKeysResult,
  { command, seconds }: { readonly command: string; readonly seconds: number },
  warnings: readonly Warning[] = [],
): CommandView {
  const { deleted, left, transactions, longestMs, interrupted } = end;
  const head = interrupted ? 'interrupted: ' : '';
  return {
    document: {
      kind: 'DataDelete',
      outcome: interrupted ? 'interrupted' : left === 0 ? 'deleted' : 'left',
      counts,
      deleted,
      left,
      transactions,
      longestMs: Math.round(longestMs),
      seconds,
      snapshot: saved,
      warnings: warnings.map(warningText),
    },
    table: `${head}${deleted} key${deleted === 1 ? '' : 's'} deleted in ${seconds.toFixed(1)} s (${transactions} transaction${transactions === 1 ? '' : 's'}, longest ${Math.round(longestMs)} ms); ${left} left`,
    exit: interrupted ? 'interrupted' : left === 0 ? 'ok' : 'failed',
    notes: [
      ...warnings,
      ...(left === 0 || interrupted
        ? []
        : [
            `${left} keys were written during the deletion: stop the clients that write these keys, then: ${command}`,
          ]),
      ...(interrupted ? [nextStep(refusalAdvice.deletionInterrupted({ command }).next)] : []),
      ...undoDeletionNotes(saved, counts),
      ...(left === 0
        ? [
            `deleting keys does not shrink the database file; to reclaim disk space: ${coordinator()} compact, then ${coordinator()} defrag`,
          ]
        : []),
    ],
  };
}

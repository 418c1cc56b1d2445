import { coordinator } from '../../../base/advice/coordinator.js';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusals } from '../../../base/advice/refusals.js';
import { shellWord } from '../../../base/advice/shell-word.js';
import type { CommandContext } from '../../../base/context.js';
import type { View } from '../../../base/view.js';
import { OutdatedCa } from '../../../cluster/link/missed-rotation.js';
import { type Refreshed, refreshState } from '../../../operations/backup/state/refresh-state.js';
import { createState, unpackExport, writeExport } from '../../../operations/backup/state/transfer-state.js';
import type { Options } from '../../definitions/index.js';
import { readPassphrase } from '../passphrase.js';

export async function exportState(
  context: CommandContext,
  { file, passphraseFile }: Options<'state export'>,
): Promise<View> {
  const cluster = await writeExport(context, file, () => readPassphrase(passphraseFile, { confirm: true }));
  return {
    document: { kind: 'StateExport', cluster, file },
    table: `State directory of ${cluster} exported to ${file}. Store the passphrase separately.`,
    notes: [
      nextStep(`on the other host: coordinator state import ${shellWord(file)}`),
      'use only one copy of the state directory from now on: agents reject changes from an outdated copy',
    ],
  };
}

export async function importState(context: CommandContext, flags: Options<'state import'>): Promise<View> {
  const { file } = flags;
  if (file.startsWith('s3:') && flags.passphraseFile === undefined) {
    const { backup } = await (await import('./backup.js')).fetchStateBackup(context, file, flags);
    await createState(context.stateDir, backup.files, backup.name);
    context.terminal.show(`imported ${backup.name}, the state as of ${backup.at}`);
  } else await unpackExport(context, file, () => passphraseOf(flags));
  const result = await refreshState(context, {});
  const source = result.newer ? ', refreshed from the agents (the export was out of date)' : '';
  const headline = `State imported to ${context.stateDir}; configuration generation ${result.generation}${source}.`;
  return viewOf('StateImport', context, headline, { ...result, notes: [] });
}

/** A state backup that was downloaded by other means is opened with the passphrase in the recovery file. */
async function passphraseOf(flags: Options<'state import'>): Promise<string> {
  if (flags.recoveryFile === undefined || flags.passphraseFile !== undefined)
    return readPassphrase(flags.passphraseFile, { confirm: false });
  const { readRecoveryFile } = await import('../../../operations/backup/bucket/recovery-file.js');
  return (await readRecoveryFile(flags.recoveryFile)).passphrase;
}

export async function refresh(context: CommandContext, request: Options<'state refresh'>): Promise<View> {
  const result = await refreshState(context, request);
  const headline = result.newer
    ? `The state directory ${request.dryRun ? 'would be' : 'was'} refreshed from the agents:`
    : `No agent reported a configuration newer than generation ${result.generation}.`;
  return viewOf('StateRefresh', context, headline, result);
}

function viewOf(kind: string, { stateDir }: CommandContext, headline: string, result: Refreshed): View {
  const { generation, newer, changes, answered, silent, notes } = result;
  const unreachable = silent.map(({ failure }) => failure.parts.what);
  const incomplete = silent.some(({ failure }) => failure instanceof OutdatedCa)
    ? refusals.stateCaOutdated()
    : answered === 0
      ? {
          cause:
            'none of the agents recorded in this state directory responded; if nodes were enrolled or the agent CA was rotated after the export, import a newer export',
          next: `${coordinator()} state refresh   # once the agents are reachable; if all their addresses have changed, add -f with the current topology`,
        }
      : {
          cause: 'an unreachable agent may have a newer cluster configuration',
          next: `${coordinator()} state refresh   # once all agents are reachable`,
        };
  return {
    document: { kind, state: stateDir, generation, newer, changes, unreachable },
    table: [headline, ...changes.map((change) => `  ${change}`)].join('\n'),
    exit: silent.length === 0 ? 'ok' : 'unreachable',
    notes: [
      ...unreachable.map((what) => `warning: ${what}`),
      ...(newer ? [notRefreshed] : []),
      ...notes,
      ...(silent.length === 0
        ? [nextStep(`${coordinator()} status`)]
        : [incomplete.cause, nextStep(incomplete.next)]),
      ...(silent.length > 0 && answered === 0
        ? [
            `or: ${coordinator()} rebuild   # only if every host is permanently lost; see docs/guides/lost-cluster.md`,
          ]
        : []),
    ],
  };
}

const notRefreshed =
  'warning: CA keys, client certificates and the topology keys pki, dns, ips and etcd.install are not refreshed; if they have changed, import a newer export';

import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { OutdatedCaFailure } from '../../../cluster/link/missed-rotation.js';
import { absentKeyWarnings } from '../../../cluster/state-check/check-state.js';
import { refreshState, type StateRefreshResult } from '../../../operations/backup/state/refresh-state.js';
import {
  createStateFromFiles,
  unpackStateExport,
  writeStateExport,
} from '../../../operations/backup/state/transfer-state.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { stateFilePaths } from '../../../store/state/state-files.js';
import type { CliOptions } from '../../definitions/index.js';
import { withStateDamage } from '../damaged-state.js';
import { readPassphrase } from '../passphrase.js';
import { newerCopyNotes } from './copy-notes.js';

const agentCopyHint = "an agent's copy has no passphrase; it needs --recovery-file FILE";

export async function exportStateHandler(
  context: CommandContext,
  { file, passphraseFile }: CliOptions<'state export'>,
): Promise<CommandView> {
  const cluster = await writeStateExport(context, file, () =>
    readPassphrase(passphraseFile, { confirm: true }),
  );
  return {
    document: { kind: 'StateExport', cluster, file },
    table: `State directory of ${cluster} exported to ${file}. Store the passphrase separately.`,
    notes: [
      ...absentKeyWarnings(await stateFilePaths(await StateDir.open(context.stateDir))),
      nextStep(`on the other host: coordinator state import ${shellQuote(file)}`),
      'use only one copy of the state directory from now on: agents reject changes from an outdated copy',
    ],
  };
}

export async function importStateHandler(
  context: CommandContext,
  flags: CliOptions<'state import'>,
): Promise<CommandView> {
  const { file } = flags;
  if (file.startsWith('s3:') && flags.passphraseFile === undefined) {
    const { backup } = await (await import('./backup-verify.js')).fetchStateBackup(context, file, flags);
    await createStateFromFiles(context.stateDir, backup.files, backup.name);
    context.terminal.show(`imported ${backup.name}, the state as of ${backup.at}`);
  } else
    await unpackStateExport(context, file, () => passphraseOf(context, flags)).catch((error: unknown) => {
      throw withKeyAdvice(error, flags);
    });
  const result = await refreshState(context, {});
  const source = result.newer ? ', refreshed from the agents (the export was out of date)' : '';
  const headline = `State imported to ${context.stateDir}; configuration generation ${result.generation}${source}.`;
  // A damaged export is still imported, because it may hold the only copy of the other files.
  return withStateDamage(
    context.stateDir,
    viewOf('StateImport', context, headline, { ...result, notes: [] }, flags.recoveryFile),
  );
}

/** An agent's copy, or a state backup that was downloaded by other means, is opened with the passphrase in the recovery file. */
async function passphraseOf(
  { terminal }: CommandContext,
  flags: CliOptions<'state import'>,
): Promise<string> {
  if (flags.recoveryFile === undefined && flags.passphraseFile === undefined) terminal.show(agentCopyHint);
  if (!usesRecoveryFile(flags)) return readPassphrase(flags.passphraseFile, { confirm: false });
  const { readRecoveryFile } = await import('../../../operations/backup/bucket/recovery-file.js');
  return (await readRecoveryFile(flags.recoveryFile!)).passphrase;
}

function usesRecoveryFile({ recoveryFile, passphraseFile }: CliOptions<'state import'>): boolean {
  return recoveryFile !== undefined && passphraseFile === undefined;
}

/** Adapts the error of a failed decryption. */
function withKeyAdvice(error: unknown, flags: CliOptions<'state import'>): unknown {
  if (!(error instanceof Failure) || error.parts.exit !== 'identity') return error;
  const advice = usesRecoveryFile(flags)
    ? {
        cause: 'it belongs to another recovery file, or was altered',
        next: "retry with the newest recovery file; a node that missed a key rotation has an older copy, so also try another node's",
      }
    : { next: `${error.parts.next}\n${agentCopyHint}` };
  return new Failure({ ...error.parts, ...advice }, { cause: error });
}

export async function refreshStateHandler(
  context: CommandContext,
  request: CliOptions<'state refresh'>,
): Promise<CommandView> {
  const result = await refreshState(context, request);
  const headline = result.newer
    ? `The state directory ${request.dryRun ? 'would be' : 'was'} refreshed from the agents:`
    : `No agent reported a configuration newer than generation ${result.generation}.`;
  return viewOf('StateRefresh', context, headline, result);
}

function viewOf(
  kind: string,
  { stateDir }: CommandContext,
  headline: string,
  result: StateRefreshResult,
  recoveryFile?: string,
): CommandView {
  const { generation, newer, changes, silent, notes } = result;
  const unreachable = silent.map(({ failure }) => failure.parts.what);
  const newerCopies = result.newerCopies.map(({ nodeAddress }) => nodeAddress.name);
  return {
    document: { kind, state: stateDir, generation, newer, changes, unreachable, newerCopies },
    table: [headline, ...changes.map((change) => `  ${change}`)].join('\n'),
    exit: silent.length > 0 ? 'unreachable' : newerCopies.length > 0 ? 'degraded' : 'ok',
    notes: [
      ...unreachable.map((what) => `warning: ${what}`),
      ...(newer ? [notRefreshed] : []),
      ...notes,
      ...(newerCopies.length > 0
        ? newerCopyNotes(result.newerCopies, stateDir, recoveryFile)
        : nextSteps(result)),
    ],
  };
}

function nextSteps({ silent, responded }: StateRefreshResult): OutputNote[] {
  if (silent.length === 0) return [nextStep(`${coordinator()} status`)];
  const rebuild = `or: ${coordinator()} rebuild   # only if every host is permanently lost; see docs/guides/lost-cluster.md`;
  if (silent.some(({ failure }) => failure instanceof OutdatedCaFailure)) {
    const { cause, next } = refusalAdvice.stateCaOutdated();
    return [cause, nextStep(next), ...(responded === 0 ? [rebuild] : [])];
  }
  if (responded === 0)
    return [
      'none of the agents recorded in this state directory responded; if nodes were enrolled or the agent CA was rotated after the export, import a newer export',
      nextStep(
        `${coordinator()} state refresh   # once the agents are reachable; if all their addresses have changed, add -f with the current topology`,
      ),
      rebuild,
    ];
  const refresh = `${coordinator()} state refresh`;
  if (responded <= silent.length)
    return [
      'an unreachable agent may have a newer cluster configuration',
      nextStep(`${coordinator()} status   # if hosts are lost, shows how to recover the quorum`),
      `if they return: ${refresh}`,
    ];
  const nodes = silent.map(({ nodeAddress }) => nodeAddress.name);
  const replace = [
    `${coordinator()} topology > cluster.yaml   # edit the address if it has changed`,
    `${coordinator()} apply -f cluster.yaml --converge --package etcd-agent_*.deb`,
  ];
  return [
    `if ${nodes.join(', ')} is lost, replace it with a new host; if it returns instead, run: ${refresh}`,
    nextStep(replace.join('\n')),
  ];
}

const notRefreshed =
  'warning: CA keys, client certificates and the topology keys pki, dns, ips and etcd.install are not refreshed; if they have changed, import a newer export';

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ignoreErrors } from '@etcd-agent/platform';
import {
  applyCommand,
  printTopologyCommand,
  suggestedTopologyFile,
  withPackageOption,
} from '../../../base/advice/apply-commands.js';
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { newerCopyAdvice } from '../../../base/advice/state-copies.js';
import {
  coordinator,
  rerunCommandWithFlag,
  rerunCommandWithoutDryRun,
  selectedCluster,
} from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { AgentTooOldFailure, upgradeOldAgentsCommand } from '../../../cluster/link/dial-error.js';
import { OutdatedCaFailure } from '../../../cluster/link/missed-rotation.js';
import { absentKeyWarnings } from '../../../cluster/state-check/check-state.js';
import { decryptCopy } from '../../../cluster/state-copies/read-copy.js';
import {
  newerCopyFile,
  refreshState,
  type StateRefreshResult,
} from '../../../operations/backup/state/refresh-state.js';
import {
  type ImportSource,
  importStateFiles,
  readStateExport,
  writeStateExport,
} from '../../../operations/backup/state/transfer-state.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { backupKeyFile } from '../../../store/state/state-digest.js';
import { StateDir } from '../../../store/state/state-dir.js';
import { stateFilePaths } from '../../../store/state/state-files.js';
import type { CliOptions } from '../../definitions/index.js';
import { withStateDamage } from '../damaged-state.js';
import { readOldFormatPassphrase, readPassphrase } from '../passphrase.js';
import { backUpChangedState } from './after-change.js';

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
      nextStep(
        `on the other host: coordinator${selectedCluster() ? ` --cluster ${cluster}` : ''} state import ${shellQuote(file)}`,
      ),
      'a directory that misses a change needs state refresh; without a recovery file, use only one from now on',
    ],
  };
}

export async function importStateHandler(
  context: CommandContext,
  flags: CliOptions<'state import'>,
): Promise<CommandView> {
  const { stateDir } = context;
  const source = await readSource(context, flags);
  const imported = await importStateFiles(stateDir, source);
  if (source.name.startsWith('s3:'))
    context.terminal.show(`imported ${source.name}, the state as of ${source.at}`);
  // The operator may have chosen an earlier backup on purpose, so the bucket's newest is not read.
  const request = { copies: 'agents', yes: flags.yes, discardLocal: flags.discardLocal } as const;
  const result = await refreshState(context, { ...request, ...(imported && { imported }) });
  if (result.isAhead) await backUpChangedState(context, 'always');
  const refreshed = result.newer ? ', refreshed from the agents (the export was out of date)' : '';
  const headline =
    imported === undefined
      ? `State imported to ${stateDir}; configuration generation ${result.generation}${refreshed}.`
      : `${stateDir} already had this cluster's state, and ${result.newer ? 'was updated:' : 'is unchanged.'}`;
  // A damaged export is still imported, because it may hold the only copy of the other files.
  return withStateDamage(stateDir, viewOf('StateImport', context, headline, { ...result, notes: [] }));
}

async function readSource(context: CommandContext, flags: CliOptions<'state import'>): Promise<ImportSource> {
  const { file } = flags;
  if (file.startsWith('s3:') && flags.passphraseFile === undefined)
    return (await (await import('./backup-verify.js')).fetchStateBackup(context, file, flags)).backup;
  try {
    return await readStateExport(context, file, (text) => passphraseOf(context, flags, text));
  } catch (error) {
    const source = await readOldFormatExport(context, flags).catch(ignoreErrors(Failure));
    if (source === undefined) throw withKeyAdvice(error, flags);
    return source;
  }
}

async function readOldFormatExport(
  context: CommandContext,
  { file, passphraseFile }: CliOptions<'state import'>,
): Promise<ImportSource | undefined> {
  const passphrase = passphraseFile && (await readOldFormatPassphrase(passphraseFile));
  return passphrase ? readStateExport(context, file, async () => passphrase) : undefined;
}

/** An agent's copy, or a state backup that was downloaded by other means, is opened with the passphrase in the recovery file. */
async function passphraseOf(
  { terminal, stateDir }: CommandContext,
  flags: CliOptions<'state import'>,
  text: string,
): Promise<string> {
  if (flags.recoveryFile === undefined && flags.passphraseFile === undefined) {
    const existing = StateDir.unchecked(stateDir);
    if ((await decryptCopy(text, existing)) !== undefined) return (await readBackupKey(existing))!.passphrase;
    terminal.show(agentCopyHint);
  }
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
  if (result.isAhead && !request.dryRun) await backUpChangedState(context, 'always');
  const unchanged =
    result.newerCopies.length > 0 || result.responded === 0
      ? 'The state directory was not refreshed.'
      : result.hasCopy
        ? 'The state directory is up to date.'
        : `No agent reported a configuration newer than generation ${result.generation}.`;
  const headline = result.newer
    ? `The state directory ${request.dryRun ? 'would be' : 'was'} refreshed from the agents:`
    : unchanged;
  return viewOf('StateRefresh', context, headline, result, request.dryRun);
}

function viewOf(
  kind: string,
  { stateDir }: CommandContext,
  headline: string,
  result: StateRefreshResult,
  dryRun = false,
): CommandView {
  const { generation, newer, changes, silent, notes, conflict, previousFiles } = result;
  const unreachable = silent.map(({ failure }) => failure.parts.what);
  const newerCopies = result.newerCopies.map(({ holder }) => holder);
  return {
    document: {
      ...{ kind, state: stateDir, generation, newer, changes, unreachable, newerCopies },
      conflict,
      previousFiles: previousFiles ?? null,
    },
    table: [headline, ...changes.map((change) => `  ${change}`), ...conflict].join('\n'),
    exit: silent.length > 0 ? 'unreachable' : newerCopies.length > 0 ? 'degraded' : 'ok',
    notes: [
      ...unreachable.map((what) => warning('unknown', what)),
      ...(newer && !result.hasCopy ? [notRefreshed] : []),
      ...notes,
      ...(previousFiles === undefined ? [] : [`the previous files are in ${previousFiles}`]),
      ...(result.hasNewTopology && !dryRun
        ? [`an older topology file would undo these changes; renew it: ${printTopologyCommand()}`]
        : []),
      ...(newerCopies.length > 0
        ? choiceNotes(stateDir, result, dryRun)
        : nextSteps(stateDir, result, dryRun)),
    ],
  };
}

function choiceNotes(
  stateDir: string,
  { newerCopies, conflict, mayKeepLocal, needsRecoveryFile }: StateRefreshResult,
  dryRun: boolean,
): OutputNote[] {
  const keepLocal = `${coordinator()} backup state --discard-newer`;
  const readable = newerCopies.filter(({ relation }) => relation !== 'unknown');
  if (conflict.length > 0 || readable.length > 0)
    return [
      warning('existing', newerCopyAdvice(readable).what),
      'these changes cannot be merged; either choice keeps the certificates and revocations of both sides',
      nextStep(`${rerunCommandWithFlag('--discard-local')}   # takes the copy's configuration`),
      mayKeepLocal
        ? `or, to keep this directory's configuration: ${keepLocal}`
        : "this directory's configuration cannot be kept, because the cluster uses the copy's CAs",
    ];
  const { what, cause, next } = newerCopyAdvice(newerCopies);
  const importCopy = `${coordinator()} state import ${shellQuote(join(stateDir, newerCopyFile))}`;
  if (!needsRecoveryFile)
    return [
      warning(
        'existing',
        "this directory rotated the backup key while it lacked another directory's changes",
      ),
      nextStep(`${importCopy}   # if a colleague made them`),
      `otherwise, to give them up: ${keepLocal}`,
    ];
  return [
    warning('existing', `${what}; ${cause}`),
    nextStep(dryRun ? next : `${importCopy} --recovery-file FILE   # with the newer recovery file`),
    `if no colleague has a recovery file that opens it: ${keepLocal}`,
  ];
}

function nextSteps(
  stateDir: string,
  { silent, responded, newer }: StateRefreshResult,
  dryRun: boolean,
): OutputNote[] {
  if (silent.length === 0)
    return [nextStep(dryRun && newer ? rerunCommandWithoutDryRun() : `${coordinator()} status`)];
  const tooOld = silent.filter(({ failure }) => failure instanceof AgentTooOldFailure);
  if (tooOld.length > 0)
    return [
      nextStep(upgradeOldAgentsCommand(tooOld.map(({ nodeAddress }) => nodeAddress.name))),
      `then: ${coordinator()} state refresh`,
    ];
  const rebuild = `or: ${coordinator()} rebuild   # only if every host is permanently lost; see docs/guides/lost-cluster.md`;
  if (silent.some(({ failure }) => failure instanceof OutdatedCaFailure)) {
    const { cause, next } = refusalAdvice.stateCaOutdated();
    if (existsSync(join(stateDir, backupKeyFile)))
      return [
        cause,
        nextStep(
          `${coordinator()} state import /var/lib/etcd-agent/coordinator.state   # on a node; on another host, first fetch that file`,
        ),
      ];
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
    `${printTopologyCommand()}   # edit the address if it has changed`,
    withPackageOption(applyCommand(suggestedTopologyFile())),
  ];
  return [
    `if ${nodes.join(', ')} is lost, replace it with a new host; if it returns instead, run: ${refresh}`,
    nextStep(replace.join('\n')),
  ];
}

const notRefreshed = warning(
  'unknown',
  'CA keys, client certificates and the topology keys pki, dns, ips and etcd.install need a copy of the state, and no agent supplied one; if they have changed, import a newer export',
);

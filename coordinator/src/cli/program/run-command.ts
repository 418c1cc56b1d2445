/** Runs a parsed command. Everything that `--help` does not need is imported lazily. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { exitNow } from '@etcd-agent/platform/exit';
import type { Command } from 'commander';
import { setAppliedFile } from '../../base/advice/apply-commands.js';
import { rerunToResumeAdvice } from '../../base/advice/retry.js';
import { setClusterFlag } from '../../base/advice/suggested-commands.js';
import { warning } from '../../base/advice/warning.js';
import { Cancellation } from '../../base/cancellation.js';
import { endCommand, interruptCommand } from '../../base/command-end.js';
import type { CommandContext } from '../../base/context.js';
import { exitCodes, Failure } from '../../base/failure.js';
import { setNoticeListener, showNotice } from '../../base/notices.js';
import { removeTemporaryDirectories } from '../../base/temporary-directories.js';
import type { CommandView } from '../../base/view.js';
import type { ClusterChoice } from '../../store/state/select-cluster.js';
import { type CommandDefinition, readOptions } from '../definitions/define.js';
import { type CliOptions, type CommandName, definitions } from '../definitions/index.js';
import { outputFormatOption } from '../definitions/shared-options.js';
import { commandHandlers } from './handlers.js';

const runnable: { readonly [Name in CommandName]: CommandDefinition<CliOptions<Name>> } = definitions;

/** A host that does not respond in this time treats the command's working copies as leftovers. */
const cleanupMsMax = 10_000;

type Context = CommandContext & { readonly usedStateDir: boolean };

export function isCommandName(name: string): name is CommandName {
  return name in commandHandlers;
}

/** Runs the handler, prints its result or failure, and backs up the state if it has changed. */
export async function runCommand<Name extends CommandName>(name: Name, parsed: Command): Promise<void> {
  const definition = runnable[name];
  const options = readOptions<CliOptions<Name>>(definition, parsed);
  const cancellation = new Cancellation();
  if (!definition.handlesSignals?.(options))
    exitOnSignals(cancellation, isDryRun(options) ? () => 'interrupted' : definition.interruptMessage);
  let context: Context | undefined;
  let lastNotes: CommandView['lastNotes'];
  try {
    const handler = await commandHandlers[name](options);
    const { state, cluster } = parsed.optsWithGlobals<ClusterChoice>();
    const file = parsed.options.some(({ flags }) => flags.startsWith('-f, --file'))
      ? parsed.getOptionValue('file')
      : undefined;
    context = await createContext(
      { state, cluster, file, createsState: definition.createsState },
      cancellation,
    );
    if (isDryRun(options) && !definition.isRecovery && !parsed.getOptionValue('exitCode'))
      Object.assign(context, { onlyWarnsIfStale: true });
    if (definition.resumesOutage) {
      const { findEarlierOutage } = await import(
        '../../operations/recovery/from-snapshot/pipeline/stopped-operation.js'
      );
      // The handler reports a missing or damaged state directory.
      cancellation.outage = await findEarlierOutage(context.stateDir).catch(() => undefined);
    }
    const run = (given: CommandContext) => handler(given, options);
    let view = await (definition.isRecovery ? runRecovery(context, options, run) : run(context));
    if (definition.renewsCertificates?.(options))
      view = await (await import('../commands/security/certs.js')).withCertificateRenewal(context, view);
    if (view.exit === 'failed') reportOutage(cancellation);
    (await import('../output/render.js')).printView(view, outputFormatOption.read(parsed));
    process.exitCode = exitCodes[view.exit ?? 'ok'];
    lastNotes = view.lastNotes;
  } catch (error) {
    const { formatFailure } = await import('../output/format-failure.js');
    const { writeStderr } = await import('../output/streams.js');
    const errors = context?.usedStateDir
      ? await (await import('../commands/damaged-state.js')).explainWithStateDamage(context.stateDir, error)
      : [error];
    // A refusal names its own way out.
    if (!(error instanceof Failure && ['refused', 'usage'].includes(error.parts.exit)))
      reportOutage(cancellation);
    for (const each of errors) writeStderr(formatFailure(each).text);
    process.exitCode = formatFailure(error).exitCode;
  }
  await endCommand(cleanupMsMax);
  // Load the backup code only if the state directory has a backup key.
  if (
    context?.usedStateDir &&
    !definition.skipsStateBackup &&
    existsSync(join(context.stateDir, 'backup-key.json'))
  )
    await (await import('../commands/backup/after-change.js')).synchronizeState(
      context,
      definition.agentCopies,
    );
  for (const note of lastNotes ?? []) context?.terminal.show(String(note));
}

async function runRecovery<T>(
  context: CommandContext,
  options: object,
  run: (context: CommandContext) => Promise<T>,
): Promise<T> {
  const { runDespiteOtherDirectories } = await import('../../operations/backup/state/catch-up.js');
  return runDespiteOtherDirectories(context, { copies: 'unattended', dryRun: isDryRun(options) }, run);
}

function isDryRun(options: object): boolean {
  return 'dryRun' in options && options.dryRun === true;
}

function reportOutage({ outage }: Cancellation): void {
  if (outage !== undefined && !outage.isReported) process.stderr.write(`${outage.describe()}\n`);
}

/**
 * Exiting on a signal is safe because every command can be rerun. A step may still defer it.
 * The listener for SIGHUP does not defeat `nohup`, because Node.js has already reset that signal to its default action.
 */
function exitOnSignals(
  cancellation: Cancellation,
  message = () => `interrupted; ${rerunToResumeAdvice}`,
): void {
  // A spinner replaces this method, and holds the output back until its phase finishes.
  const writeNow = process.stderr.write.bind(process.stderr);
  let isExiting = false;
  let isSignaled = false;
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(name, () => {
      // Both the shell and the kernel report a closed terminal, which must not count as a second Ctrl-C.
      if (name === 'SIGHUP' && isSignaled) return;
      isSignaled = true;
      if (isExiting) return exitNow(exitCodes.interrupted);
      const response = cancellation.request();
      if (response.kind === 'deferred')
        showNotice(
          `${response.step}; the command will stop after this step. Press Ctrl-C again to stop immediately.`,
        );
      if (response.kind !== 'now') return;
      const { outage } = cancellation;
      writeNow(`\n${outage === undefined ? message() : `interrupted; ${outage.describe()}`}\n`);
      isExiting = true;
      interruptCommand(() => exitNow(exitCodes.interrupted));
    });
  }
}

async function createContext(choice: ClusterChoice, cancellation: Cancellation): Promise<Context> {
  const [
    { clusterNameIn, describesOtherCluster, selectCluster },
    { returnStateToOwners },
    { readAppliedFile },
    { createProgressReporter, printNotice },
    { processTerminal },
  ] = await Promise.all([
    import('../../store/state/select-cluster.js'),
    import('../../store/state/state-owner.js'),
    import('../../store/state/applied-file.js'),
    import('../output/progress.js'),
    import('../output/terminal.js'),
  ]);
  setNoticeListener(printNotice);
  process.once('exit', () => {
    removeTemporaryDirectories();
    for (const path of returnStateToOwners())
      process.stderr.write(`${warning('harmless', `cannot give the new files in ${path} to its owner`)}\n`);
  });
  let stateDir: string | undefined;
  return {
    // Resolved on first use, so that a command without a state directory also works for a user without a home directory.
    get stateDir() {
      if (stateDir === undefined) {
        const { name, ...selected } = selectCluster(choice);
        stateDir = selected.stateDir;
        setClusterFlag(name);
        const file = readAppliedFile(stateDir);
        setAppliedFile(
          file && describesOtherCluster(file, clusterNameIn(join(stateDir, 'cluster.yaml')))
            ? undefined
            : file,
        );
      }
      return stateDir;
    },
    get usedStateDir() {
      return stateDir !== undefined;
    },
    isStateDirExplicit: Boolean(
      (choice.state ?? process.env.COORDINATOR_STATE) || (choice.cluster ?? process.env.COORDINATOR_CLUSTER),
    ),
    progress: createProgressReporter(),
    terminal: processTerminal(),
    cancellation,
  };
}

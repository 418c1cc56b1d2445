/**
 * The CLI framework: global options, command registration, output and top-level error handling. The commands are
 * defined in the other files in this directory. Command implementations are imported lazily to keep help and shell
 * completion fast.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Command, Help, InvalidArgumentError, Option } from 'commander';
import { setCommandArgs, setStateFlag } from '../../base/advice/coordinator.js';
import { runAgainToResume } from '../../base/advice/retry.js';
import { Cancellation } from '../../base/cancellation.js';
import type { CommandContext } from '../../base/context.js';
import { durationText, parseDuration } from '../../base/durations.js';
import { exitCodes } from '../../base/failure.js';
import { type OutputFormat, outputFormats, type View } from '../../base/view.js';
import { version } from '../../version.js';

export const program = new Command('coordinator')
  .description('Bootstraps and manages etcd clusters through the etcd-agent on each host. Holds the CA keys.')
  .version(version, '-V, --version')
  .option(
    '--state <dir>',
    'state directory (env: COORDINATOR_STATE; default for root: /var/lib/etcd-coordinator)',
  )
  .addOption(new Option('-o, --output <format>', 'output format').choices(outputFormats).default('table'))
  .addHelpText(
    'after',
    `
Exit codes: 0 ok, 1 failed, 2 usage, 3 degraded but has quorum, 4 no quorum, 5 unreachable,
            6 refused by a safety check, 7 certificate or identity error,
            8 changes are pending, 130 interrupted.
First steps: coordinator template > cluster.yaml; edit the file;
             coordinator apply -f cluster.yaml --converge --package FILE
Try a local cluster: coordinator playground up`,
  )
  .configureHelp({ optionDescription: (option) => new Help().optionDescription(withTypedDefault(option)) })
  .showHelpAfterError('(run coordinator --help for usage)')
  .exitOverride()
  // Record `--state` and the arguments before any command runs, because error messages use them to suggest commands.
  .hook('preAction', () => {
    setStateFlag(program.opts<{ state?: string }>().state);
    setCommandArgs(process.argv.slice(2));
  });

/**
 * Returns the exit code for the error that Commander throws after printing help, the version or a usage message.
 * Rethrows any other error.
 */
export function exitCodeOf(error: unknown): number {
  const { code, exitCode } = error as { code?: string; exitCode?: number };
  if (code?.startsWith('commander.') !== true) throw error;
  return exitCode === 0 ? exitCodes.ok : exitCodes.usage;
}

/** Makes the help output show an option's default value as the user would type it. */
function withTypedDefault(option: Option): Option {
  const { defaultValue, parseArg } = option;
  if (parseArg === duration) option.defaultValueDescription = durationText(defaultValue as number);
  else if (Array.isArray(defaultValue)) option.defaultValueDescription = 'none';
  return option;
}

export function command(parent: Command, nameAndArgs: string, description: string): Command {
  return parent.command(nameAndArgs).description(description).showHelpAfterError('(add --help for usage)');
}

export function commandGroup(name: string, description: string): Command {
  return program.command(name).description(description).showHelpAfterError('(add --help for usage)');
}

const cancellation = new Cancellation();
let lastContext: CommandContext | undefined;

export async function context(): Promise<CommandContext> {
  const [{ stateDirPath }, { chooseProgress }, { processTerminal }] = await Promise.all([
    import('../../store/state/state-dir.js'),
    import('../output/progress.js'),
    import('../output/terminal.js'),
  ]);
  lastContext = {
    stateDir: stateDirPath(program.opts<{ state?: string }>().state),
    progress: chooseProgress(),
    terminal: processTerminal(),
    cancellation,
  };
  return lastContext;
}

/**
 * Runs a command, prints its result and backs up the state if it has changed. On Ctrl-C, the process exits immediately with code 130 unless the command
 * handles the signal. Exiting is safe because every command can be rerun.
 */
export async function runCommand(
  run: () => Promise<View>,
  interrupts: 'exit' | 'own' = 'exit',
  { backsUp = true } = {},
): Promise<void> {
  if (interrupts === 'exit') {
    for (const name of ['SIGINT', 'SIGTERM'] as const) {
      process.on(name, () => {
        const answer = cancellation.request();
        if (answer.kind === 'deferred')
          process.stderr.write(
            `\n${answer.step}; the command will stop after this step. Press Ctrl-C again to stop immediately.\n`,
          );
        if (answer.kind !== 'now') return;
        process.stderr.write(`\ninterrupted; ${runAgainToResume}\n`);
        process.exit(exitCodes.interrupted);
      });
    }
  }
  try {
    const view = await run();
    await print(view);
    process.exitCode = exitCodes[view.exit ?? 'ok'];
  } catch (error) {
    const { showFailure } = await import('../output/show-failure.js');
    const shown = showFailure(error);
    process.stderr.write(shown.text);
    process.exitCode = shown.exitCode;
  }
  if (backsUp) await backUpIfLocked();
}

/** Loads the backup code only if the command locked a state directory that has a backup key. */
async function backUpIfLocked(): Promise<void> {
  if (lastContext === undefined) return;
  const { hasLocked } = await import('../../store/state/state-dir.js');
  const { stateDir } = lastContext;
  if (hasLocked(stateDir) && existsSync(join(stateDir, 'backup-key.json')))
    await (await import('../commands/after-change.js')).backUpChangedState(lastContext);
}

/** Runs a command that changes the cluster, then renews any certificates that are due. */
export function runAndRenew(
  run: (context: CommandContext) => Promise<View>,
  dryRun: boolean | undefined,
  interrupts?: 'exit' | 'own',
): Promise<void> {
  return runCommand(async () => {
    const given = await context();
    const view = await run(given);
    if (dryRun === true) return view;
    return (await import('../commands/with-renewal.js')).withRenewal(given, view);
  }, interrupts);
}

export async function print(view: View): Promise<void> {
  const { render } = await import('../output/render.js');
  process.stdout.write(render(view, outputFormat()));
  for (const note of view.notes ?? []) process.stderr.write(`${note}\n`);
}

export function outputFormat(): OutputFormat {
  return program.opts<{ output: OutputFormat }>().output;
}

export function wholeNumber(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(text);
}

/**
 * The default soak time: how long to monitor the cluster after restarting or upgrading the first member (the canary).
 */
export const soakMsDefault = 10 * 60_000;

/** Parses a duration such as `90s`, `30m` or `24h` into milliseconds. */
export function duration(text: string): number {
  const ms = parseDuration(text);
  if (ms === undefined || ms === 0)
    throw new InvalidArgumentError('Expected a duration such as 90s, 30m or 24h.');
  return ms;
}

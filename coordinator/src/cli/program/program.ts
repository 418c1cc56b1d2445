/**
 * The command line's frame: global options, how a command is registered, how what it returns is printed, and the one error
 * boundary. Which commands there are is in the files beside this one; they load a command when it is asked for, so that
 * help and completion are quick.
 */
import { Command, Help, InvalidArgumentError, Option } from 'commander';
import { runAgainToResume } from '../../base/advice/again.js';
import { setStateFlag, setTypedWords } from '../../base/advice/coordinator.js';
import { Cancellation } from '../../base/cancellation.js';
import type { CommandContext } from '../../base/context.js';
import { durationText, parseDuration } from '../../base/durations.js';
import { exitCodes } from '../../base/failure.js';
import { type OutputFormat, outputFormats, type View } from '../../base/view.js';
import { version } from '../../version.js';

export const program = new Command('coordinator')
  .description(
    'Bootstraps and watches etcd clusters through the etcd-agent of every host. Holds the CA keys.',
  )
  .version(version, '-V, --version')
  .option('--state <dir>', 'state directory (COORDINATOR_STATE; root: /var/lib/etcd-coordinator)')
  .addOption(
    new Option('-o, --output <format>', 'table, json or yaml').choices(outputFormats).default('table'),
  )
  .addHelpText(
    'after',
    `
Exit codes: 0 ok, 1 failed, 2 usage, 3 degraded but quorate, 4 no quorum, 5 unreachable,
            6 refused by a safety gate, 7 certificate or identity,
            8 changes are pending, 130 interrupted.
First steps: coordinator template > cluster.yaml; coordinator init -f cluster.yaml;
             coordinator install --package FILE; coordinator check; coordinator bootstrap.
A whole cluster on this machine: coordinator playground up`,
  )
  .configureHelp({ optionDescription: (option) => new Help().optionDescription(withTypedDefault(option)) })
  .showHelpAfterError('(coordinator --help shows what there is)')
  .exitOverride()
  // Before anything that a command may refuse.
  .hook('preAction', () => {
    setStateFlag(program.opts<{ state?: string }>().state);
    setTypedWords(process.argv.slice(2));
  });

/** For what commander throws where it has printed help, the version, or why a line cannot be used. Anything else is thrown on. */
export function exitCodeOf(error: unknown): number {
  const { code, exitCode } = error as { code?: string; exitCode?: number };
  if (code?.startsWith('commander.') !== true) throw error;
  return exitCode === 0 ? exitCodes.ok : exitCodes.usage;
}

/** Help shows a default as a person would type it. */
function withTypedDefault(option: Option): Option {
  const { defaultValue, parseArg } = option;
  if (parseArg === duration) option.defaultValueDescription = durationText(defaultValue as number);
  else if (Array.isArray(defaultValue)) option.defaultValueDescription = 'none';
  return option;
}

export function command(parent: Command, nameAndArgs: string, description: string): Command {
  return parent
    .command(nameAndArgs)
    .description(description)
    .showHelpAfterError('(--help shows what there is)');
}

export function commandGroup(name: string, description: string): Command {
  return program.command(name).description(description).showHelpAfterError('(--help shows what there is)');
}

const cancellation = new Cancellation();

export async function context(): Promise<CommandContext> {
  const [{ stateDirPath }, { chooseProgress }, { processTerminal }] = await Promise.all([
    import('../../store/state/state-dir.js'),
    import('../output/progress.js'),
    import('../output/terminal.js'),
  ]);
  return {
    stateDir: stateDirPath(program.opts<{ state?: string }>().state),
    progress: chooseProgress(),
    terminal: processTerminal(),
    cancellation,
  };
}

/**
 * Runs a command and prints what it returns. Ctrl-C ends at once with 130, unless the command sees to it itself: whatever it
 * was doing can be run again.
 */
export async function runCommand(
  run: () => Promise<View>,
  interrupts: 'exit' | 'own' = 'exit',
): Promise<void> {
  if (interrupts === 'exit') {
    for (const name of ['SIGINT', 'SIGTERM'] as const) {
      process.on(name, () => {
        const answer = cancellation.request();
        if (answer.kind === 'deferred')
          process.stderr.write(
            `\n${answer.step}; the command stops after that. Ctrl-C again stops it at once.\n`,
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
}

/** A command that changes a cluster; certificates that are due are renewed after it. */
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
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('It is not a whole number.');
  return Number(text);
}

/** How long a cluster is watched after a canary, if nothing else is said. */
export const soakMsDefault = 10 * 60_000;

/** Milliseconds of `90s`, `30m` or `24h`. */
export function duration(text: string): number {
  const ms = parseDuration(text);
  if (ms === undefined || ms === 0)
    throw new InvalidArgumentError('It is not a duration such as 90s, 30m or 24h.');
  return ms;
}

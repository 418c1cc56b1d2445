/**
 * Builds the Commander program from the command definitions. Used by main.ts and help.ts, and to generate the man page
 * and shell completions.
 */

import { Argument, Command, Help, type HelpContext, Option } from 'commander';
import { setCommandArgs, setCommandsUsingState, setStateFlag } from '../../base/advice/suggested-commands.js';
import { durationText } from '../../base/durations.js';
import { exitCodes } from '../../base/failure.js';
import { outputFormats } from '../../base/view.js';
import { version } from '../../version.js';
import type { CommandDefinition } from '../definitions/define.js';
import { definitions } from '../definitions/index.js';
import { type CliParameter, declaredOptions } from '../definitions/parameters.js';
import { fullHelp, shortHelp } from './overview.js';
import { isCommandName, runCommand } from './run-command.js';

export const program = new Command('coordinator')
  .description('Bootstraps and manages etcd clusters through the etcd-agent on each host. Holds the CA keys.')
  .version(version, '-V, --version')
  .option(
    '--state <dir>',
    'state directory (env: COORDINATOR_STATE; default for root: /var/lib/etcd-coordinator)',
  )
  .option(
    '--cluster <name>',
    'one of the clusters of this host (env: COORDINATOR_CLUSTER; default: the first)',
  )
  .addOption(new Option('-o, --output <format>', 'output format').choices(outputFormats).default('table'))
  .configureHelp({ optionDescription: (option) => new Help().optionDescription(withTypedDefault(option)) })
  .showHelpAfterError('(run coordinator --help for usage)')
  .exitOverride()
  // Record `--state` and the arguments before any command runs, because error messages use them to suggest commands.
  .hook('preAction', () => {
    setStateFlag(program.opts<{ state?: string }>().state);
    setCommandArgs(process.argv.slice(2));
  });

for (const [name, definition] of Object.entries(definitions)) {
  const [first, second] = name.split(' ');
  const parent = second === undefined ? program : program.commands.find((each) => each.name() === first)!;
  const command = parent
    .command(second ?? name)
    .description(definition.summary)
    .showHelpAfterError('(add --help for usage)');
  if (isCommandName(name)) declare(command, definitions[name]).action(() => runCommand(name, command));
}

// Scripts pass --yes to every step, so a command that never prompts ignores it. A parent is left out, because it would
// consume the option of its subcommands.
for (const command of program.commands.flatMap((each) => (each.commands.length > 0 ? each.commands : [each])))
  if (![...command.options, ...command.parent!.options].some(({ long }) => long === '--yes'))
    command.addOption(new Option('-y, --yes').hideHelp());

program.helpInformation = () => {
  // Commander's built-in `help` command takes no options, but leaves them in `args`.
  if (!program.args.includes('--all')) return shortHelp();
  const help = program.createHelp();
  return fullHelp(help.visibleOptions(program).map((each) => [each.flags, help.optionDescription(each)]));
};

// Commander's `help` command reads only one name, so `help data restore` would show the help of `data`.
for (const parent of program.commands) {
  const showOwn = parent.help.bind(parent);
  parent.help = (context?: object) => {
    const [first, , name] = program.args;
    return (
      (first === 'help' && parent.commands.find((each) => each.name() === name)?.help()) ||
      showOwn(context as HelpContext)
    );
  };
}

export const commandsUsingState = Object.entries(definitions).flatMap(([name, definition]) =>
  'group' in definition && !definition.ignoresStateFlag ? [name] : [],
);
setCommandsUsingState(commandsUsingState);

/**
 * Returns the exit code for the error that Commander throws after printing help, the version or a usage message.
 * Rethrows any other error.
 */
export function exitCodeOf(error: unknown): number {
  const { code, exitCode } = error as { code?: string; exitCode?: number };
  if (code?.startsWith('commander.') !== true) throw error;
  return exitCode === 0 ? exitCodes.ok : exitCodes.usage;
}

/** Adds the arguments, options and help texts of a definition to its command. */
function declare(
  command: Command,
  { options, inheritsOptions, details, examples }: CommandDefinition<Record<never, unknown>>,
): Command {
  const parameters = Object.values<CliParameter<unknown>>(options);
  if (inheritsOptions) {
    command.configureHelp({
      ...program.configureHelp(),
      visibleOptions: (own) => [...parameters.flatMap(declaredOptions), ...new Help().visibleOptions(own)],
    });
  } else {
    for (const each of parameters.flatMap(({ declares }) => declares))
      if (each instanceof Argument) command.addArgument(each);
      else command.addOption(each);
  }
  if (details !== undefined) command.addHelpText('after', details);
  const lines = examples.map((example) => `  ${program.name()} ${example}`);
  return command.addHelpText('after', ['', 'Examples:', ...lines].join('\n'));
}

/** Makes the help output show an option's default value as the user would type it. */
function withTypedDefault(option: Option): Option {
  const { defaultValue, flags } = option;
  if (flags.endsWith('<duration>') && typeof defaultValue === 'number')
    option.defaultValueDescription = durationText(defaultValue);
  else if (Array.isArray(defaultValue)) option.defaultValueDescription = 'none';
  return option;
}

/** The form of a command definition. Definitions are loaded for `--help`, so they must not import an implementation. */
import type { Command } from 'commander';
import type { CliParameter } from './parameters.js';

export const manualStagesHelpGroup = 'Manual stages of apply';

type HelpGroup =
  | 'Set up'
  | typeof manualStagesHelpGroup
  | 'Inspect'
  | 'Repair'
  | 'Back up and restore'
  | 'Maintain'
  | 'Experiment';

export interface TopLevelCommand {
  /** The heading in `coordinator help --all` under which the command is listed. */
  readonly group: HelpGroup;
  /** If true, `--state` is not added when an agent's message suggests this command. */
  readonly ignoresStateFlag?: boolean;
}

/** A command that only contains subcommands. */
export interface ParentCommand extends TopLevelCommand {
  readonly summary: string;
}

export interface CommandDefinition<Options> {
  readonly summary: string;
  /** The positional arguments and options, in help order. Each key is the name under which the handler gets the value. */
  readonly options: { readonly [Key in keyof Options]: CliParameter<Options[Key]> };
  /** If true, the parent command parses the options, and this command only lists them in its help. */
  readonly inheritsOptions?: boolean;
  /** Printed in the help after the options. */
  readonly details?: string;
  /** Command lines without the program name. */
  readonly examples: readonly [string, string];
  /** Whether to renew any certificates that are due after the command succeeds. Default: no. */
  renewsCertificates?(options: NoInfer<Options>): boolean;
  /** Whether the handler reacts to SIGINT and SIGTERM itself. By default, they exit the process with code 130. */
  handlesSignals?(options: NoInfer<Options>): boolean;
  /** The message after an interruption. By default, it advises running the command again. */
  interruptMessage?(): string;
  /** Set if the command can create the state directory of a cluster that this host does not know yet. */
  readonly createsState?: true;
  /** Set if the command can resume or undo an operation that stops every member. */
  readonly resumesOutage?: true;
  /** Set if the command restores service or data. It then catches up with other state directories instead of refusing. */
  readonly isRecovery?: true;
  /** Skips the backup of a changed state directory that follows a command, and the warning about a newer copy. */
  readonly skipsStateBackup?: boolean;
  /** When that backup includes the agents' copies. The default is `onChange`, because a dead host delays it. */
  readonly agentCopies?: AgentCopyTrigger;
}

export type AgentCopyTrigger = 'always' | 'onChange';

export function defineCommand<Options>(
  definition: CommandDefinition<Options> & TopLevelCommand,
): CommandDefinition<Options> & TopLevelCommand {
  return definition;
}

export function defineSubcommand<Options>(
  definition: CommandDefinition<Options>,
): CommandDefinition<Options> {
  return definition;
}

export function defineParentCommand(definition: ParentCommand): ParentCommand {
  return definition;
}

/** Checks at compile time that every top-level command has a help group and that every subcommand has a parent. */
export function commandTable<
  Table extends {
    [Name in keyof Table]: Name extends `${infer First} ${string}`
      ? First extends keyof Table
        ? Pick<CommandDefinition<unknown>, 'examples'>
        : never
      : TopLevelCommand;
  },
>(table: Table): Table {
  return table;
}

/** Returns the values of the options after Commander has parsed the command line. */
export function readOptions<Options>(
  { options, inheritsOptions }: CommandDefinition<Options>,
  own: Command,
): Options {
  const parsed = inheritsOptions ? own.parent! : own;
  const values: Partial<Options> = {};
  for (const key in options) values[key] = options[key].read(parsed);
  return values as Options;
}

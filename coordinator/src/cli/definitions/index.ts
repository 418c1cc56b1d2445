/** Every command of the CLI by its full name, in help order. program/handlers.ts maps the same names to their code. */
import { adoptCommands } from './adopt.js';
import { backupCommands } from './backup.js';
import { type CommandDefinition, commandTable } from './define.js';
import { inspectCommands } from './inspect.js';
import { maintenanceCommands } from './maintenance.js';
import { playgroundCommands } from './playground.js';
import { repairCommands } from './repair.js';
import { securityCommands } from './security.js';
import { setupCommands } from './setup.js';

export const definitions = commandTable({
  ...setupCommands,
  ...inspectCommands,
  ...adoptCommands,
  ...repairCommands,
  ...backupCommands,
  ...securityCommands,
  ...maintenanceCommands,
  ...playgroundCommands,
});

type Table = typeof definitions;

/** The commands that have a handler. */
export type CommandName = {
  [Name in keyof Table]: Table[Name] extends { examples: unknown } ? Name : never;
}[keyof Table];

type OptionsByName = {
  [Name in CommandName]: Table[Name] extends CommandDefinition<infer Values> ? Readonly<Values> : never;
};

/** The arguments and options that the handler of a command receives. */
export type CliOptions<Name extends CommandName> = OptionsByName[Name];

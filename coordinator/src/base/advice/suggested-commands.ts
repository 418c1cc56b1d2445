/**
 * Builds the prefix for commands that are suggested to the user, as in `${coordinator()} explain ${node}`. The prefix
 * includes `--state` or `--cluster` if necessary, so a pasted command targets the same cluster. A test fails if a
 * suggested command lacks the prefix.
 */
import { shellQuote } from './shell-quote.js';
import { coordinatorExecutable } from './user-shell.js';

/** The `--state` value exactly as typed, or undefined if the option was not given. */
let stateFlag: string | undefined;

/** The cluster's name, if a command without `--cluster` could mean another one. */
let clusterFlag: string | undefined;

/** Arguments of the running command, excluding the program name. */
let commandArgs: readonly string[] = [];

/** Records the `--state` value to include in suggested commands. Call this once, before printing anything. */
export function setStateFlag(flag: string | undefined): void {
  stateFlag = flag;
}

export function setClusterFlag(name: string | undefined): void {
  clusterFlag = name;
}

/** Returns undefined unless the cluster must be distinguished from others on this host. */
export function selectedCluster(): string | undefined {
  return clusterFlag;
}

/** Records the process arguments so that `rerunCommand` can repeat them. Call this once at startup. */
export function setCommandArgs(words: readonly string[]): void {
  commandArgs = words;
}

/**
 * Makes `rerunCommand` repeat a snapshot argument such as `latest` as the name that it resolved to, so that a suggested
 * command cannot select a different snapshot. If none was typed, the name is appended.
 */
export function pinRerunArgument(typed: string | undefined, resolved: string): void {
  commandArgs = typed === undefined ? [...commandArgs, resolved] : argsWith(typed, resolved);
}

/** Like `rerunCommand`, but with another value for one argument. */
export function rerunCommandWithArgument(typed: string, other: string, ...more: readonly string[]): string {
  return commandOf(argsWith(typed, other), more);
}

/** Like `rerunCommandWithArgument`, for several arguments. */
export function rerunCommandWithArguments(replacements: ReadonlyMap<string, string>): string {
  const words = [...replacements].reduce((all, [typed, other]) => argsWith(typed, other, all), commandArgs);
  return commandOf(words, []);
}

/** Makes `rerunCommand` repeat an option with the value that it resolved to. */
export function pinRerunOption(option: string, value: string): void {
  commandArgs = argsWithOption(option, value);
}

/** Like `rerunCommand`, but sets or replaces one option. */
export function rerunCommandWithOption(option: string, value: string): string {
  return commandOf(argsWithOption(option, value), []);
}

function argsWithOption(option: string, value: string): string[] {
  const at = commandArgs.findLastIndex((word) => word === option || word.startsWith(`${option}=`));
  if (at !== -1) return commandArgs.toSpliced(at, commandArgs[at] === option ? 2 : 1, option, value);
  return commandArgs.toSpliced(
    commandArgs.includes('--') ? commandArgs.indexOf('--') : commandArgs.length,
    0,
    option,
    value,
  );
}

function argsWith(typed: string, resolved: string, words = commandArgs): string[] {
  const isOption = words.some((word) => /^--from(=|$)/.test(word));
  const at = words.findIndex((word, index) => {
    const previous = words[index - 1] ?? '';
    if (isOption) return word === `--from=${typed}` || (word === typed && previous === '--from');
    return word === typed && !/^--(state|cluster|confirm|on|\w+-file)$/.test(previous);
  });
  return words.map((word, index) => (index === at ? word.slice(0, -typed.length) + resolved : word));
}

/**
 * Options that `rerunCommand` omits when it repeats the user's command line. `--state`, `--cluster` and `--dry-run` are
 * added back at fixed positions, and callers add the others as needed.
 */
const omittedOptions = /^(--(state|cluster|confirm)(=.*)?|--dry-run|--yes|-y)$/s;

/**
 * Returns the current command line with the arguments in `more` appended. The user's options are preserved, because
 * dropping one can be dangerous: rerunning `snapshot prune` without `--keep 20` would delete snapshots that the user
 * meant to keep. See `omittedOptions` for the exceptions.
 */
export function rerunCommand(...more: readonly string[]): string {
  return commandOf(commandArgs, more);
}

/** Like `rerunCommand`, for another cluster of this host. */
export function rerunCommandForCluster(name: string): string {
  return stripStateFlag(rerunCommand()).replace(
    /^coordinator/,
    () => `${coordinatorExecutable} --cluster ${name}`,
  );
}

/** Like `rerunCommand`, but makes the change: after a successful dry run, or between other real changes. */
export function rerunCommandWithoutDryRun(): string {
  return commandOf(commandArgs, [], false);
}

/** Like `rerunCommand`, but also adds `flag` unless the user has already passed it. */
export function rerunCommandWithFlag(flag: string, ...more: readonly string[]): string {
  return commandArgs.includes(flag) ? rerunCommand(...more) : rerunCommand(flag, ...more);
}

function commandOf(words: readonly string[], more: readonly string[], keepsDryRun = true): string {
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  const options = words
    .slice(0, end)
    .filter(
      (word, at, all) => !omittedOptions.test(word) && !/^--(state|cluster|confirm)$/.test(all[at - 1] ?? ''),
    );
  const isDryRun = keepsDryRun && words.slice(0, end).includes('--dry-run');
  const added = isDryRun && !more.includes('--dry-run') ? [...more, '--dry-run'] : more;
  const rest = words.slice(end);
  return coordinatorCommand([...options.map(shellQuote), ...added, ...rest.map(shellQuote)].join(' '));
}

/**
 * Returns the prefix for suggested commands: `coordinator`, with `--state DIR` or `--cluster NAME` if necessary. When
 * running from a source checkout, the path to the executable replaces `coordinator`.
 */
export function coordinator(): string {
  if (stateFlag !== undefined) return `${coordinatorExecutable} --state ${shellQuote(stateFlag)}`;
  return clusterFlag === undefined
    ? coordinatorExecutable
    : `${coordinatorExecutable} --cluster ${clusterFlag}`;
}

/** Puts the prefix before quoted arguments. A topology file selects its cluster itself, unless it is a placeholder. */
export function coordinatorCommand(args: string): string {
  const isSelectedByFile =
    stateFlag === undefined && !process.env.COORDINATOR_STATE && /^apply -f (?![A-Z_]*FILE\b)/.test(args);
  return `${isSelectedByFile ? coordinatorExecutable : coordinator()} ${args}`.trimEnd();
}

/**
 * Adds the user's `--state` option to any coordinator commands in `text` (see `coordinator()`). Intended for stored
 * text and messages from agents. Do not use it on user data, such as etcd keys and values.
 */
export function addStateFlag(text: string): string {
  return spelled === undefined || coordinator() === 'coordinator'
    ? text
    : text.replace(spelled, (_, before: string) => before + coordinator());
}

/** Matches `coordinator` at the start of the text or after a delimiter, when followed by a complete command name. */
let spelled: RegExp | undefined;

/** Records the top-level commands to which `addStateFlag` adds the option. Call this once at startup. */
export function setCommandsUsingState(names: readonly string[]): void {
  spelled = new RegExp(`(^|[\\s\`'"(;:])(?<!sudo )coordinator(?= (?:${names.join('|')})(?![\\w-]))`, 'g');
}

/** Strips `--state` before a command is stored, because another user may reach the state directory by a different path. */
export function stripStateFlag(command: string): string {
  for (const start of [`${coordinator()} `, `${coordinatorExecutable} `])
    if (command.startsWith(start)) return `coordinator ${command.slice(start.length)}`;
  return command;
}

/**
 * Formats a stored command for display. Only the `coordinator` prefix is rewritten, because the arguments may contain
 * user data. It keeps `--cluster` before a topology file, which may have become another cluster's since.
 */
export function formatStoredCommand(command: string): string {
  return command.replace(/^coordinator(?= )/, coordinator);
}

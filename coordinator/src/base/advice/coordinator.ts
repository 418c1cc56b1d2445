/**
 * Builds the prefix for commands that are suggested to the user, as in `${coordinator()} explain ${node}`. The prefix
 * includes the user's `--state` option, so a pasted command targets the same cluster. A test fails if a suggested
 * command lacks the prefix.
 */
import { shellWord } from './shell-word.js';
import { ownCommand } from './user-shell.js';

/** The `--state` value exactly as typed, or undefined if the option was not given. */
let stateFlag: string | undefined;

/** Arguments of the running command, excluding the program name. */
let typedWords: readonly string[] = [];

/** Records the `--state` value to include in suggested commands. Call this once, before printing anything. */
export function setStateFlag(flag: string | undefined): void {
  stateFlag = flag;
}

/** Records the process arguments so that `sameCommand` can repeat them. Call this once at startup. */
export function setCommandArgs(words: readonly string[]): void {
  typedWords = words;
}

/**
 * Makes `sameCommand` repeat a snapshot argument such as `latest` as the name that it resolved to, so that a suggested
 * command cannot select a different snapshot. If none was typed, the name is appended.
 */
export function pinArgument(typed: string | undefined, resolved: string): void {
  typedWords = typed === undefined ? [...typedWords, resolved] : wordsWith(typed, resolved);
}

/** Like `sameCommand`, but with another value for one argument. */
export function sameCommandWith(typed: string, other: string, ...more: readonly string[]): string {
  return commandOf(wordsWith(typed, other), more);
}

/** Makes `sameCommand` repeat an option with the value that it resolved to. */
export function pinOption(option: string, value: string): void {
  typedWords = wordsWithOption(option, value);
}

/** Like `sameCommand`, but sets or replaces one option. */
export function sameCommandWithOption(option: string, value: string): string {
  return commandOf(wordsWithOption(option, value), []);
}

function wordsWithOption(option: string, value: string): string[] {
  const at = typedWords.findLastIndex((word) => word === option || word.startsWith(`${option}=`));
  if (at !== -1) return typedWords.toSpliced(at, typedWords[at] === option ? 2 : 1, option, value);
  return typedWords.toSpliced(
    typedWords.includes('--') ? typedWords.indexOf('--') : typedWords.length,
    0,
    option,
    value,
  );
}

function wordsWith(typed: string, resolved: string): string[] {
  const isOption = typedWords.some((word) => /^--from(=|$)/.test(word));
  const at = typedWords.findIndex((word, index) => {
    const previous = typedWords[index - 1] ?? '';
    if (isOption) return word === `--from=${typed}` || (word === typed && previous === '--from');
    return word === typed && !/^--(state|confirm|on|\w+-file)$/.test(previous);
  });
  return typedWords.map((word, index) => (index === at ? word.slice(0, -typed.length) + resolved : word));
}

/**
 * Options that `sameCommand` omits when it repeats the user's command line. `--state` and `--dry-run` are added back
 * at fixed positions, and callers add the others as needed.
 */
const omittedOptions = /^(--state=.*|--confirm=.*|--dry-run|--yes|-y)$/s;

/**
 * Returns the current command line with the arguments in `more` appended. The user's options are preserved, because
 * dropping one can be dangerous: rerunning `snapshot prune` without `--keep 20` would delete snapshots that the user
 * meant to keep. See `omittedOptions` for the exceptions.
 */
export function sameCommand(...more: readonly string[]): string {
  return commandOf(typedWords, more);
}

/** Like `sameCommand`, but makes the change: after a successful dry run, or between other real changes. */
export function withoutDryRun(): string {
  return commandOf(typedWords, [], false);
}

/** Like `sameCommand`, but also adds `flag` unless the user has already passed it. */
export function sameCommandEnsuring(flag: string, ...more: readonly string[]): string {
  return typedWords.includes(flag) ? sameCommand(...more) : sameCommand(flag, ...more);
}

function commandOf(words: readonly string[], more: readonly string[], keepsDryRun = true): string {
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  const options = words
    .slice(0, end)
    .filter((word, at, all) => !['--state', '--confirm'].some((name) => [word, all[at - 1]].includes(name)))
    .filter((word) => !omittedOptions.test(word));
  const isDryRun = keepsDryRun && words.slice(0, end).includes('--dry-run');
  const added = isDryRun && !more.includes('--dry-run') ? [...more, '--dry-run'] : more;
  const rest = words.slice(end);
  return [coordinator(), ...options.map(shellWord), ...added, ...rest.map(shellWord)].join(' ');
}

/**
 * Returns the prefix for suggested commands: `coordinator` or `coordinator --state DIR`. When running from a source
 * checkout, the path to the executable replaces `coordinator`.
 */
export function coordinator(): string {
  return stateFlag === undefined ? ownCommand : `${ownCommand} --state ${shellWord(stateFlag)}`;
}

/**
 * Adds the user's `--state` option to any coordinator commands in `text` (see `coordinator()`). Intended for stored
 * text and messages from agents. Do not use it on user data, such as etcd keys and values.
 */
export function withState(text: string): string {
  return spelled === undefined || coordinator() === 'coordinator'
    ? text
    : text.replace(spelled, (_, before: string) => before + coordinator());
}

/** Matches `coordinator` at the start of the text or after a delimiter, when followed by a complete command name. */
let spelled: RegExp | undefined;

/** Records the top-level commands to which `withState` adds the option. Call this once at startup. */
export function setCommandsUsingState(names: readonly string[]): void {
  spelled = new RegExp(`(^|[\\s\`'"(;:])coordinator(?= (?:${names.join('|')})(?![\\w-]))`, 'g');
}

/** Strips `--state` before a command is stored, because another user may reach the state directory by a different path. */
export function commandToStore(command: string): string {
  const start = `${coordinator()} `;
  return command.startsWith(start) ? `coordinator ${command.slice(start.length)}` : command;
}

/**
 * Formats a stored command for display. Only the `coordinator` prefix is rewritten, because the arguments may contain
 * user data.
 */
export function storedCommand(command: string): string {
  return command.replace(/^coordinator(?= )/, coordinator);
}

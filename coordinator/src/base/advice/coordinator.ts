/**
 * The word that begins every command this program prints. It carries the `--state` that the user gave, so that the command acts on
 * the same cluster when it is pasted: `${coordinator()} explain ${node}`. A test finds commands that are spelled without it.
 */
import { shellWord } from './shell-word.js';
import { ownCommand } from './user-shell.js';

/** As it was typed; undefined: the environment or the default names the state, and does so for what is pasted too. */
let stateFlag: string | undefined;

/** What runs now, without the program's own name. */
let typedWords: readonly string[] = [];

/** Said once, before anything is printed. */
export function setStateFlag(flag: string | undefined): void {
  stateFlag = flag;
}

/** Said once too: the arguments of this process. */
export function setTypedWords(words: readonly string[]): void {
  typedWords = words;
}

/** What is replaced by `coordinator()`, or by what is printed with the command. */
const omittedOptions = /^(--state=.*|--confirm=.*|--dry-run|--yes|-y)$/s;

/**
 * The command that runs now, to be typed again with `more`: all other options are in it, since a pasted `snapshot prune --yes` that has
 * lost its `--keep 20` removes what was to stay.
 */
export function sameCommand(...more: readonly string[]): string {
  const end = typedWords.includes('--') ? typedWords.indexOf('--') : typedWords.length;
  const options = typedWords
    .slice(0, end)
    .filter((word, at, all) => !['--state', '--confirm'].some((name) => [word, all[at - 1]].includes(name)))
    .filter((word) => !omittedOptions.test(word));
  const rest = typedWords.slice(end);
  return [coordinator(), ...options.map(shellWord), ...more, ...rest.map(shellWord)].join(' ');
}

/** `coordinator`, or `coordinator --state DIR`; in a checkout its path. */
export function coordinator(): string {
  return stateFlag === undefined ? ownCommand : `${ownCommand} --state ${shellWord(stateFlag)}`;
}

/**
 * Text that an agent sent, or that was stored: each command in it as `coordinator()` would begin it. Not for users' own text, such as
 * keys and values.
 */
export function withState(text: string): string {
  return coordinator() === 'coordinator'
    ? text
    : text.replace(spelled, (_, before: string) => before + coordinator());
}

/** Commands that act on the state of a cluster. `state import` and `playground` name their own. */
export const commandsOnState = [
  'alarm',
  'apply',
  'audit',
  'auth',
  'bootstrap',
  'certs',
  'check',
  'compact',
  'data',
  'defrag',
  'env',
  'etcd',
  'events',
  'explain',
  'heal',
  'health',
  'init',
  'install',
  'member',
  'node',
  'quota',
  'recover',
  'restart',
  'restore',
  'snapshot',
  'status',
  'support-bundle',
  'token',
  'topology',
  'upgrade',
] as const;

/** A whole command as it is stored: the next one who reads it may know the state by another path. */
export function commandToStore(command: string): string {
  const start = `${coordinator()} `;
  return command.startsWith(start) ? `coordinator ${command.slice(start.length)}` : command;
}

/** The same, to be printed. Its arguments may be users' own text, and stay as they are. */
export function storedCommand(command: string): string {
  return command.replace(/^coordinator(?= )/, coordinator);
}

/** Where a command begins: at the start, or after what introduces one. A word after it that only begins like a command is none. */
const spelled = new RegExp(`(^|[\\s\`'"(;:])coordinator(?= (?:${commandsOnState.join('|')})(?![\\w-]))`, 'g');

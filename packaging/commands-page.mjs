// docs/reference/commands.md, made of the command line itself. A test compares the two; `npx vitest run --project unit packaging -u` writes the page.
import { flattened } from './commands.mjs';

/**
 * @param {import('./commands.mjs').Command} coordinator
 * @param {Readonly<Record<string, readonly string[]>>} examples by the words behind the program's name
 * @param {readonly (readonly [string, string])[]} exitCodes
 */
export function commandsPage(coordinator, examples, exitCodes) {
  const commands = flattened(coordinator).filter(({ runs, path }) => runs && path.length > 1);
  const shared = sharedOptions(commands);
  const names = commands.map(({ path }) => path.slice(1).join(' '));
  return `${[
    '# Command reference',
    'This page lists every `coordinator` command with its options and examples.',
    commandIndex(names),
    'All commands accept these options:',
    optionTable(coordinator.flags),
    'Exit codes:',
    ['| Code | Meaning |', '|---|---|', ...exitCodes.map(([code, text]) => `| ${code} | ${text} |`)].join(
      '\n',
    ),
    '## Shared options',
    optionTable(shared),
    ...commands.flatMap((command, at) => section(command, examples[names[at]], shared)),
  ].join('\n\n')}\n`;
}

/**
 * Links each top-level command to its first section.
 * @param {string[]} names
 * @returns {string}
 */
function commandIndex(names) {
  const anchors = new Map();
  for (const name of names) {
    const [command] = name.split(' ');
    if (!anchors.has(command)) anchors.set(command, name.replaceAll(' ', '-'));
  }
  return [...anchors].map(([command, anchor]) => `[${command}](#${anchor})`).join(',\n');
}

/** @typedef {{ flags: string, long: string, description: string }} Option */

/** @type {Option} */
const dryRun = {
  flags: '--dry-run',
  long: '--dry-run',
  description: 'run the checks and print the plan without changing the cluster',
};

/**
 * The options that several commands have with the same meaning. If a name has several meanings, only the most common is shared.
 * @param {import('./commands.mjs').Command[]} commands
 * @returns {Option[]}
 */
function sharedOptions(commands) {
  const all = commands.flatMap(({ flags }) => flags).filter(({ long }) => long !== '--help');
  const uses = (option) => all.filter((each) => isSameOption(each, option)).length;
  const repeated = all.filter((option) => uses(option) > 1).sort((a, b) => uses(a) - uses(b));
  const byName = new Map(repeated.map((option) => [option.long, option]));
  byName.set(dryRun.long, dryRun);
  return [...byName.keys()].sort().map((name) => byName.get(name));
}

/** @param {Option} a @param {Option} b @returns {boolean} */
function isSameOption(a, b) {
  // Each command's help words its dry run differently.
  return a.flags === b.flags && (a.long === '--dry-run' || a.description === b.description);
}

function section({ path, args, description, flags }, examples, shared) {
  const common = flags.filter((flag) => shared.some((each) => isSameOption(each, flag)));
  const own = flags.filter((flag) => flag.long !== '--help' && !common.includes(flag));
  // An example that adds at most a shared switch to the command's name repeats the rest of the section.
  const name = path.slice(1).join(' ');
  const distinct = examples.filter((example) => example.replace(/ (-o json|--dry-run|--yes)$/, '') !== name);
  const names = common.map(({ long }) => `\`${long}\``);
  return [
    `## ${name}`,
    `${description[0].toUpperCase()}${description.slice(1)}.${args === '' ? '' : ` Arguments: \`${args}\`.`}`,
    ...(distinct.length === 0 ? [] : [distinct.map((example) => `    ${path[0]} ${example}`).join('\n')]),
    ...(own.length === 0 ? [] : [optionTable(own)]),
    ...(common.length === 0 ? [] : [`[Shared options](#shared-options): ${names.join(', ')}.`]),
  ];
}

function optionTable(flags) {
  return [
    '| Option | Description |',
    '|---|---|',
    ...flags.map(
      ({ flags: typed, description }) => `| \`${typed}\` | ${description.replaceAll('|', '\\|')} |`,
    ),
  ].join('\n');
}

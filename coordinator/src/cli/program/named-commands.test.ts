/** Checks that every command and option mentioned in the docs or in program output exists. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { commandLinePattern, commandUsageError } from '../../testing/named-commands.js';
import { adviceInSources, type SourceAdvice } from '../../testing/source-advice.js';
import { commandsUsingState } from './program.js';

const root = resolve(import.meta.dirname, '../../../..');

function inDocument(text: string): string[] {
  const code = [...text.matchAll(/`([^`\n]+)`/g), ...text.matchAll(/^ {4,}(\S.*)$/gm)].map(
    (match) => match[1]!,
  );
  return code.flatMap((piece) => findCommands(piece, /^(?:.*[;&(] *)?$/));
}

/** Finds commands at the start of a string or after a prefix such as `next:`. */
function inSource(text: string): string[] {
  return text
    .replaceAll(/\$\{(coordinator\(\)|coordinatorExecutable)\}/g, 'coordinator')
    .split('\n')
    .flatMap((line) => findCommands(line, /(?:^|[`'"]|next: |then: |[;:(] ?)$/));
}

function findCommands(text: string, before: RegExp): string[] {
  return [...text.matchAll(commandLinePattern)]
    .filter(({ index }) => before.test(text.slice(0, index)))
    .map(([words]) => words);
}

function files(directory: string, suffix: RegExp): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => suffix.test(name) && !/(^|\/)(node_modules|dist|bundle|testing)\//.test(name))
    .map((name) => join(directory, name));
}

const documents = [join(root, 'README.md'), ...files(join(root, 'docs'), /\.md$/)];
const sources = ['coordinator/src', 'agent/src'].flatMap((directory) =>
  files(join(root, directory), /(?<!\.test)\.ts$/),
);

it.each([
  ['document', documents, inDocument, 40],
  ['source', sources, inSource, 100],
] as const)('every command mentioned in a %s file is valid', (_what, paths, commandsIn, atLeast) => {
  const named = paths.flatMap((path) =>
    commandsIn(readFileSync(path, 'utf8')).map((line) => ({ path: relative(root, path), line })),
  );
  expect(named.length).toBeGreaterThan(atLeast);
  const wrong = named.flatMap(({ path, line }) => {
    const why = commandUsageError(line);
    return why === undefined ? [] : [`${path}: ${line} (${why})`];
  });
  expect(wrong).toEqual([]);
});

it('the check detects unknown commands and options', () => {
  expect(commandUsageError('coordinator member destroy n1')).toContain('no command destroy');
  expect(commandUsageError('coordinator member remove n1 --quickly')).toContain('--quickly is no option');
  expect(commandUsageError('coordinator --state DIR member remove NODE --yes')).toBeUndefined();
});

const advice = adviceInSources(
  files(join(root, 'coordinator/src'), /(?<!\.test)\.ts$/).map((path) => ({
    path: relative(root, path),
    text: readFileSync(path, 'utf8'),
  })),
);

/** The commands whose advice adds each option to the running command line. */
const rerunBy: Readonly<Record<string, readonly string[]>> = {
  '--all': ['snapshot list'],
  '--allow-downtime': ['adopt take', 'adopt undo'],
  '--confirm': ['recover', 'restore'],
  '--discard-local': ['state import', 'state refresh'],
  '--dry-run': ['migrate'],
  '--exact': ['restore undo'],
  '--force': ['restore', 'restore undo', 'migrate'],
  '--new-password': ['certs client'],
  '--overwrite': ['data restore'],
  '--package': ['apply'],
  '--prefix': ['certs client'],
  '--remove': ['apply'],
  '--replace': ['migrate'],
  '--restore-users': ['restore', 'restore undo'],
  '--since': ['data log'],
  '--skip-hash-check': ['restore'],
  '--until': ['restore'],
  '--without': ['recover'],
  '--yes': ['recover', 'restore'],
};

function adviceErrors({ path, commands, rerunOptions }: SourceAdvice): string[] {
  const unlisted = rerunOptions.filter((option) => !(option in rerunBy));
  const reruns = rerunOptions.flatMap(
    (option) => rerunBy[option]?.map((name) => `coordinator ${name} ${option}`) ?? [],
  );
  return [
    ...unlisted.map((option) => `${option} is not listed in rerunBy`),
    ...[...commands, ...reruns].flatMap((line) => commandUsageError(line) ?? []),
  ].map((why) => `${path}: ${why}`);
}

it('every command that the coordinator suggests is valid, in each branch of its text', () => {
  expect(advice.flatMap(({ commands }) => commands).length).toBeGreaterThan(300);
  expect(advice.flatMap(adviceErrors)).toEqual([]);
});

it.each([
  ['`free some space, or run #{coordinator()} defragment`', 'no command defragment'],
  ["`#{coordinator()} certs rotate-ca#{isAborted ? ' --abrot' : ''}`", '--abrot is no option'],
  ['`#{coordinator()} status\\n#{coordinator()} member lsit`', 'no command lsit'],
  ["healCommand('puase')", 'no command puase'],
  ["rerunCommand('--allow-downtim')", '--allow-downtim is not listed'],
])('a typing error in the advice %s is detected', (code, why) => {
  const helper = 'function healCommand(verb) { return `#{coordinator()} heal #{verb}`; }';
  const text = `${code};\n${helper}`.replaceAll('#{', '${');
  expect(adviceInSources([{ path: 'x.ts', text }]).flatMap(adviceErrors)).toEqual([
    expect.stringContaining(why),
  ]);
});

it('no cause in an error message ends with a period', () => {
  const causes = advice.flatMap((each) => each.causes);
  expect(causes.length).toBeGreaterThan(100);
  expect(causes.filter((cause) => !/[^.\s]$/.test(cause))).toEqual([]);
});

/** Finds commands that omit the user's `--state` and could target the wrong cluster if pasted. */
function withoutState(text: string): string[] {
  const spelled = new RegExp(`\\bcoordinator (${commandsUsingState.join('|')})\\b`);
  // Lock descriptions and stored commands are not meant to be pasted.
  const isOther =
    /\.(?:lock|whileLocked)\(|StateDir\.create\(|(?:update|tryUpdate)SnapshotIndex\(|^export const \w+Command = |^\s*(\/\/|\/?\*)/;
  return text.split('\n').filter((line) => spelled.test(line) && !isOther.test(line));
}

it('every suggested command in the source code is built with the helper that adds --state', () => {
  const printing = files(join(root, 'coordinator/src'), /(?<!\.test)\.ts$/).filter(
    (path) => !/src\/(cli\/(program|definitions)|base\/advice)\/|topology\/(short-)?template\.ts$/.test(path),
  );
  const wrong = printing.flatMap((path) =>
    withoutState(readFileSync(path, 'utf8')).map((line) => `${relative(root, path)}: ${line.trim()}`),
  );
  expect(wrong).toEqual([]);
  expect(withoutState("  next: 'coordinator status',")).toHaveLength(1);
});

it('the Chinese and English READMEs contain the same commands', () => {
  const commandsOf = (name: string) =>
    [...readFileSync(join(root, name), 'utf8').matchAll(/^```\n([\s\S]*?)^```$/gm)]
      .flatMap(([, block]) => block!.split('\n'))
      .map((line) => line.replace(/\s+#.*$/, ''))
      // Skip diagrams.
      .filter((line) => /^[.a-z]/.test(line));
  expect(commandsOf('README.zh-CN.md')).toEqual(commandsOf('README.md'));
  expect(commandsOf('README.md').length).toBeGreaterThan(10);
});

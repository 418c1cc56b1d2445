/** Checks that every command and option mentioned in the docs or in program output exists. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { commandsUsingState } from '../../base/advice/coordinator.js';
import { commandLinePattern, commandUsageError } from '../../testing/named-commands.js';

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
    .replaceAll(/\$\{(coordinator\(\)|ownCommand)\}/g, 'coordinator')
    .split('\n')
    .flatMap((line) => findCommands(line, /(?:^|[`'"]|next: |then: |[;:(] ?)$/));
}

function findCommands(text: string, before: RegExp): string[] {
  return [...text.matchAll(commandLinePattern)]
    .filter(({ index }) => before.test(text.slice(0, index)))
    .map(([words]) => words);
}

function files(directory: string, ending: RegExp): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => ending.test(name) && !/(^|\/)(node_modules|dist|bundle|testing)\//.test(name))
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
    (path) => !/src\/(cli\/program|base\/advice)\/|topology\/template\.ts$/.test(path),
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

import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { tellFailed } from './test-results.mjs';

it('a failure is told with the command that runs only that test, whatever its name', () => {
  const name = "group (one) it's 1 + 1 = $2? [a|b] \\d";
  const [first, second, command] = tellFailed('a/b.test.ts', name, 'first line\nsecond').split('\n');
  expect(first).toBe(`failed: a/b.test.ts, ${name}: first line`);
  expect(second).toBe('    second');
  const words = command.replace('  again: npm test -- ', '');
  const given = execFileSync('/bin/sh', ['-c', `printf '%s\\n' ${words}`], { encoding: 'utf8' })
    .trim()
    .split('\n');
  expect(given.slice(0, 2)).toEqual(['a/b.test.ts', '-t']);
  expect(new RegExp(given[2]).test(name)).toBe(true);
});

it('a part of a story on hosts is told again with the whole of it', () => {
  expect(tellFailed('test/hosts/a.test.ts', 'some part')).toMatch(
    /again: npm test -- test\/hosts\/a\.test\.ts$/,
  );
});

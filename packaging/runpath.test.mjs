import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { addRunpath } from './runpath.mjs';

test('a program with the runpath loads a library from ../lib, even with an empty environment', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runpath-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const name of ['bin', 'lib']) mkdirSync(join(folder, name));
  const [libc] = /\/\S+\/libc(\.so\.6|-[\d.]+\.so)/.exec(readFileSync('/proc/self/maps', 'utf8'));
  copyFileSync(libc, join(folder, 'lib', 'libc.so.6'));
  const program = join(folder, 'bin', 'cat');
  writeFileSync(program, addRunpath(readFileSync('/bin/cat')), { mode: 0o755 });

  const maps = execFileSync(program, ['/proc/self/maps'], { env: {}, encoding: 'utf8' });
  expect(maps).toContain(join(folder, 'lib', 'libc.so.6'));
});

test('a program without the unused string is rejected', () => {
  expect(() => addRunpath(addRunpath(readFileSync('/bin/cat')))).toThrow('no symbol __gmon_start__');
});

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { refusePackedFile } from '../../../operations/backup/snapshots/packed-file.js';
import { findInputDirectories, whileUnused } from './input-directories.js';
import { publishOutput, resolveOutput } from './output-file.js';

const segment = 'disk2/0000000000000000-0000000000000000.wal';
const databases = ['data/member/snap/0000000000000010.snap.db', 'data/member/snap/db'];
let root: string;
const at = (path: string): string => join(root, path);

beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'salvage-inputs-')));
  for (const path of [
    segment,
    ...databases,
    'data/member/snap/0000000000000002-0000000000000020.snap',
    'wiped/other',
  ]) {
    mkdirSync(dirname(at(path)), { recursive: true });
    writeFileSync(at(path), 'content');
  }
  symlinkSync(at('disk2'), at('data/member/wal'));
  symlinkSync(at('data'), at('alias'));
  return () => rmSync(root, { recursive: true });
});

test.each([
  'data',
  'data/member',
  'data alias data',
  'data/member/snap disk2',
  'data/member/snap/db data',
  'disk2 wiped data',
])('the directories "%s" yield each file once', async (typed) => {
  const found = await findInputDirectories(typed.split(' ').map(at));
  expect(found.flatMap((each) => [...each.databases, ...each.walFiles])).toEqual(
    [...databases, segment].map(at),
  );
  expect(found[0]?.snapIndex).toBe(32);
});

test.each([
  ['wiped', 'no etcd database or WAL'],
  ['missing', 'is not a directory'],
  [segment, 'is not a directory'],
])('%s is no input', async (path, message) => {
  await expect(findInputDirectories([at(path)])).rejects.toThrow(message);
});

test('a locked database is not read until its lock is released', async () => {
  const inputs = await findInputDirectories([at('data')]);
  const holder = spawn('flock', [at('data/member/snap/db'), 'cat']);
  onTestFinished(() => void holder.stdin.destroy());
  holder.stdin.write('locked');
  await once(holder.stdout, 'data');
  let reads = 0;
  const read = () => whileUnused(inputs, async () => ++reads);
  await expect(read()).rejects.toThrow('is using');
  holder.stdin.end();
  await once(holder, 'exit');
  expect(await read()).toBe(1);
});

test('a file that changes during the salvage is in use, even without a visible lock', async () => {
  const inputs = await findInputDirectories([at('data')]);
  await expect(whileUnused(inputs, async () => appendFileSync(at(segment), 'more'))).rejects.toThrow(
    'is using',
  );
});

test.each([
  ['data/out.db', 'inside the input'],
  ['alias/member/out.db', 'inside the input'],
  ['disk2/out.db', 'inside the input'],
  ['dangling', 'already exists'],
  ['wiped/other', 'already exists'],
  ['missing/out.db', 'no such directory'],
])('the output %s is refused', async (path, message) => {
  symlinkSync(at('data/out.db'), at('dangling'));
  await expect(resolveOutput(at(path), await findInputDirectories([at('alias')]))).rejects.toThrow(message);
});

test('a file that appears during the salvage is not overwritten', async () => {
  const output = await resolveOutput(at('data.db'), await findInputDirectories([at('data')]));
  writeFileSync(output, 'theirs');
  await expect(publishOutput(at('wiped/other'), output)).rejects.toThrow('already exists');
  expect(readFileSync(output, 'utf8')).toBe('theirs');
});

test.each([
  ['unzip -p', 'PK\x03\x04'],
  ['gzip -dc', '\x1f\x8b\x08'],
  ['age -d', 'age-encryption.org/v1\n'],
])('the advice for a packed base is %s', async (command, head) => {
  writeFileSync(at('base'), head, 'latin1');
  await expect(refusePackedFile(at('base'))).rejects.toMatchObject({
    parts: { next: expect.stringContaining(command) },
  });
});

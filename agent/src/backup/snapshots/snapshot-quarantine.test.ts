import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { copyMemberData } from './snapshot-quarantine.js';

test('a symlinked WAL on a separate disk is copied, so that writes to the copy do not affect it', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'aside-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const [aside, copy, logDisk] = ['aside', 'copy', 'log-disk'].map((name) => join(dir, name)) as [
    string,
    string,
    string,
  ];
  mkdirSync(join(aside, 'member', 'snap'), { recursive: true });
  mkdirSync(logDisk);
  symlinkSync(logDisk, join(aside, 'member', 'wal'));
  writeFileSync(join(logDisk, '0.wal'), 'acknowledged');
  await copyMemberData(aside, copy);
  writeFileSync(join(copy, 'member', 'wal', '0.wal'), 'another');
  expect(readFileSync(join(logDisk, '0.wal'), 'utf8')).toBe('acknowledged');
});

import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import * as platform from '@etcd-agent/platform';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scanDatabase } from './scan-database.js';

test.each([
  [['EIO'], 'unknown'],
  [['EIO', 'EIO'], 'damaged'],
  [['ENOMEM', 'ENOMEM'], 'unknown'],
])('after the read errors %j, the verdict on an empty file is %s', async (codes, kind) => {
  const pending = [...codes];
  const readAt = async () => {
    const code = pending.shift();
    if (code !== undefined) throw Object.assign(new Error(code), { code });
    return new Uint8Array();
  };
  const spy = vi.spyOn(platform, 'withFileReader').mockImplementation((_, use) => use(readAt));
  onTestFinished(() => spy.mockRestore());
  expect(await scanDatabase(import.meta.filename)).toMatchObject({ kind });
});

test.each([
  ['EMFILE', true],
  ['ENOENT', false],
])('if reading the file locks fails with %s, the scan is skipped: %s', async (code, isSkipped) => {
  const spy = vi.spyOn(fs, 'readFile').mockRejectedValue(Object.assign(new Error(code), { code }));
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  const verdict = await scanDatabase(import.meta.filename);
  expect(verdict.kind === 'unknown' && verdict.reason === code).toBe(isSkipped);
});

import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileError, linuxFiles } from '@etcd-agent/platform';
import { afterEach, beforeEach, expect, it } from 'vitest';
import * as z from 'zod';
import { CachedStateFile, StateFile, type StateFormat } from './state-file.js';

const schema = z.strictObject({ n: z.int() });
let dir: string;
let path: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'state-file-'));
  path = join(dir, 'state.json');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const open = (format: Omit<StateFormat<unknown>, 'schema'>) =>
  new StateFile(linuxFiles, path, { ...format, schema });

it.each([
  ['{"n', 'is not JSON', SyntaxError],
  ['{"n":"1"}', 'does not match the expected schema', z.ZodError],
])('a file that contains %s is handled according to its damage policy', async (text, why, parserError) => {
  writeFileSync(path, text);
  await expect(open({ onDamage: 'fail' }).read()).rejects.toThrow(`${path} ${why}`);
  await expect(open({ onDamage: 'fail', damageText: 'is bad' }).read()).rejects.toThrow(`${path} is bad`);
  await expect(open({ onDamage: 'fail' }).read()).rejects.toMatchObject({ cause: expect.any(parserError) });
  expect(await open({ onDamage: 'absent' }).read()).toBeUndefined();
  expect(readFileSync(path, 'utf8')).toBe(text);
});

it('a state file cannot be defined without a damage policy', () => {
  // @ts-expect-error `onDamage` is required.
  open({});
});

it('a missing file is absent, but an unreadable file is absent only if its format says so', async () => {
  expect(await open({ onDamage: 'fail' }).read()).toBeUndefined();
  mkdirSync(path);
  await expect(open({ onDamage: 'absent' }).read()).rejects.toBeInstanceOf(FileError);
  expect(await open({ onDamage: 'absent', onReadError: 'absent' }).read()).toBeUndefined();
});

it.each([
  [{}, '{\n  "n": 1\n}\n', 0o600],
  [{ layout: 'line', mode: 0o644 }, '{"n":1}\n', 0o644],
  [{ layout: 'compact' }, '{"n":1}', 0o600],
] as const)('the format %j determines the text and the mode of the file', async (format, text, mode) => {
  await open({ ...format, onDamage: 'fail' }).save({ n: 1 });
  expect([readFileSync(path, 'utf8'), statSync(path).mode & 0o777]).toEqual([text, mode]);
});

it('a cached file keeps its previous value if a write fails', async () => {
  const file = new CachedStateFile(linuxFiles, path, { schema, onDamage: 'fail' });
  await file.save({ n: 1 });
  rmSync(dir, { recursive: true });
  await expect(file.save({ n: 2 })).rejects.toThrow();
  expect(await file.read()).toEqual({ n: 1 });
  file.dropCache();
  expect(await file.read()).toBeUndefined();
});

it('a slow first read does not replace a value that was saved meanwhile', async () => {
  const readText = async () => {
    await file.save({ n: 2 });
    return '{"n":1}';
  };
  const file: CachedStateFile<unknown> = new CachedStateFile({ ...linuxFiles, readText }, path, {
    schema,
    onDamage: 'fail',
  });
  await file.read();
  expect(await file.read()).toEqual({ n: 2 });
});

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

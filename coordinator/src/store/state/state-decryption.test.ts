/** Uses a cheap key derivation. state-encryption.test.ts runs the real one. */
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { decryptStateFiles, encryptStateFiles, prepareStateEncryption } from './state-encryption.js';

beforeEach(() => {
  vi.spyOn(crypto, 'scrypt').mockImplementation((passphrase, salt, bytes, _options, done) =>
    done(null, crypto.scryptSync(passphrase, salt, bytes, { N: 2 })),
  );
  syncBuiltinESMExports();
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

const files = { 'ca/key.pem': 'secret' };
const at = '2026-01-01T00:00:00.000Z';
const later = '2026-01-02T00:00:00.000Z';
const encrypt = () => encryptStateFiles(files, 'c1', 'right', at);

it('an export opens only with its own passphrase and timestamp', async () => {
  await prepareStateEncryption('wrong');
  const text = await encrypt();
  expect(await decryptStateFiles(text, 'right', 'export', at)).toEqual(files);
  await expect(decryptStateFiles(text, 'wrong', 'export')).rejects.toThrow('cannot be decrypted');
  await expect(decryptStateFiles(text, 'right', 'export', later)).rejects.toThrow('renamed copy');
});

it.each([{ cluster: 'c2' }, { exportedAt: later }])(
  'an export that was edited to %j is rejected',
  async (edit) => {
    const text = JSON.stringify({ ...JSON.parse(await encrypt()), ...edit });
    await expect(decryptStateFiles(text, 'right', 'export')).rejects.toThrow('cannot be decrypted');
  },
);

it('a prepared key is used for one export', async () => {
  await prepareStateEncryption('right');
  expect(JSON.parse(await encrypt()).kdf.salt).not.toBe(JSON.parse(await encrypt()).kdf.salt);
});

it.each(['../key', '/key', 'ca/..'])('the path %s is not a state file', async (path) => {
  await expect(encryptStateFiles({ [path]: '' }, 'c1', 'right')).rejects.toThrow('state file path');
});

/** Tests that an encrypted state export is either recovered intact or rejected. */
import { beforeAll, describe, expect, it } from 'vitest';
import { Failure } from '../../base/failure.js';
import {
  decryptStateFiles,
  encryptStateFiles,
  prepareStateEncryption,
  type StateFiles,
} from './state-encryption.js';

const files: StateFiles = {
  'cluster.yaml': 'name: c1\n',
  'ca/etcd-root-ca-key.pem': '-----BEGIN PRIVATE KEY-----\nsecret\n-----END PRIVATE KEY-----\n',
  'nodes/n0.json': '{"ä": "\\u0000"}',
};
const passphrase = 'correct horse battery';

async function failure(act: Promise<unknown>): Promise<Failure> {
  const outcome = await act.then(
    () => 'no failure',
    (error: unknown) => error,
  );
  if (outcome instanceof Failure) return outcome;
  throw new Error(String(outcome));
}

describe('an encrypted state export', () => {
  let encrypted = '';
  // Most tests share one export, because each key derivation takes about half a second.
  beforeAll(async () => {
    encrypted = await encryptStateFiles(files, 'c1', passphrase);
  });

  it('round-trips and contains no plaintext', async () => {
    expect(encrypted).not.toMatch(/PRIVATE KEY|cluster\.yaml|secret/);
    expect(encrypted).not.toContain(Buffer.from('PRIVATE KEY').toString('base64').slice(0, 12));
    expect(await decryptStateFiles(encrypted, passphrase, 'f')).toEqual(files);
  });

  it('has a different salt, IV and ciphertext each time', async () => {
    const other = await encryptStateFiles(files, 'c1', passphrase);
    const view = (text: string) => {
      const { kdf, cipher, content } = JSON.parse(text) as {
        kdf: { salt: string };
        cipher: { iv: string };
        content: string;
      };
      return [kdf.salt, cipher.iv, content];
    };
    for (const [index, part] of view(encrypted).entries()) expect(part).not.toBe(view(other)[index]);
  });

  it('cannot be decrypted with a wrong passphrase', async () => {
    const { exitCode, parts } = await failure(decryptStateFiles(encrypted, `${passphrase} `, 'f'));
    expect(exitCode).toBe(7);
    expect(parts).toMatchObject({
      what: 'f cannot be decrypted',
      cause: 'the passphrase is wrong, or the file was altered',
    });
    expect(parts.next).toBeDefined();
  });

  it('accepts the passphrase in another Unicode normalization form', async () => {
    const composed = await encryptStateFiles(files, 'c1', 'gr\u00f6\u00dfte m\u00fche');
    expect(await decryptStateFiles(composed, 'gro\u0308\u00dfte mu\u0308he', 'f')).toEqual(files);
  });

  it.each([
    ['a flipped bit in the content', 'content', (text: string) => flipped(text, 77)],
    ['a flipped bit in the tag', 'tag', (text: string) => flipped(text, 0)],
    ['a shorter tag', 'tag', (text: string) => text.slice(0, 8)],
    ['a flipped bit in the salt', 'salt', (text: string) => flipped(text, 9)],
    ['a longer IV', 'iv', (text: string) => flipped(text, 0).repeat(2)],
    ['an altered cluster name', 'cluster', () => 'c2'],
    ['an altered date', 'exportedAt', () => '2020-01-01T00:00:00.000Z'],
  ])('with %s cannot be decrypted', async (_what, field, change) => {
    const found = new RegExp(`"${field}": "([^"]*)"`).exec(encrypted)![1]!;
    const altered = encrypted.replace(found, change(found));
    expect(altered).not.toBe(encrypted);
    expect((await failure(decryptStateFiles(altered, passphrase, 'f'))).exitCode).toBe(7);
  });

  it('is distinguished from a file that is not an export, which is a usage error', async () => {
    for (const text of ['', '{}', 'PK\u0003\u0004', encrypted.slice(0, 200)]) {
      const { exitCode, parts } = await failure(decryptStateFiles(text, passphrase, 'f'));
      expect(exitCode).toBe(2);
      expect(parts).toMatchObject({
        what: expect.stringMatching(/^f /),
        cause: 'this is the wrong file, or it is truncated',
        next: 'on the host that has the state directory: coordinator state export FILE',
      });
    }
  });

  it('is rejected if its key derivation cost is too low to resist guessing', async () => {
    const weak = encrypted.replace('"N": 131072', '"N": 2');
    expect(weak).not.toBe(encrypted);
    expect((await failure(decryptStateFiles(weak, passphrase, 'f'))).exitCode).toBe(2);
  });

  it.each(['../x', '/etc/passwd', 'a/b/c', 'ca/../../x', '.ssh/id'])(
    'cannot contain the path %s',
    async (path) => {
      await expect(encryptStateFiles({ [path]: 'x' }, 'c1', passphrase)).rejects.toThrow();
    },
  );
});

function flipped(base64: string, at: number): string {
  const bytes = Buffer.from(base64, 'base64');
  const index = at % bytes.length;
  bytes[index] = bytes[index]! ^ 1;
  return bytes.toString('base64');
}

it('a key that was derived in advance encrypts one export, and only for its own passphrase', async () => {
  const content = { 'cluster.yaml': 'name: c1' };
  const encrypt = () => encryptStateFiles(content, 'c1', 'the right passphrase');
  for (const prepared of ['another passphrase', 'the right passphrase']) {
    await prepareStateEncryption(prepared);
    const text = await encrypt();
    expect(await decryptStateFiles(text, 'the right passphrase', 'the export')).toEqual(content);
    expect(JSON.parse(await encrypt()).kdf.salt).not.toBe(JSON.parse(text).kdf.salt);
  }
});

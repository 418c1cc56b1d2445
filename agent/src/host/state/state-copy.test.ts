import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { deleteStateCopy, readStateCopy, stateCopyVersion, writeStateCopy } from './state-copy.js';

const [first, second, other] = ['a', 'b', 'c'].map((letter, at) => ({
  counter: at + 1,
  digest: letter.repeat(64),
}));

async function hostWithCopy() {
  const directory = mkdtempSync(join(tmpdir(), 'state-copy-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const paths = { stateCopy: join(directory, 'copy'), stateCopyLabels: join(directory, 'labels') };
  const host = { files: linuxFiles, paths } as Parameters<typeof readStateCopy>[0];
  await writeStateCopy(host, 'first', first!, undefined);
  return host;
}

test('a copy is private, and is replaced only by a request that names its version', async () => {
  const host = await hostWithCopy();
  expect(statSync(host.paths.stateCopy).mode & 0o777).toBe(0o600);
  for (const replaces of [undefined, other])
    await expect(writeStateCopy(host, 'second', second!, replaces)).rejects.toMatchObject({
      kind: 'refused',
    });
  expect(await readStateCopy(host)).toBe('first');
  await writeStateCopy(host, 'second', second!, first);
  await writeStateCopy(host, 'second', second!, first);
  expect([await readStateCopy(host), await stateCopyVersion(host)]).toEqual(['second', second]);
});

test.each([0, 1])(
  'a power cut after %i writes leaves the previous copy with its version',
  async (writesMax) => {
    const host = await hostWithCopy();
    let writes = 0;
    const writeAtomic: typeof linuxFiles.writeAtomic = (...args) =>
      writes++ < writesMax ? linuxFiles.writeAtomic(...args) : Promise.reject(new Error('power cut'));
    const files = Object.assign(Object.create(linuxFiles), { writeAtomic });
    await expect(writeStateCopy({ ...host, files }, 'second', second!, first)).rejects.toThrow('power cut');
    expect([await readStateCopy(host), await stateCopyVersion(host)]).toEqual(['first', first]);
  },
);

test.each([
  ['stateCopy', 'altered'],
  ['stateCopy', ''],
  ['stateCopy', 'x'.repeat(4 * 1024 ** 2)],
  ['stateCopyLabels', '{'],
] as const)(
  'damage to %s makes the version unknown, and the next write repairs it (%#)',
  async (name, text) => {
    const host = await hostWithCopy();
    writeFileSync(host.paths[name], text);
    expect(await stateCopyVersion(host)).toBeUndefined();
    await writeStateCopy(host, 'first', first!, undefined);
    expect(await stateCopyVersion(host)).toEqual(first);
  },
);

test('a deletion can be repeated', async () => {
  const host = await hostWithCopy();
  await deleteStateCopy(host);
  await deleteStateCopy(host);
  expect(await readStateCopy(host)).toBeUndefined();
});

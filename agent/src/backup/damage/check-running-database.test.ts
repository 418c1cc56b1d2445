import { existsSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { FakeNode, readFile, writeFile } from '../../member/testing/fake-node.js';
import * as streaming from '../snapshots/stream-snapshot.js';
import { checkRunningDatabase } from './check-running-database.js';

test.each([
  ['arrives', 1, false, { kind: 'damaged', reason: 'pages' }],
  ['is interrupted', 1, true, { kind: 'unknown', reason: 'reset' }],
  ['could fill the disk', 1024 ** 4 / 2, false, { kind: 'unknown' }],
])(
  'a temporary snapshot that %s results in a verdict, and is not left behind',
  async (_, bytes, fails, verdict) => {
    const { host, paths } = new FakeNode();
    const stream = vi.spyOn(streaming, 'streamSnapshot').mockImplementation(async (_connection, path) => {
      writeFile(path, 'pages');
      if (fails) throw new Error('reset');
    });
    onTestFinished(() => stream.mockRestore());
    host.database.check = async (path) => ({ kind: 'damaged', reason: readFile(path) ?? '' });
    expect(await checkRunningDatabase(host, {} as never, bytes)).toMatchObject(verdict);
    expect(existsSync(paths.checkedSnapshot)).toBe(false);
  },
);

test("a bad block in the temporary snapshot says nothing about the member's database", async () => {
  const { host, paths } = new FakeNode();
  const stream = vi.spyOn(streaming, 'streamSnapshot').mockResolvedValue(undefined as never);
  onTestFinished(() => stream.mockRestore());
  host.database.check = async () => ({ kind: 'damaged', reason: 'EIO', hasBadBlock: true });
  expect(await checkRunningDatabase(host, {} as never, 1)).toEqual({
    kind: 'unknown',
    reason: `cannot read ${paths.checkedSnapshot}: EIO`,
  });
});

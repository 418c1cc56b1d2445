/** Tests the destructive steps on a real file system. */
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { MemberId } from '@etcd-agent/etcd';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { type HealStepContext, healExecutors } from './execute-heal.js';

/** A WAL segment header written by a real etcd, and the member it belongs to. */
const walHeader = Buffer.from(
  '040000000000008408041000000000001f00000000000081080110d1d4d7e9061a1508bcb69eace8ce8491d60110828b9abf86d7bfab6600',
  'hex',
);
const walMemberId = 'd622127685879b3c' as MemberId;

test('the data that a joining member received is deleted only if the member ID matches, and quarantined data is kept', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'execute-heal-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const at = (...names: string[]) => join(dataDir, ...names);
  for (const each of ['wal', 'snap']) mkdirSync(at('member', each), { recursive: true });
  mkdirSync(at('.quarantine-former'));
  writeFileSync(at('member', 'wal', '0000000000000000-0000000000000000.wal'), walHeader);
  writeFileSync(at('member', 'snap', 'db'), 'received');
  const journalWrites: unknown[] = [];
  const act = {
    host: { files: linuxFiles },
    heal: {
      journal: async () => ({ stage: 'joining' }),
      async saveJournal(journal: unknown) {
        journalWrites.push([journal, existsSync(at('member', 'snap', 'db'))]);
      },
    },
    spec: { etcd: { dataDir } },
    stillFresh() {},
  } as unknown as HealStepContext;
  const remove = (id: MemberId) => healExecutors.removeReceived(act, { kind: 'removeReceived', id });
  await expect(remove('8e9e05c52164694d' as MemberId)).rejects.toThrow(/refusing to delete/);
  expect(existsSync(at('member', 'snap', 'db'))).toBe(true);
  await remove(walMemberId);
  expect(existsSync(at('member'))).toBe(false);
  expect(existsSync(at('.quarantine-former'))).toBe(true);
  expect(journalWrites, 'the journal is written before the deletion').toEqual([
    [{ stage: 'stopping' }, true],
  ]);
});

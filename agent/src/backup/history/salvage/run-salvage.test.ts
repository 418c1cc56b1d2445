import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { allocatedBytes, editSnapshot, type ReadAt, withOverlay } from '@etcd-agent/etcd';
import { expect, test, vi } from 'vitest';
import { BackupNode } from '../../testing/backup-node.js';
import { createFile, databaseBytes, putRequest, sha256Of, snapshotBytes } from '../../testing/data-files.js';
import { ReplayFollower } from '../replay/follower.js';
import * as replaying from '../replay/replay.js';
import { HistoryMismatchError, runSalvage, type SalvageJob } from './run-salvage.js';

function salvageWithoutReplay(base: object, lastIndex = 5, target: SalvageJob['target'] = 'end') {
  const { directory } = new BackupNode();
  const baseFile = createFile(join(directory, 'db'), Buffer.concat([databaseBytes(), Buffer.alloc(4_096)]));
  const plan = {
    base: { kind: 'database', index: 5, revision: 1, isOfHistory: true, ...base },
    lastIndex,
    pieces: [],
    witnesses: [],
  } as never;
  const segments = (async function* () {})();
  const job = { plan, baseFile, segments, target, directory: join(directory, 'scratch'), replay: undefined };
  return { baseFile, result: runSalvage(job) };
}

test("a salvage turns a private copy into a snapshot, and leaves the member's database unchanged", async () => {
  const { baseFile, result } = salvageWithoutReplay({});
  const { path, digest } = await result;
  expect(statSync(baseFile).size).toBe(databaseBytes().length + 4_096);
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(readFileSync(path).equals(snapshotBytes())).toBe(true);
  expect(digest.sha256).toBe(sha256Of(snapshotBytes()));
});

test('without a replay, the base is not passed off as a later state', async () => {
  await expect(salvageWithoutReplay({}, 6).result).rejects.toThrow('without a replay');
  await expect(salvageWithoutReplay({}, 5, { revision: 2, index: 0 }).result).rejects.toThrow(
    'without a replay',
  );
});

test('a salvage or a replay creates nothing below a mount that has disappeared', async () => {
  const mounted = join(new BackupNode().directory, 'mounted');
  const directory = join(mounted, '.etcd-agent-work', 'trial');
  const plan = { base: { kind: 'empty', index: 0, revision: 1 }, lastIndex: 0, pieces: [], witnesses: [] };
  const job = { plan, segments: (async function* () {})(), target: 'end', directory };
  await expect(runSalvage(job as never)).rejects.toThrow('ENOENT');
  await expect(ReplayFollower.start({ directory } as never, 'snapshot')).rejects.toThrow('ENOENT');
  expect(existsSync(mounted)).toBe(false);
});

async function databaseWith(keys: string): Promise<Uint8Array> {
  const empty = databaseBytes();
  let readAt: ReadAt = async (offset, length) => empty.subarray(offset, offset + length);
  for (const key of keys) {
    const put = { kind: 'put', key: Buffer.from(key), value: Buffer.from('value') } as const;
    readAt = withOverlay(readAt, await editSnapshot(readAt, [put]));
  }
  return readAt(0, await allocatedBytes(readAt));
}

/** The keys that entries 2 to 7 write, by how they compare with a base that contains a, b and c. */
const logs: Record<string, string> = { matches: 'abcdef', differs: 'uvwxyz', unknown: 'xxxxxx' };

/** The base is at index 5 and the log ends at index 7. The replay only records the entries that it receives. */
async function salvageWithReplay(base: object, verdict: string, planChanges: object = {}) {
  const { directory } = new BackupNode();
  const baseFile = createFile(join(directory, 'db'), await databaseWith('abc'));
  const replayed: number[] = [];
  vi.spyOn(replaying, 'replayLog').mockImplementation(async (_options, _base, log) => {
    for await (const { entries } of log) replayed.push(...entries.map(({ index }) => index));
    return { path: createFile(join(directory, 'result'), databaseBytes()), revision: 9 };
  });
  async function* segments() {
    for (const [at, key] of [...logs[verdict]!].entries())
      yield { last: at + 2, entries: [{ index: at + 2, data: putRequest(key) }] };
  }
  const plan = {
    base: { index: 5, revision: 1, isOfHistory: true, ...base },
    lastIndex: 7,
    pieces: [{ owner: 'etcd0' }, { owner: 'etcd1' }],
    witnesses: [],
    ...planChanges,
  };
  const job = { plan, baseFile, segments: segments(), target: 'end', directory, replay: {} };
  return runSalvage(job as never).then(() => replayed);
}

test.each([
  ['database', true, 'differs'],
  ['snapshot', false, 'differs'],
  ['snapshot', false, 'unknown'],
])(
  'a %s (known history: %s) is rejected if its comparison with the log yields "%s"',
  async (kind, isOfHistory, verdict) => {
    await expect(salvageWithReplay({ kind, isOfHistory }, verdict)).rejects.toThrow(HistoryMismatchError);
  },
);

test.each([
  ['database', true, 'unknown', [6, 7]],
  ['database', true, 'matches', [5, 6, 7]],
  ['previousTransaction', true, 'matches', [5, 6, 7]],
  ['snapshot', false, 'matches', [6, 7]],
  ['snapshot', true, 'differs', [6, 7]],
])(
  'a %s (known history: %s, comparison: %s) receives the entries %j',
  async (kind, isOfHistory, verdict, entries) => {
    expect(await salvageWithReplay({ kind, isOfHistory }, verdict)).toEqual(entries);
  },
);

test('a log that ends before the planned index fails the salvage', async () => {
  await expect(salvageWithReplay({ kind: 'snapshot' }, 'unknown', { lastIndex: 8 })).rejects.toThrow(
    '7 instead of 8',
  );
});

test.each([
  ['database', 'etcd1', true],
  ['snapshot', 'etcd0', true],
  ['snapshot', 'etcd1', false],
  ['repaired', 'etcd0', false],
])(
  "a result from a %s base and etcd1's log that lacks a record of %s is rejected: %s",
  async (kind, owner, isRejected) => {
    const result = salvageWithReplay({ kind }, 'unknown', {
      witnesses: [{ owner, revision: 9, sub: 0, digest: 'other' }],
    });
    if (isRejected) await expect(result).rejects.toThrow(HistoryMismatchError);
    else expect(await result).toEqual([6, 7]);
  },
);

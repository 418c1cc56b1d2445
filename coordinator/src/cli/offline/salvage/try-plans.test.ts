import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadOfflineCore } from '@etcd-agent/agent';
import { FileError, linuxFiles } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import { beforeEach, expect, it } from 'vitest';
import { silentContext } from '../../../base/context.js';
import { snapshotBytes } from '../../../operations/recovery/testing/snapshot-bytes.js';
import { replaceDuringTest, temporaryDirectory } from '../../../operations/recovery/testing/test-state.js';
import type { LocalSalvage } from './run-plan.js';
import { tryPlans } from './try-plans.js';

let directory: string;
beforeEach(() => {
  directory = temporaryDirectory();
  for (const name of ['older', 'newer']) writeFileSync(join(directory, name), snapshotBytes);
});

/** Salvages two databases without a log, which needs no etcd. */
function salvage(more: Partial<LocalSalvage> = {}, logs: object[] = [], snapshot?: object) {
  const databases = ['older', 'newer'].map((name, at) => ({
    name,
    owner: name,
    file: join(directory, name),
    base: { kind: 'database', index: 10 + at, term: 2, revision: 10 + at },
    warnings: [],
    zeroed: [],
    memberIds: [],
    newest: null,
    damage: null,
    unreadableBytes: 0,
  }));
  return tryPlans({
    ...silentContext(''),
    findings: {
      databases,
      directories: [],
      wals: [],
      snapshot: snapshot && { ...databases[0], ...snapshot, base: snapshot },
    },
    sources: { databases, logs, bases: snapshot ? [snapshot] : [], knownIndex: 0 },
    request: { entries: 'none' },
    scratch: { directory },
    ...more,
  } as LocalSalvage);
}

it('uses a copy of the newest database', async () => {
  expect((await salvage()).plan.base.name).toBe('newer');
  expect(readFileSync(join(directory, 'newer')).equals(snapshotBytes)).toBe(true);
});

it('deletes only the files of an attempt whose database is rejected', async () => {
  writeFileSync(join(directory, 'newer'), 'damaged');
  expect((await salvage()).plan.base.name).toBe('older');
  writeFileSync(join(directory, 'older'), 'damaged');
  await expect(salvage()).rejects.toThrow();
  expect(readdirSync(directory).filter((name) => !name.endsWith('.db'))).toEqual(['newer', 'older']);
});

it.each([
  [new FileError('write', 'copy', 'EIO', 'I/O error'), 2 ** 40, 'I/O error'],
  [new Fault('failed', 'etcd was killed'), 2 ** 40, 'etcd was killed'],
  [new Error('etcd exited'), 2 ** 20, 'not enough disk space'],
])(
  'does not settle for older data if this machine caused the failure: %s',
  async (error, freeBytes, message) => {
    replaceDuringTest(linuxFiles, { freeBytes: async () => freeBytes });
    const errors = [error];
    const progress: LocalSalvage['progress'] = {
      phase: (_title, run) => (errors.length > 0 ? Promise.reject(errors.pop()) : run({ note() {} })),
    };
    await expect(salvage({ progress })).rejects.toThrow(message);
  },
);

it('does not start a copy that would fill the disk', async () => {
  replaceDuringTest(linuxFiles, { freeBytes: async () => snapshotBytes.length - 1 });
  await expect(salvage()).rejects.toThrow('not enough disk space');
});

it('does not return an earlier revision than the requested one', async () => {
  await expect(salvage({ request: { entries: 'none', untilRevision: 12 } })).rejects.toThrow('revision');
});

function walOfTerm(term: number): object {
  const runs = [
    { after: 5, last: 12, committed: 12, terms: [6, 12].map((index) => ({ index, term })), checksums: [] },
  ];
  return {
    kind: 'wal',
    owner: `member${term}`,
    name: `wal${term}`,
    runs,
    knownIndex: 12,
    clusterIds: [],
    damage: [],
  };
}

function snapshotAt(index: number, term: number): object {
  return {
    kind: 'snapshot',
    owner: 'base',
    name: 'base',
    index,
    term,
    revision: index,
    isOfHistory: false,
    warnings: [],
  };
}

it.each([
  ['the logs have forked', [walOfTerm(2), walOfTerm(3)], undefined, 'different histories'],
  ['the base contradicts the log', [walOfTerm(2)], snapshotAt(12, 3), 'does not match the history'],
])('refuses if %s', async (_, logs, snapshot, message) => {
  await expect(salvage({}, logs, snapshot)).rejects.toThrow(message);
});

it('recommends a base that is newer than the result, which is then incomplete', async () => {
  expect(await salvage({}, [], snapshotAt(12, 2))).toMatchObject({
    backup: { advantage: 'isNewer' },
    plan: { base: { name: 'newer', warnings: ['base has the later revision 12'] } },
  });
});

it('ignores a base outside the log that is not newer than the result', async () => {
  expect((await salvage({}, [], snapshotAt(11, 2))).plan.base.name).toBe('newer');
});

it('stops if the data of the base is from another history, but skips such a database', async () => {
  const { HistoryMismatchError } = await loadOfflineCore();
  const progress: LocalSalvage['progress'] = {
    phase: (title, run) =>
      !title.startsWith('Copying') || title.includes('older')
        ? run({ note() {} })
        : Promise.reject(new HistoryMismatchError('other data')),
  };
  await expect(salvage({ progress }, [walOfTerm(2)], snapshotAt(12, 2))).rejects.toThrow(
    'does not match the history',
  );
  expect((await salvage({ progress })).plan.base.name).toBe('older');
});

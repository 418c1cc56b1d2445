import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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
function salvage(more: Partial<LocalSalvage> = {}) {
  const databases = ['older', 'newer'].map((name, at) => ({
    name,
    owner: name,
    file: join(directory, name),
    base: { kind: 'database', index: 10 + at, term: 2, revision: 10 + at },
    warnings: [],
    memberIds: [],
    newest: null,
    damage: null,
    unreadableBytes: 0,
  }));
  return tryPlans({
    ...silentContext(''),
    findings: { databases, directories: [], wals: [] },
    sources: { databases, logs: [], bases: [], knownIndex: 0 },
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

import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, test, vi } from 'vitest';
import { BackupNode } from '../../testing/backup-node.js';
import { createFile, databaseBytes } from '../../testing/data-files.js';
import * as defragmenting from './defragment.js';
import * as feeding from './feed.js';
import { ReplayFollower } from './follower.js';
import { replayLog } from './replay.js';

/** The temporary etcd takes this at its start, in addition to `freeBytes`. */
const walBytes = 128 * 1024 ** 2;

/** The reserve is 1,000 bytes. The base takes 100 bytes, each of two segments 200, and a defragmented copy 50. */
async function replayWith(freeBytes: number) {
  const { directory } = new BackupNode();
  const file = createFile(join(directory, 'db'), databaseBytes());
  const state = { etcd: 'not started', segments: 0, isDefragmented: false };
  vi.spyOn(linuxFiles, 'usedBytes').mockResolvedValue(100);
  vi.spyOn(linuxFiles, 'freeBytes').mockImplementation(
    async () => freeBytes + (state.etcd === 'not started' ? walBytes : 0) - 200 * state.segments,
  );
  vi.spyOn(ReplayFollower, 'start').mockImplementation(async () => {
    state.etcd = 'running';
    return {
      sizeBytes: async () => 500,
      compacted: async () => ({ revision: 1, sizeBytes: 500, usedBytes: 50 }),
      finish: async () => file,
      kill: async () => Object.assign(state, { etcd: 'stopped' }),
    } as never;
  });
  vi.spyOn(feeding, 'feedLogEntries').mockImplementation(async (_follower, _index, log) => {
    for await (const _ of log) state.segments += 1;
    return 1;
  });
  vi.spyOn(defragmenting, 'defragment').mockImplementation(async () => {
    state.isDefragmented = true;
  });
  async function* segments() {
    for (const last of [1, 2]) yield { history: '', after: last - 1, last, samples: [], entries: [] };
  }
  const options = { directory, reserveBytes: 1_000, quotaBytes: 600 };
  return replayLog(options as never, { file, index: 0 }, segments(), 'end').then(
    () => state,
    ({ message }: Error) => ({ ...state, message }),
  );
}

const message = expect.stringContaining('free up disk space');

test.each([
  ['does not start', 1_099, { etcd: 'not started', segments: 0, message }],
  ["stops at etcd's reserve", 1_100, { segments: 1, message }],
  ['skips the defragmentation', 1_449, { segments: 2 }],
  ['defragments its result', 1_450, { segments: 2, isDefragmented: true }],
])('a replay %s if %i bytes are free', async (_, freeBytes, expected) => {
  expect(await replayWith(freeBytes)).toEqual({ etcd: 'stopped', isDefragmented: false, ...expected });
});

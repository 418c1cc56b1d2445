import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { salvage as core } from '@etcd-agent/etcd';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { silentContext } from '../../../base/context.js';
import type { Progress } from '../../../base/progress.js';
import { checkSnapshotFile } from '../../../operations/backup/snapshots/snapshot-file.js';
import { temporaryDirectory } from '../../../operations/recovery/testing/test-state.js';
import type { CliOptions } from '../../definitions/index.js';
import { salvageHandler } from './salvage-command.js';

/** Written by `boltFile`: no keys, raft index 10 and cluster version 3.3.0, whose salvage needs no etcd. */
const compressed = [
  'H4sIAAAAAAACA+3cPUoDQRQA4OcaUURCjuAJQiCFWNukshJbEd1i/dlAdgUtPJONpa2NWKS28AY5giDLTgSLRcuI3wfD2wfz',
  'A7PVwLyJaPVSXLztLLLmY9Dm6/FdluJGimsp9l8fDudPR3sBAAAArKyu83/vh/P/Mn+ZPL8/zj/27SQAAACsroEtAAAAAAAA',
  'AIA/a3m/P0uV/k09/ygiNiPiIOUX6R2A3ZTfp3GTiDi7uqnqfNY1ffb1QEB7xaCfSgfSsON8VhXTcjwcD0eX+V33LK3rvD79',
  '7UpN22pWmpZVUdV5WZ8U5Xl+m7ps+/UAAAD8I5+kDH2HAFAAAA==',
];
const database = gunzipSync(Buffer.from(compressed.join(''), 'base64'));

let input: string;
let output: string;
beforeEach(() => {
  input = temporaryDirectory();
  output = temporaryDirectory();
  writeFileSync(join(input, 'db'), database);
});

function salvage(more: object = {}, afterPhase?: (title: string) => void) {
  const progress: Progress = { phase: (title, run) => run({ note() {} }).finally(() => afterPhase?.(title)) };
  const flags = { dataDirs: [input], file: join(output, 'out.db'), ...more };
  return salvageHandler({ ...silentContext(''), progress }, flags as unknown as CliOptions<'snapshot save'>);
}

it('leaves only a valid snapshot, and does not change the input', async () => {
  await salvage();
  expect(readdirSync(output)).toEqual(['out.db']);
  expect((await checkSnapshotFile(join(output, 'out.db'))).seal).toBe('right');
  expect(readFileSync(join(input, 'db')).equals(database)).toBe(true);
});

it.each(['Checking', 'Copying'])(
  'publishes nothing if the input changes in the phase "%s"',
  async (phase) => {
    const write = (title: string) => {
      if (title.startsWith(phase)) appendFileSync(join(input, 'db'), Buffer.alloc(4096));
    };
    await expect(salvage({}, write)).rejects.toThrow('is using');
    expect(readdirSync(output)).toEqual([]);
  },
);

it('writes nothing into the input, and nothing short of the requested revision', async () => {
  await expect(salvage({ file: join(input, 'out.db') })).rejects.toThrow('inside the input');
  await expect(salvage({ until: 5 })).rejects.toThrow('cannot reach revision 5');
  expect([...readdirSync(input), ...readdirSync(output)]).toEqual(['db']);
});

it('is incomplete if the input has v2 keys, and does not suggest restoring a snapshot without keys', async () => {
  const list = vi.spyOn(core.V2Keys.prototype, 'list').mockReturnValue(['/flannel']);
  onTestFinished(() => list.mockRestore());
  const { exit, document, table, notes } = await salvage();
  expect({ exit, document }).toMatchObject({
    exit: 'degraded',
    document: { grade: 'incomplete', omittedV2Keys: 1 },
  });
  expect(table).toContain('omits the keys of the v2 API (/flannel)');
  expect(String(notes)).toContain('etcdctl backup');
  expect(String(notes)).not.toContain('restore');
});

import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BackupNode } from '../../testing/backup-node.js';
import { createFile, databaseBytes, sha256Of, snapshotBytes } from '../../testing/data-files.js';
import { runSalvage, type SalvageJob } from './run-salvage.js';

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

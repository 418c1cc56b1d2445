import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readBackupReceipt } from './backup-receipt.js';
import { stateDigest } from './state-digest.js';
import { StateDir } from './state-dir.js';
import { readStateFiles } from './state-files.js';

it('the digest that detects changes since the last backup covers state files, but not logs, temporary files or the backup receipt', async (test) => {
  const dir = mkdtempSync(join(tmpdir(), 'backup-receipt-'));
  test.onTestFinished(() => rmSync(dir, { recursive: true }));
  const { state, lock } = await StateDir.create(dir, 'test');
  await lock.release();
  await state.makeDirectory('ca');
  const digestAfter = async (path: string) => {
    await state.write('damaged', path);
    return stateDigest(await readStateFiles(state));
  };
  const digests = [await digestAfter('cluster.yaml')];
  for (const path of ['audit.jsonl', 'snapshots.json', 'backup-receipt.json', 'ca/.key.etcd-agent-tmp'])
    expect(await digestAfter(path), path).toBe(digests[0]);
  for (const path of ['ca/ledger.json', 'bootstrap.json', 'backup-key.json', 's3-owner.json'])
    digests.push(await digestAfter(path));
  expect(new Set(digests).size).toBe(5);
  expect(await readBackupReceipt(state)).toEqual({ uploads: [] });
});

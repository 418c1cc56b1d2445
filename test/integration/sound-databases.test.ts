/** A false alarm on every member would turn a power cut into an outage, so no file that etcd wrote may be flagged. */

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkDatabase, editSnapshot, withOverlay } from '@etcd-agent/etcd';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type EtcdBinaries, etcdBinaries, etcdctlTimeouts, etcdVersions } from '../support/etcd-binaries.js';
import { describeOutcome, runProgram } from '../support/programs.js';
import { rotatingSample, rotatingVersion } from '../support/rotation.js';
import { waitFor } from '../support/wait.js';
import { createWorkspace } from '../support/workspace.js';
import { needs } from '../tools/needs.js';
import { GatewayEtcd, readerOf } from '../worlds/damage/gateway-etcd.js';
import { fillDatabase, recordVersions } from '../worlds/damage/workload.js';
import { legacyEtcd, legacyVersion } from '../worlds/legacy/binary.js';
import { SimChance } from '../worlds/simulated/chance.js';

const chance = new SimChance('sound databases');

async function newEtcd(binaries: Pick<EtcdBinaries, 'etcd' | 'version'>): Promise<GatewayEtcd> {
  const etcd = await GatewayEtcd.create(join(createWorkspace('sound'), 'data'));
  onTestFinished(() => etcd.kill());
  expect(await etcd.start(binaries), etcd.log).toBe(true);
  await expectSound('new', await etcd.copyDatabase());
  await fillDatabase(etcd, chance);
  return etcd;
}

async function expectSound(kind: string, ...files: Buffer[]): Promise<void> {
  for (const file of files)
    expect(await checkDatabase(readerOf(file)), kind).toEqual({ kind: 'sound', warnings: [] });
}

/** Checks the stopped member's file, and then the files that etcd makes of it. */
async function expectSoundAcrossStart(
  kind: string,
  etcd: GatewayEtcd,
  binaries: EtcdBinaries,
): Promise<void> {
  await expectSound(kind, await etcd.copyDatabase());
  expect(await etcd.start(binaries), etcd.log).toBe(true);
  await expectSound(`${kind}, then written`, ...(await recordVersions(etcd, chance, 2)));
}

async function tool(program: string, ...args: string[]): Promise<void> {
  const outcome = await runProgram(program, args, { env: { ETCDCTL_API: '3', ...etcdctlTimeouts } });
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
}

async function save(etcd: GatewayEtcd, { etcdctl }: EtcdBinaries): Promise<string> {
  const path = `${etcd.dataDir}.db`;
  await tool(etcdctl, `--endpoints=${etcd.clientURL}`, 'snapshot', 'save', path);
  await expectSound('snapshot', readFileSync(path));
  return path;
}

async function restore(
  kind: string,
  etcd: GatewayEtcd,
  binaries: EtcdBinaries,
  ...args: string[]
): Promise<void> {
  await etcd.kill();
  rmSync(etcd.dataDir, { recursive: true });
  await tool(
    binaries.etcdutl ?? binaries.etcdctl,
    'snapshot',
    'restore',
    `--data-dir=${etcd.dataDir}`,
    ...args,
  );
  await expectSoundAcrossStart(kind, etcd, binaries);
}

test.each(rotatingSample(etcdVersions, 4))('no database of etcd %s is flagged', async (version) => {
  const binaries = etcdBinaries(version);
  const etcd = await newEtcd(binaries);
  await etcd.call('auth/role/add', { name: 'readonly_operator' });
  await etcd.call('kv/lease/revoke', { ID: 1 });
  await expectSound('compacting', ...(await recordVersions(etcd, chance, 3, 1)));
  await etcd.kill();
  await expectSoundAcrossStart('killed during a compaction', etcd, binaries);
  await etcd.call('maintenance/defragment', {});
  await expectSound('defragmented', await etcd.copyDatabase());

  const snapshot = await save(etcd, binaries);
  await restore('restored', etcd, binaries, snapshot);
  const original = readerOf(readFileSync(snapshot));
  const edited = await editSnapshot(original, [
    ...[1, 2, 3].map((at) => ({ kind: 'delete' as const, key: Buffer.from(`/registry/objects/${at}`) })),
    { kind: 'put', key: Buffer.from('edited'), value: Buffer.alloc(10_000, 'v') },
  ]);
  writeFileSync(snapshot, await withOverlay(original, edited)(0, edited.bytes));
  await expectSound('edited snapshot', readFileSync(snapshot));
  await restore('edited', etcd, binaries, snapshot);
  if (binaries.etcdutl !== undefined)
    await restore('raised', etcd, binaries, snapshot, '--bump-revision=1000000000', '--mark-compacted');

  await etcd.call('kv/deleterange', { key: 'AA==', range_end: 'AA==' });
  await etcd.call('kv/compaction', { revision: await etcd.revision(), physical: true });
  await restore('emptied and compacted', etcd, binaries, await save(etcd, binaries));
});

describe.runIf(needs('etcd 3.2', 'etcd 3.3.25', 'etcd 3.5.37', 'etcd 3.6.18', 'etcd 3.7.5'))(
  'across versions',
  () => {
    test('no database is flagged after a migration from etcd 3.2', async () => {
      const etcd = await newEtcd({ etcd: legacyEtcd, version: legacyVersion });
      await expectSound('compacting', ...(await recordVersions(etcd, chance, 4, 1)));
      const snapshot = await save(etcd, etcdBinaries('3.3.25'));
      for (const version of rotatingSample(etcdVersions, 4))
        await restore(`migrated to ${version}`, etcd, etcdBinaries(version), snapshot);
    });

    test('no database is flagged after a downgrade', async () => {
      const [from, to] = rotatingVersion([
        ['3.6.18', '3.5.37'],
        ['3.7.5', '3.6.18'],
      ] as const);
      const etcd = await newEtcd(etcdBinaries(from));
      const isStoredAs = (version: string) => async () =>
        (await etcd.call('maintenance/status', {})).storageVersion === `${version.slice(0, 3)}.0`;
      await waitFor('the storage version', isStoredAs(from), 60_000);
      await etcd.call('maintenance/downgrade', { action: 'ENABLE', version: to.slice(0, 3) });
      await waitFor('the downgrade', isStoredAs(to), 60_000);
      await save(etcd, etcdBinaries(from));
      await etcd.kill();
      await expectSoundAcrossStart('downgraded', etcd, etcdBinaries(to));
    });
  },
);

/** Tests the agent's part of `coordinator destroy`. */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import type { StoredIdentity } from '../host/state/store.js';
import { beginUnenrolment, finishUnenrolment } from '../host/state/unenrol.js';
import { recordDataDir } from '../member/data/data-dir.js';
import { FakeNode, readFile, writeFile } from '../member/testing/fake-node.js';
import { startReconciler } from '../reconciler/reconciler.js';
import { checkDestroy, destroyNode, findMissingData } from './destroy-node.js';

const mark = 'destroyed-2027-01-01T000000Z';
let node: FakeNode;

beforeEach(async () => {
  node = new FakeNode();
  node.blockingSleepMs = 0;
  node.host.services.disable = async () => {};
  node.writeData();
  await node.writeCertificates();
  await node.host.store.saveSpec(node.spec);
  await recordDataDir(node.host, node.spec, 'begun');
  writeFile(node.paths.identity);
});

async function destroy() {
  const reconciler = await startReconciler(node.host, () => undefined);
  await reconciler.close();
  return destroyNode({ host: node.host, reconciler, archiver: { whileStopped: (change) => change() } }, mark);
}

it('moves the data and the copy of the state aside, and a repeated call reports the same paths', async () => {
  writeFile(node.paths.stateCopy);
  const moved = await destroy();
  expect([node.service, readFile(join(moved.data!, 'member/snap/db'))]).toEqual(['inactive', 'keys']);
  expect(readdirSync(moved.state)).toEqual(['coordinator.state']);
  expect(await destroy()).toEqual(moved);
});

it("the next process finishes the un-enrolment, and keeps a new token and other programs' files", async () => {
  const foreign = [
    join(node.paths.stateDir, 'notes.json'),
    join(node.paths.snapshotsDir, 'mine.snapshot.db'),
  ];
  for (const path of foreign) writeFile(path);
  await destroy();
  await beginUnenrolment(node.host, mark);
  expect(existsSync(node.paths.identity)).toBe(false);
  writeFile(node.paths.joinToken);
  expect(await finishUnenrolment(node.host)).toBe(true);
  expect(readdirSync(node.paths.stateDir).filter((name) => !name.startsWith('data'))).toEqual([
    mark,
    'join-token',
    'notes.json',
    'snapshots',
  ]);
  expect([foreign.every(existsSync), await finishUnenrolment(node.host)]).toEqual([true, false]);
});

it("leaves another cluster's data in place", async () => {
  await node.host.store.saveSpec({ ...node.spec, cluster: { ...node.spec.cluster, clusterId: 'abcdef' } });
  expect([(await destroy()).data, readFile(node.database)]).toEqual([null, 'keys']);
});

it('reports a data directory that has lost its member, but not one whose member it has moved', async () => {
  const { data } = await destroy();
  expect(await findMissingData(node.host, mark)).toBeNull();
  rmSync(data!, { recursive: true });
  expect(await findMissingData(node.host, mark)).toBe(node.spec.etcd.dataDir);
});

it('refuses if the agent has lost the spec of a member that may still run', async () => {
  await node.host.files.remove(node.paths.spec);
  node.host.store.dropCache();
  await expect(checkDestroy(node.host, {} as StoredIdentity)).rejects.toThrow('lost its configuration');
});

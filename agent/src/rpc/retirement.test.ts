/** Tests `node.retire`, and the specs that end a retirement. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { bootFilePaths, stopMarkPaths } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { beforeEach, expect, it } from 'vitest';
import { journal, testMemberId } from '../heal/plan/testdata/observed-states.js';
import { bootPermitFile } from '../host/state/boot-permit.js';
import { writeStateCopy } from '../host/state/state-copy.js';
import { AgentStore, type StoredIdentity } from '../host/state/store.js';
import { recordDataDir } from '../member/data/data-dir.js';
import { FakeNode, otherBootstrapId, readFile, writeFile } from '../member/testing/fake-node.js';
import { startReconciler } from '../reconciler/reconciler.js';
import { applySpec } from './handlers.js';

const repairedId = testMemberId(7);
const added = { generation: 9, replaces: testMemberId(8) };
let node: FakeNode;

beforeEach(async () => {
  node = new FakeNode();
  node.blockingSleepMs = 0;
  node.isEnabled = true;
  node.host.services.disable = async () => {
    node.isEnabled = false;
  };
  node.spec.generation = 5;
  node.writeData({ memberId: repairedId });
  await node.writeCertificates();
  await node.host.store.saveSpec(node.spec);
  await recordDataDir(node.host, node.spec, 'begun');
  const member = { bootstrapId: node.spec.cluster.bootstrapId, memberId: repairedId };
  await node.host.heal.change((state) => ({ ...state, member }));
});

/** Starts the agent's loops, and stops them after one iteration. */
async function runAgent() {
  const reconciler = await startReconciler(node.host, () => undefined);
  await reconciler.close();
  return reconciler;
}
const retire = async (generation = 5) => (await runAgent()).retire('ann', generation);
const apply = (change: Partial<MemberSpec> = {}) =>
  applySpec(node.host, { cluster: 'test', node: 'etcd2' } as StoredIdentity, { ...node.spec, ...change });
const isRetired = async () => (await new AgentStore(node.host.files, node.paths).retirement()) !== undefined;
const quarantined = () =>
  readdirSync(node.root)
    .filter((name) => name.startsWith('data.quarantine-'))
    .map((name) => readFile(join(node.root, name, 'member/snap/db')));

it('a copy of the state that arrives while etcd stops is deleted too', async () => {
  const { services } = node.host;
  const stop = services.stop.bind(services);
  services.stop = async (ms) => {
    await writeStateCopy(node.host, 'state', { counter: 1, digest: 'a'.repeat(64) }, undefined);
    return stop(ms);
  };
  await retire();
  expect(existsSync(node.paths.stateCopy)).toBe(false);
});

it('a retired node keeps its data, and nothing permits etcd to start', async () => {
  const { diskVerified, firstStartPermit } = node.paths;
  const permits = [
    bootPermitFile(node.paths),
    diskVerified,
    firstStartPermit,
    stopMarkPaths(diskVerified).suspended,
  ];
  const reconciler = await runAgent();
  for (const path of permits) writeFile(path);
  await reconciler.retire('ann', 5);
  await reconciler.retire('bob', 5);
  expect(permits.filter(existsSync)).toEqual([]);
  expect([node.service, node.isEnabled, readFile(node.database)]).toEqual(['inactive', false, 'keys']);
  expect(await node.host.store.retirement()).toMatchObject({ by: 'ann' });
});

it('a notice that is older than the spec retires nothing', async () => {
  await expect(retire(4)).rejects.toMatchObject({ kind: 'staleGeneration' });
  expect([node.service, await isRetired()]).toEqual(['active', false]);
});

it.each([
  ['etcd cannot be stopped', () => 'stop'],
  ['the record cannot be written', () => join(node.root, 'retirement.json')],
  ['the spec cannot be deleted', () => node.paths.spec],
])('a node keeps its spec and is not retired if %s', async (_, target) => {
  node.failOn(target());
  await expect(retire()).rejects.toThrow('injected failure');
  expect([existsSync(node.paths.spec), await isRetired()]).toEqual([true, false]);
});

it('a start of etcd on a retired node is refused with the reason', async () => {
  const { verdict } = bootFilePaths(node.paths.diskVerified);
  await retire();
  await runAgent();
  expect(existsSync(verdict)).toBe(false);
  writeFile(join(node.paths.runDir, 'start-blocked'));
  await runAgent();
  expect(readFile(verdict)).toMatch(/^refuse .*\nremoved from the cluster.*coordinator apply/);
});

it.each([
  ['a member', {}],
  ['a member that has just joined', added],
])('the spec reverses the retirement of %s without moving its data', async (_, change) => {
  await apply(change);
  await retire(9);
  await apply(change);
  expect([readFile(node.database), node.isEnabled]).toEqual(['keys', true]);
  expect((await node.host.heal.read()).member?.memberId).toBe(repairedId);
  expect(existsSync(join(node.root, 'retirement.json'))).toBe(false);
});

it('an older spec does not end a retirement', async () => {
  await retire();
  await expect(apply({ ...added, generation: 4 })).rejects.toMatchObject({ kind: 'staleGeneration' });
  expect([await isRetired(), readFile(node.database)]).toEqual([true, 'keys']);
});

it('a node that is added again moves its data aside and forgets its member, despite an interruption', async () => {
  const { store, heal } = node.host;
  await retire();
  await heal.saveJournal(journal({}));
  node.service = 'active';
  node.failOn(node.paths.dataDirRecord);
  await expect(apply(added)).rejects.toThrow('injected failure');
  expect(await isRetired()).toBe(true);
  node.beforeChange = () => {};
  await apply(added);
  expect([quarantined(), node.service, await isRetired()]).toEqual([['keys'], 'inactive', false]);
  expect([await store.dataDirRecord(), await heal.journal(), (await heal.read()).member]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

it.each([
  ['the restored cluster', true, ['keys']],
  ['another cluster', false, []],
])('a retired node that joins %s moves its data aside: %s', async (_, isRestored, moved) => {
  const { bootstrapId, clusterId } = node.spec.cluster;
  const cluster = { ...node.spec.cluster, bootstrapId: otherBootstrapId, clusterId: 'f'.repeat(16) };
  await retire();
  await apply({
    ...added,
    cluster: isRestored ? { ...cluster, previous: [{ bootstrapId, clusterId }] } : cluster,
  });
  expect(quarantined()).toEqual(moved);
});

it("a node that is added again leaves another member's data alone", async () => {
  await retire();
  node.writeData({ memberId: testMemberId(1) });
  await apply(added);
  expect(readFile(node.database)).toBe('keys');
});

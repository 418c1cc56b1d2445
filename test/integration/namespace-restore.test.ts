/** `data restore --namespace` on a real etcd with a custom prefix, no archive and no API server. The tests run in order. */
import { join } from 'node:path';
import { acquireLock } from '@etcd-agent/platform';
import { beforeAll, expect, test } from 'vitest';
import { expectExit, type TestCluster, testCluster, waitFor } from '../support/index.js';
import { runWithoutProc } from '../support/without-proc.js';
import { needs } from '../tools/needs.js';
import {
  continuousBackupYaml,
  etcdctl,
  putKey,
  valuesWithPrefix,
  waitForTestReplays,
} from '../worlds/history/archived-cluster.js';
import { encodeObject, StoredNamespace } from '../worlds/kubernetes/stored-namespace.js';

let cluster: TestCluster;
let shop: StoredNamespace;
let snapshot: string;
const objects = 3_000;
const ciphertext = Buffer.from('k8s:enc:aescbc:v1:retired:\xff\x00\x80', 'latin1');
const command = ['data', 'restore', '--namespace', 'shop', '--yes'];
const restore = (...args: string[]) => cluster.coordinator([...command, ...args]);
const read = async (path: string) => (await shop.client.read(Buffer.from(`/tenant/a/${path}`)))?.value;

beforeAll(async () => {
  cluster = await testCluster({ nodes: 1 });
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  expectExit(await restore(), 1, 'no Kubernetes cluster');
  shop = await StoredNamespace.create(cluster, '/tenant/a/', objects);
  await shop.put('secrets/shop/login', ciphertext);
  snapshot = join(cluster.dir, 'before.db');
  await cluster.must(['snapshot', 'save', snapshot]);
  await shop.delete('secrets/shop/login');
  return () => {
    shop.client.close();
    return cluster.close();
  };
});

test('a wrong name, point or option is rejected before any write', async () => {
  const { revision } = await shop.count();
  expectExit(await cluster.coordinator(['data', 'restore', '--crd', 'widgets']), 2, 'PLURAL.GROUP');
  expectExit(await restore('--namespace', 'bank'), 2, 'one at a time');
  expectExit(await restore('--overwrite'), 2, 'keeps live objects');
  expectExit(await restore('--deleted', '2'), 1, 'found no deletion of namespace shop at revision 2');
  expectExit(await restore('--until', String(Number(revision) - 9)), 1, 'already terminating');
  expectExit(await restore('--until', '99999999'), 2, 'does not exist yet');
  expect((await shop.count()).count).toBe(0);
});

test('an encryption key that no live value uses requires the cluster name', async () => {
  expectExit(await restore(), 2, 'aescbc:v1:retired');
  expect((await shop.count()).count).toBe(0);
});

test('a killed restore can be repeated, and writes the original bytes', async () => {
  const running = cluster.startCoordinator([...command, '--confirm', cluster.name]);
  await waitFor('the first objects', async () => (await shop.count()).count > 0, 120_000, 5);
  running.kill('SIGKILL');
  await running.ended;
  expectExit(await restore('--confirm', cluster.name), 0);
  expect((await shop.count()).count).toBe(objects);
  const { kvs } = await etcdctl(cluster, 'get', '--prefix', '--keys-only', shop.prefix);
  expect(new Set(kvs?.map((kv: { mod_revision: unknown }) => kv.mod_revision)).size).toBe(objects);
  expect(await read('secrets/shop/login')).toEqual(ciphertext);
  expect(await read('namespaces/shop')).toEqual(encodeObject('Namespace', 'shop'));
});

test('a deletion before the window is reported, and --from restores it', { tags: 'extended' }, async () => {
  await etcdctl(cluster, 'del', `${shop.prefix}item-0`);
  await shop.delete();
  expect((await restore('--dry-run')).stdout).toMatch(
    /more objects \(1\) were deleted just before.*\n.*also deleted earlier/,
  );
  await shop.put('configmaps/default/slow', encodeObject('ConfigMap', 'slow'));
  await shop.put('configmaps/default/slow', encodeObject('ConfigMap', 'slow', new Date(1_700_000_000_000)));
  await cluster.must(['compact', '--yes']);
  expectExit(await restore(), 1, 'the available history begins after revision');
  const { stdout } = await restore('--from', snapshot, '-o', 'json');
  expect(JSON.parse(stdout)).toMatchObject({
    outcome: 'restored',
    created: objects + 1,
    target: { root: '/tenant/a/' },
  });
});

test('an undo skips only the object whose intact value is compacted, and names the time of its mark', {
  tags: 'extended',
}, async () => {
  const prefix = '/tenant/a/configmaps/default/';
  const intact = encodeObject('ConfigMap', 'intact');
  await shop.put('configmaps/default/intact', intact);
  const { revision } = (await etcdctl(cluster, 'del', '--prefix', prefix)).header;
  const undo = (keys: string) =>
    cluster.coordinator(['data', 'restore', keys, '--deleted', String(revision), '--yes']);
  const advice = `${prefix}slow --exact --until @1700000000`;
  expectExit(await undo(`${prefix}slow`), 1, advice);
  expectExit(await undo(prefix), 1, advice);
  expect(await read('configmaps/default/intact')).toEqual(intact);
  expect(await read('configmaps/default/slow')).toBeUndefined();
});

test.runIf(needs('root'))(
  'without /proc, every kind of restore works, and the playground says that it needs Linux',
  { tags: 'extended' },
  async () => {
    const run = (...args: string[]) => runWithoutProc(cluster, args);
    const confirmed = ['--yes', '--confirm', cluster.name];
    expectExit(await run('playground', 'up', '--dir', join(cluster.dir, 'playground')), 6, 'requires Linux');
    await putKey(cluster, '/portable', 'in the snapshot');
    cluster.writeTopology(`${cluster.topologyText()}${continuousBackupYaml}`);
    const apply = () => run('apply', '-f', cluster.topologyFile, '--no-converge', '--yes');
    const lock = await acquireLock(join(cluster.stateDir, 'lock'), 'another command');
    expect((await apply()).stderr).toContain('another command');
    await lock.release();
    expectExit(await apply(), 0);
    await waitForTestReplays(cluster);
    await shop.delete();
    expectExit(await run(...command, '--from', 'latest', '--confirm', cluster.name), 0);
    expect((await shop.count()).count).toBe(objects);
    const revision = await putKey(cluster, '/portable', 'in the log');
    expectExit(await run('restore', '--until', String(revision), '--dry-run'), 0);
    expectExit(await run('restore', 'latest', ...confirmed), 0);
    expect(await valuesWithPrefix(cluster, '/portable')).toEqual(['in the snapshot']);
    expectExit(await run('restore', 'undo', ...confirmed), 0);
    expect(await valuesWithPrefix(cluster, '/portable')).toEqual(['in the log']);
  },
);

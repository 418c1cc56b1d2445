/** The plans of `restore` and `restore undo` name the locks that move. hosts/patroni-restore runs real Patroni. */
import { readFileSync } from 'node:fs';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { CoordinatorLink } from '../support/coordinator-link.js';
import { expectExit, rotatingEtcdVersion } from '../support/index.js';
import { watchKeys } from '../worlds/loopback/etcd-access.js';
import { RestoreWorld } from '../worlds/loopback/restore-world.js';

const version = rotatingEtcdVersion('3.4.23', '3.7.5');
let world: RestoreWorld;
let lease = '';

const putLeased = (key: string, value: string) => world.etcdctl('put', key, value, `--lease=${lease}`);
const get = async (key: string) => (await world.etcdctl('get', key, '--print-value-only')).trim();
const planOf = async (argument: string) =>
  JSON.parse((await world.cluster.must(['restore', argument, '--dry-run', '-o', 'json'])).stdout);

beforeAll(async () => {
  world = await RestoreWorld.start(version, { nodes: 1 });
  lease = (await world.etcdctl('lease', 'grant', '3600')).split(' ')[1]!;
  return () => world.healing.close();
});

test('the plans of a restore and its undo name the leased keys that change, and print no value', async () => {
  for (const key of ['same', 'moved', 'released', 'unleased', '/registry/events/a'])
    await putLeased(key, 'secret-1');
  await world.put('leased-later', 'secret-1');
  await world.etcdctl('snapshot', 'save', world.file);
  for (const key of ['moved', 'new\nlock', 'leased-later', '/registry/events/a'])
    await putLeased(key, 'secret-2');
  await world.put('unleased', 'secret-2');
  await world.etcdctl('del', 'released');

  const changed = ['leased-later', 'moved', 'unleased'];
  expect(await planOf(world.file)).toMatchObject({
    leasedKeys: { kind: 'compared', changed, recreated: ['released'], deleted: ['new\\x0alock'] },
    patroni: [],
  });
  const restored = await world.restore();
  expectExit(restored, 0);
  expect(restored.stderr).toMatch(/previous value:\s+leased-later\s+moved\s+unleased\n/);
  expect(restored.stderr).not.toMatch(/secret|patronictl/);
  expect((await planOf('undo')).leasedKeys).toEqual({
    kind: 'compared',
    changed,
    recreated: ['new\\x0alock'],
    deleted: ['released'],
  });
});

test('an interrupted restore of Patroni keys resumes with the same command, and prints how to resume Patroni', async () => {
  await world.put('/service/db/initialize', '7312345678901234567');
  await world.put('/service/db/config', '{"ttl":30,"standby_cluster":{"host":"secret"}}');
  await putLeased('/service/db/members/pg1', '{"state":"running"}');
  await putLeased('/service/db/leader', 'pg1');
  await world.etcdctl('snapshot', 'save', world.file);
  const saved = readFileSync(world.file);
  await putLeased('/service/db/leader', 'pg2');
  await world.put('/service/db/config', '{"ttl":30}');

  const killed = await world.interruptAt(['restore', world.file, '--yes', '--confirm', 'test'], 'Stop etcd');
  expect(killed.signal).toBe('SIGKILL');
  expect(killed.stderr).toContain('/service/db/ (leader now: pg2; in the restored data: pg1)');
  expect(killed.stderr).toMatch(/are not restored:\s+standby_cluster\n/);
  expect(killed.stderr).not.toContain('secret');
  expect(killed.stderr).not.toContain('from another cluster');
  expectExit(await world.restore('--exact'), 6, 'started without --exact');
  const resumed = await world.restore();
  expectExit(resumed, 0, 'patronictl resume db');
  expect(resumed.stderr).not.toContain('show-config');
  expect(await get('/service/db/members/pg1')).toBe('');
  expect(await get('/service/db/leader')).toBe('');
  expect(await get('/service/db/config')).toBe('{"ttl":30,"pause":true}');
  expect(readFileSync(world.file).equals(saved)).toBe(true);
});

test('restore undo --exact returns the leader key and the configuration unchanged', async () => {
  const undone = await world.undo('--exact');
  expectExit(undone, 0, 'LOSE COMMITTED ROWS');
  expect(undone.stderr).not.toContain('patronictl resume');
  expect(await get('/service/db/leader')).toBe('pg2');
  expect(await get('/service/db/config')).toBe('{"ttl":30}');
});

test('an interrupted --exact restore is not resumed without that option, and its rollback keeps the leader', async () => {
  await world.interruptAt(
    ['restore', world.file, '--exact', '--yes', '--confirm', 'test'],
    'Prepare the restored',
  );
  expectExit(await world.restore(), 6, 'started with --exact', 'restore undo');
  expectExit(await world.undo(), 0);
  expect(await get('/service/db/leader')).toBe('pg2');
});

test("data restore keeps Patroni's configuration, even with --overwrite", async () => {
  const args = ['data', 'restore', '/service/', '--from', world.file, '--overwrite'];
  expectExit(
    await world.cluster.must([...args, '--yes', '--confirm', 'test']),
    0,
    'rows: /service/db/config;',
  );
  expect(await get('/service/db/config')).toBe('{"ttl":30}');
});

test('a running Stolon is refused, and its cluster data is not rolled back', async () => {
  const clusterData = '{"formatVersion":1,"keepers":{}}';
  await world.put('/app/clusterdata', '{}');
  await world.put('stolon/cluster/old/clusterdata', clusterData);
  await world.etcdctl('snapshot', 'save', world.file);
  await world.put('stolon/cluster/new/clusterdata', clusterData);
  await putLeased('stolon/cluster/new/keepers/info/a', '{}');
  const { stdout, stderr } = await world.cluster.must(['restore', world.file, '--dry-run']);
  expect((stdout + stderr).match(/(?<=Stolon's )\S+(?= names the primary, so it keeps)/g)).toEqual([
    'stolon/cluster/new/clusterdata',
    'stolon/cluster/old/clusterdata',
  ]);
  expectExit(await world.restore(), 6, 'Stolon is running');
  await world.etcdctl('del', 'stolon/cluster/new/keepers/info/a');
  const failedOver = '{"formatVersion":1,"keepers":{"b":{}}}';
  await world.put('stolon/cluster/old/clusterdata', failedOver);
  expectExit(await world.restore(), 0);
  expect(await get('stolon/cluster/old/clusterdata')).toBe(failedOver);
});

test('a restore kills etcd, because a graceful shutdown would wait for watchers', async () => {
  const shutdowns = () =>
    world.nodes[0]!.read('agent', 'etcd.log')!.match(/received .*signal.* shutting down/g);
  const before = shutdowns();
  const watches = await watchKeys(world.cluster, world.nodes);
  const args = ['restore', world.file, '--yes', '--confirm', 'test'];
  if (version === '3.4.23') expectExit(await world.cluster.coordinator(args), 6, 'would miss writes');
  const outcome = await world.cluster.coordinator([...args, '--force']);
  for (const watch of watches) watch.kill('SIGKILL');
  expectExit(outcome, 0);
  expect(shutdowns()).toEqual(before);
});

test("if Patroni's configuration changes while a restore is interrupted, the steps say to repeat the change", async () => {
  // The link runs in this process, so the command cannot reach the next phase before it is killed.
  const link = await CoordinatorLink.start(world.cluster);
  onTestFinished(() => link.close());
  const running = world.cluster.startCoordinator(['restore', world.file, '--yes', '--confirm', 'test'], {
    env: link.env,
  });
  running.onLine((line) => {
    if (line.startsWith('Pause the agents')) running.kill('SIGKILL');
  });
  await running.ended;
  await world.put('/service/db/config', '{"ttl":80}');
  expectExit(await world.restore(), 0, '/service/db/ has changed since the plan', 'patronictl edit-config');
});

/** Authentication on a single real member, through restores. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { beforeAll, expect, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import { expectExit, rotatingEtcdVersion, type TestCluster, testCluster } from '../support/index.js';
import { clusterForTest } from '../support/test-cluster.js';
import { waitFor } from '../support/wait.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';

const version = rotatingEtcdVersion('3.5.30');
let cluster: TestCluster;
const run = (...args: string[]) => cluster.coordinator(args);
const json = async (...args: string[]) => JSON.parse((await run(...args, '-o', 'json')).stdout);
const path = (name: string) => join(cluster.dir, name);
const restore = (...args: string[]) => run('restore', ...args, '--yes', '--confirm', cluster.name);
const etcdctl = async (...commands: string[]) => {
  for (const command of commands) expectExit(await cluster.etcdctl(command.split(' ')), 0);
};
const canWrite = async (login: string, key = '/app/key') =>
  (await cluster.etcdctl(['--user', login, 'put', key, 'value'])).code === 0;
const userNames = async () => (await json('auth', 'status')).users.map(({ name }: { name: string }) => name);

beforeAll(async () => {
  cluster = await testCluster({ nodes: 1, version });
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  expectExit(await run('snapshot', 'save', path('disabled.db')), 0);
  return () => cluster.close();
});

test('dry runs of auth enable and auth disable change nothing, and the check command repeats the warnings of auth enable', async () => {
  const accessFindings = async () =>
    (await json('check')).findings.filter(({ check }: { check: string }) => check === 'access');
  expectExit(await run('auth', 'enable', '--dry-run'), 0, 'nothing was changed');
  expect(await json('auth', 'status')).toMatchObject({ enabled: false, users: [] });
  expect(await accessFindings()).toEqual([]);
  const { warnings } = await json('auth', 'enable', '--yes');
  const risks = (warnings as string[]).filter((warning) => warning.startsWith('etcd '));
  expect(await accessFindings()).toMatchObject(risks.map((message) => ({ result: 'warn', message })));
  expectExit(await run('auth', 'disable', '--dry-run'), 0, 'nothing was changed');
  expect(await json('auth', 'status')).toMatchObject({ enabled: true });
});

test('a snapshot from before auth enable is restored with authentication and the current users', async () => {
  await etcdctl(
    'user add web:old',
    'role add web',
    'role grant-permission --prefix web readwrite /app/',
    'role grant-permission --prefix web readwrite /withdrawn/',
    'user grant-role web web',
  );
  expectExit(
    await restore(path('disabled.db')),
    0,
    'users, passwords and permissions keep their current values',
  );
  expect(await json('auth', 'status')).toMatchObject({ enabled: true });
  expect([await canWrite('web:old'), await canWrite('web:old', '/other')]).toEqual([true, false]);
  expectExit(await run('status'), 0);
  expectExit(await run('snapshot', 'save', path('enabled.db')), 0);
});

test('a replaced password and a withdrawn permission return only with --restore-users, until its undo', {
  tags: 'extended',
}, async () => {
  expect((await run('restore', path('enabled.db'), '--dry-run')).stderr).not.toContain(
    'Read the current users',
  );
  await etcdctl(
    'user delete web',
    'user add web:new',
    'user grant-role web web',
    'role revoke-permission --prefix web /withdrawn/',
  );
  const access = async () => [
    await canWrite('web:old'),
    await canWrite('web:new'),
    await canWrite('web:new', '/withdrawn/key'),
  ];
  expectExit(await restore(path('enabled.db')), 0);
  expect(await access()).toEqual([false, true, false]);
  expectExit(await restore(path('enabled.db'), '--restore-users'), 0);
  expect(await canWrite('web:old', '/withdrawn/key')).toBe(true);
  expectExit(await restore('undo'), 0);
  expect(await access()).toEqual([false, true, false]);
  expectExit(await run('status'), 0);
});

test('a user that is added after a restore survives its undo, and --restore-users does not lock its application out', {
  tags: 'extended',
}, async () => {
  expectExit(await restore(path('enabled.db')), 0);
  await etcdctl('user add app:secret', 'user grant-role app root');
  expectExit(await run('certs', 'client', 'app', '--out', path('app')), 0, 'created by hand');
  expectExit(await restore(path('enabled.db'), '--restore-users'), 6, 'etcd has no user app', '--force');
  expectExit(await restore('undo'), 0);
  expect(await canWrite('app:secret')).toBe(true);
});

test("another cluster's snapshot is named as such, keeps its users and gets ours", {
  tags: 'extended',
}, async (context) => {
  const other = await clusterForTest(context, { nodes: 1, name: 'other', version });
  await other.prepare();
  await other.must(['bootstrap', '--yes']);
  for (const command of ['user add guest:secret', 'role add root', 'user grant-role guest root'])
    expectExit(await other.etcdctl(command.split(' ')), 0);
  await other.must(['snapshot', 'save', path('other.db')]);
  expectExit(await restore(path('other.db')), 0, 'from another cluster');
  expect(await json('auth', 'status')).toMatchObject({ enabled: true });
  expect([await canWrite('guest:secret'), await canWrite('app:secret')]).toEqual([true, true]);
  expectExit(await restore('undo'), 0);
  expect(await userNames()).not.toContain('guest');
});

test('after the loss of all data, authentication stays enabled, and status reports the users until they are confirmed', async () => {
  await wipeDataDir(cluster.nodes[0]!, 'killed');
  expectExit(await restore(path('disabled.db')), 0, 'revert to those in the snapshot');
  expect(await json('auth', 'status')).toMatchObject({ enabled: true, users: [{ name: 'root' }] });
  const status = await run('status');
  expectExit(status, 3);
  expect(status.stdout).toContain('passwords and permissions are those of the restored data');
  await etcdctl('user add app:secret', 'user grant-role app root');
  expectExit(await runSuggestedCommand(status, '--yes'), 0);
  expectExit(await run('status'), 0);
});

test("a user's name cannot control the terminal, and a role's keys stay out of the support bundle", async () => {
  const commands = [
    'user add eve\x1b[2J:secret',
    'role add payroll',
    'role grant-permission payroll read /salaries',
    'role revoke-permission payroll /salaries',
  ];
  for (const command of commands) expectExit(await cluster.etcdctl(command.split(' ')), 0);
  const { stdout, stderr } = await run('auth', 'status');
  expect(stdout).toContain('eve');
  expect(stdout + stderr).not.toContain('\x1b');
  expectExit(await run('support-bundle', path('bundle.tar.gz')), 0);
  const bundle = gunzipSync(readFileSync(path('bundle.tar.gz'))).toString();
  expect(bundle).toContain('revoked');
  expect(bundle).not.toContain('/salaries');
});

test('a snapshot of an earlier cluster at the same addresses is from another cluster', {
  tags: 'extended',
}, async () => {
  expect(await json('snapshot', 'verify', path('enabled.db'))).toMatchObject({ ofThisCluster: true });
  await cluster.must(['destroy', '--yes', '--confirm', cluster.name]);
  const node = cluster.nodes[0]!;
  await waitFor('the agent to exit', () => !node.agentIsRunning, 60_000);
  await node.startAgent();
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  await etcdctl('put key value');
  expect(await json('snapshot', 'verify', path('disabled.db'))).toMatchObject({ ofThisCluster: false });
  const { losses, warnings } = await json('restore', path('disabled.db'), '--dry-run');
  expect(warnings).toContainEqual(expect.stringContaining('from another cluster, whose data replaces all'));
  expect(losses).toContainEqual(expect.stringContaining('all of its data will be replaced'));
});

/** Authentication on a single real member, through restores. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { beforeAll, expect, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import { expectExit, rotatingEtcdVersion, type TestCluster, testCluster } from '../support/index.js';

let cluster: TestCluster;
const run = (...args: string[]) => cluster.coordinator(args);
const json = async (...args: string[]) => JSON.parse((await run(...args, '-o', 'json')).stdout);
const path = (name: string) => join(cluster.dir, name);
const restore = (target: string) => run('restore', target, '--yes', '--confirm', cluster.name);

beforeAll(async () => {
  cluster = await testCluster({ nodes: 1, version: rotatingEtcdVersion('3.5.30') });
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

test('a restore that disables authentication is reported until it is enabled again', async () => {
  expectExit(
    await restore(path('disabled.db')),
    0,
    'after the restore, authentication is disabled',
    'since the restore, authentication is disabled',
  );
  const status = await run('status');
  expectExit(status, 3);
  expect(status.stdout).toContain('authentication is disabled');
  expectExit(await runSuggestedCommand(status, '--yes'), 0);
  expectExit(await run('status'), 0);
  expect(await json('auth', 'status')).toMatchObject({ enabled: true });
});

test('a client without an etcd user is reported when its certificate is issued, and when a snapshot restore removes its user', {
  tags: 'extended',
}, async () => {
  const addUser = async (name: string) => {
    expectExit(await cluster.etcdctl(['user', 'add', `${name}:secret`]), 0);
    expectExit(await cluster.etcdctl(['user', 'grant-role', name, 'root']), 0);
  };
  await addUser('unchanged');
  expectExit(await run('snapshot', 'save', path('enabled.db')), 0);
  expectExit(await run('certs', 'client', 'app', '--out', path('app')), 0, 'next: etcdctl user add app');
  await addUser('app');
  const restored = await restore(path('enabled.db'));
  expectExit(restored, 0, 'after the restore, user app is removed');
  expect(restored.stderr).not.toMatch(/user unchanged|authentication is/);
  expect((await json('status')).authDrift.changes).toEqual(['since the restore, user app is removed']);
  expectExit(await runSuggestedCommand(restored, '--yes'), 6, 'etcdctl user add app');
  expectExit(await restore('undo'), 0);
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

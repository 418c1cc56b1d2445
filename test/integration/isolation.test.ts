/** A cluster that has `authentication: true` from its start, and the users of `certs client`. The tests run in order. */
import { appendFileSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { beforeAll, describe, expect, test } from 'vitest';
import { pasteCommand } from '../support/advice.js';
import { expectExit, type TestCluster, testCluster, waitFor } from '../support/index.js';
import { needs } from '../tools/needs.js';
import { pausePatroni, registerPatroni, TestApplication } from '../worlds/loopback/applications.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';

describe.runIf(needs('etcd 3.6.18'))('with authentication from the start', () => {
  let cluster: TestCluster;
  let db1: TestApplication;
  let billing: TestApplication;
  const run = (...args: string[]) => cluster.coordinator(args);
  const path = (name: string) => join(cluster.dir, name);
  const users = async () => (await cluster.etcdctl(['user', 'list'])).stdout.trim().split('\n');
  const keys = ['/service/db1/x', '/service/db10/x', '/billing/x', '/invoices/x', '/etcd-agent/x'];
  const extended = { tags: 'extended' };

  beforeAll(async () => {
    cluster = await testCluster({ nodes: 1, version: '3.6.18', healing: '{ stopped: 10m }' });
    appendFileSync(cluster.topologyFile, 'authentication: true\n');
    await cluster.prepare();
    db1 = new TestApplication(cluster, 'db1');
    billing = new TestApplication(cluster, 'billing');
    return () => cluster.close();
  });

  test('no application gets a certificate until the bootstrap has enabled authentication', async () => {
    expectExit(await billing.issue(), 6, 'authentication: true', ' apply -f ');
    expectExit(await cluster.bootstrap(), 0);
    expect((await cluster.etcdctl(['auth', 'status'])).stdout).toContain('Status: true');
    await cluster.must(['snapshot', 'save', path('empty.db')]);
  });

  test('after one command each, the applications can use only their own keys', async () => {
    expectExit(await db1.issue('--for', 'patroni'), 0, 'read and write access to /service/db1/');
    expectExit(await billing.issue('--prefix', '/billing/', '--prefix', '/invoices/'), 0);
    expect(await db1.writable(...keys)).toEqual(['/service/db1/x']);
    expect(await billing.writable(...keys)).toEqual(['/billing/x', '/invoices/x']);
    const { memberId } = cluster.record()!.members[0]!;
    const denied = [
      ['get', '--prefix', '/'],
      ['snapshot', 'save', path('stolen.db')],
      ['member', 'remove', memberId],
      ['auth', 'disable'],
    ];
    for (const application of [db1, billing])
      for (const args of denied)
        expect((await application.etcdctl(...args)).stderr, args.join(' ')).toContain('permission denied');
  });

  test("the gateway denies another application's keys, a snapshot and a membership change, with or without a login", async () => {
    const token = await db1.token();
    const put = (key: string) => ({ key: btoa(key), value: btoa('value') });
    expect(await db1.gateway('kv/put', put('/service/db1/x'), token)).toContain('revision');
    const requests = {
      'kv/put': put('/billing/x'),
      'maintenance/snapshot': {},
      'cluster/member/add': { peerURLs: ['https://127.0.0.1:1'] },
    };
    for (const login of [token, undefined])
      for (const [method, body] of Object.entries(requests))
        expect(await db1.gateway(method, body, login), method).toMatch(
          /permission denied|user name not found/,
        );
    for (const name of ['etcd', 'root'])
      expectExit(await new TestApplication(cluster, name).issue(), 6, 'cannot issue');
  });

  test('a renewal prints the same section into a private file, and keeps the grants', async () => {
    const renewed = await pasteCommand(
      `umask 022; coordinator --state ${cluster.stateDir} certs client db1 > db1.yml`,
      cluster.dir,
    );
    expectExit(renewed, 0);
    expect(readFileSync(path('db1.yml'), 'utf8')).toContain(`  username: db1\n  password: ${db1.password}\n`);
    expect(statSync(path('db1.yml')).mode & 0o777).toBe(0o600);
    expect(renewed.stderr + readFileSync(join(cluster.stateDir, 'audit.jsonl'))).not.toContain(db1.password);
    expectExit(await billing.issue(), 0);
    expect(await billing.writable('/invoices/x')).toHaveLength(1);
    expectExit(await billing.issue('--prefix', '/billing/'), 0, 'loses access to /invoices/');
    expect(await billing.writable(...keys)).toEqual(['/billing/x']);
  });

  test(
    'Prometheus gets no keys, kube-apiserver can compact, and a gateway client gets a password file',
    extended,
    async () => {
      const [metrics, kubernetes, apisix] = ['metrics', 'k8s', 'apisix'].map(
        (name) => new TestApplication(cluster, name),
      );
      expectExit(await metrics!.issue('--for', 'prometheus'), 0, 'access to no keys');
      expect(await metrics!.writable('/metrics/x', ...keys)).toEqual([]);
      expectExit(await kubernetes!.issue('--for', 'kubernetes'), 0, 'the root role');
      expectExit(await kubernetes!.etcdctl('compact', '2'), 0);
      expectExit(await apisix!.issue('--no-cn'), 0);
      apisix!.password = readFileSync(join(apisix!.directory, 'password'), 'utf8').trim();
      expect(await apisix!.writable('/apisix/x', ...keys)).toEqual(['/apisix/x']);
      await cluster.must(['support-bundle', path('bundle.tar.gz')]);
      expect(gunzipSync(readFileSync(path('bundle.tar.gz'))).toString()).not.toMatch(
        new RegExp(`${db1.password}|${apisix!.password}`),
      );
    },
  );

  test('etcd allows any user only what the manual lists', extended, async () => {
    const allowed = ['member list', 'alarm list', 'endpoint status', 'lease grant 5'];
    const denied = ['compact 3', 'defrag', 'auth status', 'user list', 'lease list', 'endpoint hashkv'];
    const lease = (await cluster.etcdctl(['lease', 'grant', '600'])).stdout.split(' ')[1]!;
    await cluster.etcdctl(['put', '/service/db1/leader', 'pg1', `--lease=${lease}`]);
    denied.push(
      `lease revoke ${lease}`,
      `lease keep-alive --once ${lease}`,
      `lease timetolive --keys ${lease}`,
    );
    const succeeded: string[] = [];
    for (const command of [...allowed, ...denied])
      if ((await billing.etcdctl(...command.split(' '))).code === 0) succeeded.push(command);
    expect(succeeded).toEqual(allowed);
  });

  test(
    'an interrupted creation is completed, and a user that was created by hand stays as it is',
    extended,
    async () => {
      for (const command of [
        'role add etcd-agent/half',
        'user add half:unknown',
        'user add own:mine',
        'role add own',
        'user grant-role own own',
      ])
        expectExit(await cluster.etcdctl(command.split(' ')), 0);
      const half = new TestApplication(cluster, 'half');
      expectExit(await half.issue('--for', 'patroni'), 0);
      expect(await half.writable('/service/half/x')).toHaveLength(1);
      const own = new TestApplication(cluster, 'own');
      expectExit(await own.issue('--for', 'patroni'), 0, 'created by hand');
      expect(own.password).toBeUndefined();
      own.password = 'mine';
      expect([await own.token(), await own.writable('/service/own/x')]).toEqual([expect.any(String), []]);
      await cluster.coordinator(['certs', 'revoke', 'own', '--yes']);
      expect(await users()).toContain('own');
      expectExit(await cluster.etcdctl(['user', 'delete', 'own']), 0);
    },
  );

  test(
    'status reports an old Patroni, whose password changes only while it is paused',
    extended,
    async () => {
      const lease = await registerPatroni(cluster, 'db1', '3.0.2');
      expect((await run('status')).stdout).toMatch(
        /Patroni cluster \/service\/db1\/ \(pg1 3\.0\.2\): older than/,
      );
      const old = db1.password;
      expectExit(await db1.issue('--new-password'), 6, 'patronictl pause --wait db1', '> db1.yml');
      await pausePatroni(cluster, 'db1', true);
      expectExit(await db1.issue('--new-password'), 0, 'patronictl resume --wait db1');
      expect(db1.password).not.toBe(old);
      expect(await db1.token()).toBeDefined();
      expect(
        await Object.assign(new TestApplication(cluster, 'db1'), { password: old }).token(),
      ).toBeUndefined();
      await cluster.etcdctl(['lease', 'revoke', lease]);
    },
  );

  test('a renewal does not reset a password that was changed by hand', extended, async () => {
    const half = new TestApplication(cluster, 'half');
    const body = { name: 'half', password: 'by-hand' };
    await cluster.etcdctl(['user', 'delete', 'half']);
    for (const args of [
      ['user', 'add', 'half:by-hand'],
      ['user', 'grant-role', 'half', 'etcd-agent/half'],
    ])
      await cluster.etcdctl(args);
    expectExit(await half.issue(), 3, 'does not have the current password', '--new-password');
    expect(half.password).toBeUndefined();
    expect(await half.gateway('auth/authenticate', body)).toContain('token');
  });

  test(
    'a user whose record is lost keeps its password and its keys, until it gets a new password',
    extended,
    async () => {
      const shop = new TestApplication(cluster, 'shop');
      expectExit(await shop.issue('--for', 'patroni', '--prefix', '/pg/shop/'), 0);
      rmSync(join(cluster.stateDir, 'admin/user-shop.json'));
      const keptKeys = () => shop.writable('/pg/shop/x', '/service/shop/x');
      expectExit(await shop.issue(), 3, '--new-password');
      expect(await keptKeys()).toEqual(['/pg/shop/x']);
      expectExit(await shop.issue('--new-password'), 0);
      expect(await keptKeys()).toEqual(['/pg/shop/x']);
    },
  );

  test('revoking by name deletes the user and its role', async () => {
    await cluster.must(['snapshot', 'save', path('before-revocation.db')]);
    // A single member's restart stays pending.
    expectExit(await run('certs', 'revoke', 'billing', '--yes'), 3, 'is deleted');
    expect(await users()).not.toContain('billing');
    expect((await cluster.etcdctl(['role', 'list'])).stdout).not.toContain('billing');
  });

  test(
    'without etcd, the command exits with 3, and a restore then brings back exactly the current users',
    extended,
    async () => {
      const before = await users();
      for (const snapshot of ['before-revocation.db', 'empty.db']) {
        await wipeDataDir(cluster.nodes[0]!, 'killed');
        if (snapshot === 'empty.db') {
          const late = await new TestApplication(cluster, 'late').issue('--for', 'patroni');
          expectExit(late, 3, 'may still lack its user', 'certs client late');
          expectExit(await run('certs', 'revoke', 'late', '--yes'), 3);
        }
        expectExit(await run('restore', path(snapshot), '--yes', '--confirm', cluster.name), 0);
        expect(await users()).toEqual(before);
        expect(await db1.writable(...keys)).toEqual(['/service/db1/x']);
        await waitFor(
          'status to need no confirmation',
          async () => (await run('status')).code === 0,
          30_000,
          500,
        );
      }
    },
  );
});

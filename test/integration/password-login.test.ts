/** Changes to a cluster whose agents and coordinator log in with a password: `auth enable`, a new node and `upgrade`. */

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type EtcdVersion,
  etcdArchive,
  etcdVersions,
  expectExit,
  type TestCluster,
  testCluster,
} from '../support/index.js';
import { rotating } from '../support/rotation.js';

type Variant = readonly [mode: 'require' | 'ignore', from: EtcdVersion, to: EtcdVersion];
const all: readonly Variant[] = [
  ['ignore', '3.5.37', '3.6.18'],
  ['require', '3.3.25', '3.4.23'],
  ['require', '3.6.18', '3.7.5'],
];
const variants = [rotating(all)].filter(
  ([, from, to]) => etcdVersions.includes(from) && etcdVersions.includes(to),
);

describe.each(variants)('clientCertificates: %s, from etcd %s to %s', (mode, from, to) => {
  let cluster: TestCluster;
  const run = (...args: string[]) => cluster.coordinator(args, { timeoutMs: 300_000 });
  const json = async (...args: string[]) => JSON.parse((await run(...args, '-o', 'json')).stdout);
  const asApp = (...args: string[]) =>
    cluster.etcdctl(['--user', 'app:secret', ...args], [cluster.nodes[0]!]);

  function writeTopology(version: EtcdVersion): void {
    const { file, sha256 } = etcdArchive(cluster.dir, version);
    const keys = `clientCertificates: ${mode}, install: { from: file, file: "${file}", sha256: "${sha256}" }`;
    cluster.writeTopology(cluster.topologyText().replace('etcd: {', `etcd: { ${keys},`));
  }

  async function expectVoters(version: EtcdVersion): Promise<void> {
    const status = await run('status', '-o', 'json');
    expectExit(status, 0);
    expect(JSON.parse(status.stdout).members).toMatchObject(
      cluster.nodes.map(() => ({ role: 'voter', version })),
    );
    expect(await json('auth', 'status')).toMatchObject({ enabled: true });
    for (const node of cluster.nodes) {
      const read = await cluster.etcdctl(['--user', 'app:secret', 'get', 'app/key'], [node]);
      expect(read.stdout).toContain('value');
    }
  }

  beforeAll(async () => {
    cluster = await testCluster({ version: from });
    for (const node of cluster.nodes) node.configure({ etcdBinary: 'auto' });
    writeTopology(from);
    await cluster.prepare(2);
    expectExit(await cluster.bootstrap(), 0);
  });
  afterAll(() => cluster.close());

  test('`auth enable` requires a password from clients, and the coordinator keeps its access', async () => {
    const etcdctl = (...args: string[]) => cluster.etcdctl(args, [cluster.nodes[0]!]);
    expectExit(await etcdctl('user', 'add', 'app:secret'), 0);
    expectExit(await etcdctl('role', 'add', 'app'), 0);
    expectExit(await etcdctl('role', 'grant-permission', '--prefix', 'app', 'readwrite', 'app/'), 0);
    expectExit(await etcdctl('user', 'grant-role', 'app', 'app'), 0);
    expectExit(await run('auth', 'enable', '--yes'), 0);
    expect((await etcdctl('get', 'app/key')).code).not.toBe(0);
    expectExit(await asApp('put', 'app/key', 'value'), 0);
    expectExit(await run('status'), 0);
  });

  test('the etcdctl command of `etcd-agent status` logs in without showing the password', async () => {
    const node = cluster.nodes[0]!;
    const status = await node.agentCommand(['status']);
    expectExit(status, 0);
    expect(status.stdout).not.toContain(node.read('agent', 'keys', 'etcd-login')!.trim().split(':')[1]);
    const command = /^etcdctl +(.*) endpoint status -w table$/m.exec(status.stdout)![1]!;
    const env = { PATH: process.env.PATH, ETCDCTL_DIAL_TIMEOUT: '30s', ETCDCTL_COMMAND_TIMEOUT: '30s' };
    expect(execFileSync('sh', ['-c', `${command} get app/key`], { env, encoding: 'utf8' })).toContain(
      'value',
    );
  });

  test('a new node receives the password and becomes a voter', async () => {
    const node = cluster.nodes[2]!;
    writeTopology(from);
    expectExit(await run('apply', '-f', cluster.topologyFile), 0);
    await cluster.installTokens([node.name]);
    await node.startAgent();
    expectExit(await run('bootstrap', '--yes'), 0);
    await expectVoters(from);
  });

  test('`upgrade` moves every member to the next minor version', async () => {
    writeTopology(to);
    expectExit(await run('apply', '-f', cluster.topologyFile), 0);
    expectExit(await run('upgrade', '--yes', '--snapshot', join(cluster.dir, 'before.db')), 0);
    await expectVoters(to);
  });

  test('`auth disable` admits clients without a password again', async () => {
    expectExit(await run('auth', 'disable', '--yes'), 0);
    expect((await cluster.etcdctl(['get', 'app/key'])).stdout).toContain('value');
    expectExit(await run('status'), 0);
  });
});

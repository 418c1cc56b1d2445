/** Changes to a cluster whose agents and coordinator log in with a password: `auth enable`, a new node and `upgrade`. */

import { execFileSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { filesContaining } from '../support/files-containing.js';
import {
  type EtcdVersion,
  etcdctlTimeouts,
  expectExit,
  runProgram,
  type TestCluster,
  testCluster,
} from '../support/index.js';
import { rotatingVersion } from '../support/rotation.js';
import { needs } from '../tools/needs.js';
import { installBinaries } from '../worlds/loopback/upgrades.js';

type Variant = readonly [mode: 'require' | 'ignore', from: EtcdVersion, to: EtcdVersion];
const all: readonly Variant[] = [
  ['ignore', '3.5.37', '3.6.18'],
  rotatingVersion<Variant>([
    ['require', '3.3.25', '3.4.23'],
    ['require', '3.6.18', '3.7.5'],
  ]),
];

for (const [mode, from, to] of all)
  describe.runIf(needs(`etcd ${from}`, `etcd ${to}`))(
    `clientCertificates: ${mode}, from etcd ${from} to ${to}`,
    () => {
      let cluster: TestCluster;
      const run = (...args: string[]) => cluster.coordinator(args, { timeoutMs: 300_000 });
      const json = async (...args: string[]) => JSON.parse((await run(...args, '-o', 'json')).stdout);
      const asApp = (...args: string[]) =>
        cluster.etcdctl(['--user', 'app:secret', ...args], [cluster.nodes[0]!]);
      const loginFile = () => join(cluster.stateDir, 'admin', 'etcd-login');

      function writeTopology(): void {
        cluster.writeTopology(
          cluster.topologyText().replace('etcd: {', `etcd: { clientCertificates: ${mode},`),
        );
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
        cluster = await testCluster({ version: from, nodes: 3 });
        for (const node of cluster.nodes) installBinaries(node, from);
        writeTopology();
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
        writeTopology();
        expectExit(await run('apply', '-f', cluster.topologyFile, '--no-converge'), 0);
        await cluster.installTokens([node.name]);
        await node.startAgent();
        expectExit(await run('bootstrap', '--yes'), 0);
        await expectVoters(from);
      });

      test('`upgrade` moves every member to the next minor version', async () => {
        for (const node of cluster.nodes) installBinaries(node, to);
        expectExit(await run('upgrade', '--yes', '--snapshot', join(cluster.dir, 'before.db')), 0);
        await expectVoters(to);
      });

      test('the env command gives etcdctl the password without printing it', async () => {
        const { stdout } = await run('env');
        const script = `${stdout}\n"$0" get key`;
        expectExit(
          await runProgram('/bin/sh', ['-c', script, cluster.binaries.etcdctl], {
            env: { ...etcdctlTimeouts, PATH: process.env.PATH! },
          }),
          0,
        );
        expect(stdout).not.toContain(readFileSync(loginFile(), 'utf8').trim().split(':')[1]);
      });

      test('the password is stored only in private files', () => {
        const password = readFileSync(loginFile(), 'utf8').trim().split(':')[1]!;
        const agentLogins = cluster.nodes.map(({ stateDir }) => join(stateDir, 'keys', 'etcd-login'));
        // etcd before 3.5 writes the password of a new user to its raft log.
        const holders = filesContaining(cluster.dir, [password], /\.(wal|tmp)$/);
        expect(holders.sort()).toEqual([loginFile(), ...agentLogins].sort());
        expect(holders.map((file) => statSync(file).mode & 0o777)).toEqual(holders.map(() => 0o600));
      });

      test('`auth disable` admits clients without a password again', async () => {
        expectExit(await run('auth', 'disable', '--yes'), 0);
        expect((await cluster.etcdctl(['get', 'app/key'])).stdout).toContain('value');
        expectExit(await run('status'), 0);
      });
    },
  );

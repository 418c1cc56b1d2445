/** Existing clusters that enable and disable authentication, by command and by the topology key. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { pasteCommand } from '../support/advice.js';
import {
  clusterForTest,
  expectExit,
  runProgram,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { mockSsh } from '../support/mock-ssh.js';
import { previousRelease, releasedPrograms } from '../support/releases.js';
import { needs } from '../tools/needs.js';
import { pausePatroni, registerPatroni, TestApplication } from '../worlds/loopback/applications.js';
import { UpgradeWorld } from '../worlds/loopback/upgrades.js';

const isOn = async (cluster: TestCluster) =>
  JSON.parse((await cluster.coordinator(['auth', 'status', '-o', 'json'])).stdout).enabled;
const storedKey = ({ stateDir }: TestCluster) =>
  /^authentication: (.*)/m.exec(readFileSync(join(stateDir, 'cluster.yaml'), 'utf8'))?.[1];

function setKey(cluster: TestCluster, value: boolean | undefined): void {
  const text = readFileSync(cluster.topologyFile, 'utf8').replace(/^authentication.*\n/m, '');
  cluster.writeTopology(value === undefined ? text : `${text}authentication: ${value}\n`);
}

const apply = (cluster: TestCluster, ...more: string[]) =>
  cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge', ...more], {
    env: mockSsh(cluster),
    timeoutMs: 300_000,
  });
const converge = (cluster: TestCluster, ...more: string[]) =>
  apply(
    cluster,
    '--converge',
    ...cluster.nodes.flatMap(({ name }) => ['--host', `${name}=${name}`]),
    ...more,
  );

describe.runIf(needs('etcd 3.6.18'))(
  'an open cluster with two Patroni clusters and another application',
  () => {
    let cluster: TestCluster;
    let db1: TestApplication;
    let app: TestApplication;
    const run = (...args: string[]) => cluster.coordinator(args);

    beforeAll(async () => {
      cluster = await testCluster({ version: '3.6.18', healing: '{ watch: 1s }' });
      await cluster.prepare();
      expectExit(await cluster.bootstrap(), 0);
      db1 = new TestApplication(cluster, 'db1');
      app = new TestApplication(cluster, 'app');
      return () => cluster.close();
    });

    test('certs client creates no user, and status notes that the applications are not isolated', async () => {
      const issued = await db1.issue('--for', 'patroni');
      expectExit(issued, 0);
      expect(issued.stdout).toContain('# password: ...');
      expectExit(await new TestApplication(cluster, 'db2').issue('--for', 'patroni'), 0);
      expectExit(await app.issue(), 0);
      for (const scope of ['db1', 'db2'])
        await registerPatroni(cluster, scope, scope === 'db1' ? '3.0.2' : '4.1.6');
      expect((await cluster.etcdctl(['user', 'list'])).stdout).toBe('');
      expect((await cluster.must(['status'])).stdout).toMatch(/not isolated[\s\S]*auth enable/);
    });

    test('neither auth enable nor the key guesses a prefix, and the printed command records one', async () => {
      setKey(cluster, true);
      expectExit(await apply(cluster, '--yes'), 6, 'app: etcd has no user app', 'nothing was changed');
      expectExit(await converge(cluster, '--yes'), 6, 'app: etcd has no user app', 'nothing was changed');
      setKey(cluster, undefined);
      const refused = await run('auth', 'enable', '--yes');
      expectExit(refused, 6);
      expect(refused.stderr).not.toMatch(/etcdctl|db1|db2/);
      const command = /next: +(.*)/.exec(refused.stderr)![1]!;
      expect((await pasteCommand(command)).code).not.toBe(0);
      expectExit(await pasteCommand(`KEY_PREFIX=/orders/; ${command}`), 0);
      expect((await cluster.etcdctl(['user', 'list'])).stdout).toBe('');
    });

    test('auth enable creates the users, stops for the passwords, and finishes once Patroni is paused', async () => {
      const first = await run('auth', 'enable', '--yes');
      expectExit(first, 3, 'patronictl pause --wait db1', 'patronictl pause --wait db2');
      db1.password = JSON.parse(readFileSync(/of db1 are in (\S+)/.exec(first.stderr)![1]!, 'utf8')).password;
      expect(first.stdout + first.stderr).not.toContain(db1.password);
      expectExit(await run('auth', 'enable', '--yes'), 6, 'of db1 are in');
      expect(await isOn(cluster)).toBe(false);
      for (const scope of ['db1', 'db2']) await pausePatroni(cluster, scope, true);
      expectExit(await run('auth', 'enable', '--yes'), 0, 'patronictl resume --wait db2');
      const keys = ['/service/db1/x', '/service/db2/x', '/orders/x', '/app/x'];
      expect([await db1.writable(...keys), await app.writable(...keys)]).toEqual([
        ['/service/db1/x'],
        ['/orders/x'],
      ]);
      expect((await db1.issue()).stdout).toContain(`password: ${db1.password}`);
      expect(storedKey(cluster)).toBeUndefined();
    });

    test.runIf(needs(`release ${previousRelease}`))(
      '0.6.0 still works with the state directory and the users',
      async () => {
        const { coordinator } = await releasedPrograms(previousRelease);
        for (const args of [
          ['auth', 'status'],
          ['certs', 'client', 'db1'],
        ])
          expectExit(
            await runProgram(process.execPath, [coordinator, '--state', cluster.stateDir, ...args]),
            0,
          );
        expect((await db1.issue()).stdout).toContain(`password: ${db1.password}`);
      },
    );

    test('a missing key changes nothing, a changed key needs a confirmation, and the commands update a stored key', async () => {
      expectExit(await apply(cluster, '--yes'), 0);
      setKey(cluster, false);
      expect((await apply(cluster)).code).not.toBe(0);
      expectExit(await apply(cluster, '--dry-run', '--exit-code'), 8);
      expect(await isOn(cluster)).toBe(true);
      for (const change of [apply, converge])
        for (const value of [false, true]) {
          setKey(cluster, value);
          expectExit(await change(cluster, '--yes'), 0);
          expect(await isOn(cluster)).toBe(value);
        }
      expectExit(await run('auth', 'disable', '--yes'), 0, 'also set authentication: false');
      expect(storedKey(cluster)).toBe('false');
      expectExit(await run('auth', 'enable', '--yes'), 0);
      expect(storedKey(cluster)).toBe('true');
    });

    test('status reports a setting that was changed by hand, and apply restores it unless a guard objects', async () => {
      expectExit(await cluster.etcdctl(['auth', 'disable']), 0);
      expect(await run('status')).toMatchObject({
        code: 3,
        stdout: expect.stringContaining('although the topology enables it'),
      });
      await pausePatroni(cluster, 'db1', false);
      expectExit(
        await converge(cluster, '--yes'),
        3,
        'authentication: true is not in effect',
        'patronictl pause --wait db1',
      );
      await pausePatroni(cluster, 'db1', true);
      expectExit(await converge(cluster, '--yes'), 0);
      expect(await isOn(cluster)).toBe(true);
    });

    test('routine defragmentation waits while an old Patroni runs unpaused', async () => {
      cluster.writeTopology(
        `${readFileSync(cluster.topologyFile, 'utf8')}maintenance: { minReclaimableBytes: 1MiB, minReclaimablePercent: 10 }\n`,
      );
      expectExit(await apply(cluster, '--yes'), 0);
      await pausePatroni(cluster, 'db1', false);
      const fill =
        'for at in $(seq 26); do head -c 1000000 /dev/zero | tr "\\0" x | "$ETCDCTL" put /big/$((at % 19)); done';
      const env = `eval "$(coordinator --state ${cluster.stateDir} env)"; ETCDCTL=${cluster.binaries.etcdctl}`;
      expectExit(await pasteCommand(`${env}; ${fill}`), 0);
      const { header } = JSON.parse((await cluster.etcdctl(['put', '/last', 'x', '-w', 'json'])).stdout);
      expectExit(await cluster.etcdctl(['compact', '--physical', String(header.revision)]), 0);
      const pids = cluster.etcdPids();
      const poll = (what: string, isDone: () => Promise<boolean>) =>
        waitFor(
          what,
          async () => (await cluster.etcdctl(['put', '/last', 'x'])).code === 0 && isDone(),
          120_000,
          1_000,
        );
      await poll(
        'every agent to wait',
        async () => (await run('heal', 'status', '-o', 'json')).stdout.match(/"oldPatroni"/g)?.length === 3,
      );
      expect(cluster.etcdPids()).toEqual(pids);
      await pausePatroni(cluster, 'db1', true);
      await poll('every member to be defragmented', async () =>
        cluster.nodes.every(({ name }) => cluster.etcdPids()[name] !== pids[name]),
      );
    });
  },
);

test.runIf(needs('etcd 3.3.25'))(
  'a new cluster is refused if its etcd would serve requests without authentication',
  async (context) => {
    const cluster = await clusterForTest(context, { nodes: 1, version: '3.3.25' });
    setKey(cluster, true);
    const safe = readFileSync(cluster.topologyFile, 'utf8');
    cluster.writeTopology(safe.replace('etcd: {', '$& install: { from: release, version: 3.5.5 },'));
    expectExit(
      await converge(cluster, '--yes'),
      6,
      'authentication: true',
      'becomes inconsistent',
      'nothing was changed',
    );
    cluster.writeTopology(safe);
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 6, 'authentication: true', 'enable-v2: false');
    cluster.writeTopology(safe.replace('etcd: {', '$& options: { enable-v2: false },'));
    expectExit(await apply(cluster), 0);
    expectExit(await cluster.bootstrap(), 0);
    const app = new TestApplication(cluster, 'app');
    expectExit(await app.issue(), 0);
    expect(await app.writable('/app/x', '/other/x')).toEqual(['/app/x']);
  },
);

describe.runIf(needs('etcd 3.4.23', 'etcd 3.5.37'))('with the key and etcd 3.4', () => {
  const subject = new UpgradeWorld();
  beforeAll(() => subject.start('3.4.23'));

  test('an upgrade to 3.5 finishes before authentication is enabled again', async () => {
    const { cluster } = subject.world;
    setKey(cluster, true);
    expectExit(await apply(cluster, '--yes'), 0);
    const app = new TestApplication(cluster, 'app');
    expectExit(await app.issue('--for', 'patroni'), 0);
    await subject.select('3.5.37');
    setKey(cluster, true);
    expectExit(await converge(cluster, '--yes'), 6, /next: .* auth disable/);
    expectExit(await subject.run('auth', 'disable', '--yes'), 0);
    const { stdout } = await converge(cluster, '--yes', '-o', 'json');
    expect(JSON.parse(stdout).stages.map(({ name }: { name: string }) => name)).toEqual([
      'apply',
      'upgrade',
      'authentication',
    ]);
    await subject.expectVersions('3.5.37', '3.5.37', '3.5.37');
    expect(await app.writable('/service/app/x', '/other')).toEqual(['/service/app/x']);
  });
});

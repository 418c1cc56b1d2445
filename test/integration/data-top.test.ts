/** `coordinator data top` with real etcd: a key whose history fills the database, and clients that read a large range. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectKeyClient, prefixRange } from '@etcd-agent/etcd';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  clusterForTest,
  type EtcdVersion,
  etcdctlTimeouts,
  expectExit,
  kill,
  runProgram,
  sleep,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { needs } from '../tools/needs.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';

const waitMs = 120_000;
const hotKey = '/service/pg/hot-\x1b[2Jkey';
const hotText = '/service/pg/hot-\\x1b[2Jkey';
const secrets = /classified|hunter2/;
const filler = (bytes: number) => 'classified'.repeat(bytes / 10);
const top = (cluster: TestCluster, ...more: string[]) =>
  cluster.coordinator(['data', 'top', '--sample', '1s', ...more]);

const all: readonly (readonly [EtcdVersion, 'password' | 'certificate'])[] = [
  ['3.4.23', 'password'],
  ['3.7.5', 'certificate'],
];

describe.each(all.filter(([version]) => needs(`etcd ${version}`)))(
  'etcd %s, with a client that is identified by its %s',
  (version, login) => {
    let cluster: TestCluster;
    let env: Record<string, string>;
    const user = 'billing-app';
    const asApp = (args: readonly string[], stdin = '') =>
      runProgram(cluster.binaries.etcdctl, args, { env, stdin });
    const json = async () => JSON.parse((await top(cluster, '-o', 'json')).stdout);

    beforeAll(async () => {
      cluster = await testCluster({ version, nodes: 1 });
      cluster.writeTopology(cluster.topologyText().replace('etcd: {', 'etcd: { quotaBackendBytes: 80MiB,'));
      await cluster.prepare();
      expectExit(await cluster.bootstrap(), 0);
      env = { ...(await cluster.etcdctlVariables()), ...etcdctlTimeouts };
      if (login === 'password') {
        expectExit(await cluster.etcdctl(['user', 'add', `${user}:hunter2`]), 0);
        await cluster.must(['auth', 'enable', '--yes']);
        expectExit(await cluster.etcdctl(['user', 'grant-role', user, 'root']), 0);
        env.ETCDCTL_USER = `${user}:hunter2`;
      } else {
        const out = join(cluster.dir, 'app');
        await cluster.must(['certs', 'client', user, '--cn', '--out', out]);
        Object.assign(env, {
          ETCDCTL_CERT: join(out, 'client.pem'),
          ETCDCTL_KEY: join(out, 'client-key.pem'),
        });
      }
      for (const key of 'abc') expectExit(await asApp(['put', `/archive/${key}`], filler(1_000_000)), 0);
      return () => cluster.close();
    });

    test('an idle cluster has no current writes, and status does not suggest the command', async () => {
      const outcome = await top(cluster);
      expectExit(outcome, 0, 'Sampling writes for 1 s', 'only reads above 100 ms');
      expect(outcome.stdout).toMatch(/^Writes now .*: none$/m);
      expect((await cluster.coordinator(['status'])).stdout).not.toContain('data top');
    });

    test('a key that is written through transactions is shown with its rate and its writer', async () => {
      let isDone = false;
      const writing = (async () => {
        while (!isDone) await asApp(['txn'], '\nput /registry/leases/node1 classified\n\nget other\n\n');
      })();
      const row = await waitFor(
        'a sample with a write',
        async () =>
          (await json()).writes.keys.rows.find(
            ({ sampledWrites }: { sampledWrites: number }) => sampledWrites > 0,
          ),
        waitMs,
      ).finally(() => {
        isDone = true;
      });
      await writing;
      expect(row).toMatchObject({
        name: '/registry/leases/node1',
        user,
        sampledBytes: 32 * row.sampledWrites,
      });
    });

    test('clients that read a large range are shown, with their address if etcd logs it', async () => {
      const node = cluster.nodes[0]!;
      const logged =
        version === '3.4.23'
          ? /read-only range .*archive.*size:3\d{6}/
          : /request stats.*size":3\d{6}.*archive/;
      await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
      let isDone = false;
      const connection = {
        ...(await etcdCredentials(cluster)),
        endpoint: node.clientURL,
        deadlineMs: waitMs,
      };
      const client = await connectKeyClient({ ...connection, responseBytesMax: 4 * 1024 ** 2 });
      const read = () => client.pageWithValues(prefixRange(Buffer.from('/archive/')), 10, '0');
      await read();
      const reading = Array.from({ length: 6 }, async () => {
        while (!isDone) await read();
      });
      // Running etcd only for short periods makes a read slow at any size and on any machine.
      const pid = node.etcdPid()!;
      const runBriefly = async () => {
        kill(pid, 'SIGCONT');
        await sleep(5);
        kill(pid, 'SIGSTOP');
        return logged.test(node.read('agent', 'etcd.log')!);
      };
      await waitFor('a slow read in the log', runBriefly, waitMs, 350).finally(() => {
        isDone = true;
        kill(pid, 'SIGCONT');
      });
      await Promise.all(reading);
      client.close();
      await cluster.must(['heal', 'resume']);
      const outcome = await top(cluster);
      const address = version === '3.4.23' ? '-' : String.raw`127\.0\.0\.1\S*`;
      expect(outcome.stdout).toMatch(
        new RegExp(`^etcd0 +${address} +\\d+ +2.86 MiB .* /archive/ \\(prefix\\)$`, 'm'),
      );
      expect(outcome.stderr.includes('does not log client addresses')).toBe(version === '3.4.23');
    });

    test('a key whose history fills the database is named with its writer, even after NOSPACE has stopped it', async () => {
      const put = () => asApp(['put', hotKey], filler(1_000_000));
      // This reaches 70% of the quota. The WAL rolls over before the rest is used.
      for (let count = 1; count <= 57; count++) {
        expectExit(await put(), 0);
        // Large values leave a varying number of free pages behind, which count against the quota.
        if (count % 26 === 0) expectExit(await asApp(['defrag']), 0);
      }
      const advises = async () => {
        const { stdout } = await cluster.coordinator(['status']);
        return !stdout.includes('NOSPACE') && / data top\b/.test(stdout);
      };
      await waitFor('a suggestion before the alarm', advises, waitMs);
      await waitFor('NOSPACE', async () => (await put()).stderr.includes('space exceeded'), waitMs);
      const status = await cluster.coordinator(['status']);
      expectExit(status, 3);
      expect(status.stdout).toMatch(/ data top\b/);

      const { keys, prefixes, users } = (await json()).writes;
      expect(keys.rows[0]).toMatchObject({ name: hotText, user, otherUsers: false, sampledWrites: 0 });
      expect(keys.rows[0].writes).toBeGreaterThanOrEqual(57);
      expect(keys.rows[0].bytes).toBe(keys.rows[0].writes * (1_000_000 + hotKey.length));
      expect(prefixes.rows.slice(0, 2)).toMatchObject([
        { name: '/service/pg/' },
        { name: '/archive/', writes: 3 },
      ]);
      expect(users.rows[0].name).toBe(user);
      const { stdout, stderr } = await top(cluster);
      expect(stdout).toContain(`${user}  ${hotText}`);
      expect(stdout + stderr).not.toContain('\x1b');
      expect(stdout + stderr + JSON.stringify(await json())).not.toMatch(secrets);
    });

    test('the keys and the user are in no event, agent log, audit entry or support bundle', async () => {
      const file = join(cluster.dir, 'bundle.tar.gz');
      await cluster.must(['support-bundle', file]);
      const bundle = execFileSync('tar', ['xzOf', file], { encoding: 'utf8', maxBuffer: 64 * 1024 ** 2 });
      const audit = (await cluster.must(['audit', 'list', '-o', 'json'])).stdout;
      const keys = /.*(pg\/hot|leases\/node1|\/archive\/|classified|hunter2).*/;
      for (const text of [bundle, audit, cluster.nodes[0]!.agentLog()]) {
        expect(keys.exec(text)?.[0]).toBeUndefined();
        // The audit log records `certs client`, which names the certificate.
        if (login === 'password') expect(new RegExp(`.*${user}.*`).exec(text)?.[0]).toBeUndefined();
      }
    });

    test("Ctrl-C stops the command and the agent's worker", async () => {
      const pid = cluster.nodes[0]!.agentPid;
      const etcdPid = cluster.nodes[0]!.etcdPid();
      const hasWorker = () =>
        readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')
          .trim()
          .split(' ')
          .some((child) => Number(child) > 0 && Number(child) !== etcdPid);
      const running = cluster.startCoordinator(['data', 'top', '--sample', '5m']);
      await waitFor('the worker', hasWorker, waitMs);
      running.kill('SIGINT');
      expectExit(await running.ended, 130);
      await waitFor('the worker to exit', () => !hasWorker(), 60_000);
    });

    test.for(['--sample=6m', '--sample=5', '--limit=0', '--since=x'])(
      '%s is a usage error',
      async (option) => {
        expectExit(await top(cluster, option), 2, 'Expected a');
      },
    );
  },
);

test('if one agent is stopped and another member is down, the writes are read on the third node', async (context) => {
  const cluster = await clusterForTest(context);
  const third = cluster.node('etcd2');
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
  await cluster.node('etcd0').terminateAgent();
  kill(cluster.node('etcd1').etcdPid()!, 'SIGSTOP');
  await waitFor(
    'a write',
    async () => (await cluster.etcdctl(['put', 'late', '1'], [third])).code === 0,
    waitMs,
  );
  const outcome = await top(cluster);
  expectExit(outcome, 3, 'etcd0');
  expect(outcome.stdout).toContain('WAL of etcd2');
  expect(outcome.stdout).toMatch(/ late$/m);
});

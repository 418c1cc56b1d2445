/** CA rotation with new keys on a running cluster, while clients with different CA bundles write. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCertificate, splitCertificates } from '@etcd-agent/pki';
import { beforeAll, expect, test } from 'vitest';
import { describeOutcome, expectExit, rotatingEtcd, runProgram, waitFor } from '../support/index.js';
import { expectNoRejections } from '../worlds/loopback/availability.js';
import { type EtcdCredentials, etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { Writer } from '../worlds/loopback/writer.js';

let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start({ version: rotatingEtcd('3.5.30') });
  return () => world.close();
});

const rotate = (...more: string[]) =>
  world.cluster.coordinator(['certs', 'rotate-ca', '--yes', ...more], { timeoutMs: 180_000 });

/** Returns the issuer names of the members' server and peer certificates. */
const issuers = () =>
  world.nodes.flatMap(({ confDir }) =>
    ['etcd.pem', 'peer.pem'].map(
      (file) => readCertificate(readFileSync(join(confDir, file), 'utf8')).issuerCN,
    ),
  );

const isNew = (name: string) => / G\d+$/.test(name);

/** Returns, for each member, whether it accepts a client with these files. */
async function isAccepted(files: string): Promise<boolean[]> {
  const { cluster, nodes } = world;
  const env = {
    ETCDCTL_API: '3',
    ETCDCTL_CACERT: join(files, 'ca.pem'),
    ETCDCTL_CERT: join(files, 'client.pem'),
    ETCDCTL_KEY: join(files, 'client-key.pem'),
  };
  return Promise.all(
    nodes.map(async ({ clientURL: ETCDCTL_ENDPOINTS }) => {
      const args = ['get', 'x', '--command-timeout=3s'];
      return (
        (await runProgram(cluster.binaries.etcdctl, args, { env: { ...env, ETCDCTL_ENDPOINTS } })).code === 0
      );
    }),
  );
}

test('clients that trust the old CA, both CAs or only the new CA keep writing during a rotation', async () => {
  const { cluster } = world;
  const app = join(cluster.dir, 'app');
  await cluster.must(['certs', 'client', 'app', '--out', app]);
  const before = await cluster.coordinator(['certs', 'rotate-ca', '--dry-run']);
  expect(before.stdout, describeOutcome(before)).toContain('restart etcd0, etcd1, etcd2');
  const others: Writer[] = [];
  // The round's own writer uses the operator's files from before the rotation.
  await world.roundWithoutOutage(async () => {
    const rotated = rotate();
    await waitFor('certificates from the new CA', async () => issuers().every(isNew), 60_000, 20);
    const both = await etcdCredentials(cluster);
    const [next] = splitCertificates(both.ca) as [string, string];
    const start = (prefix: string, credentials: EtcdCredentials) =>
      Writer.start(cluster, prefix, cluster.nodes, credentials);
    others.push(await start('both/', both), await start('next/', { ...both, ca: next }));
    const outcome = await rotated;
    expectExit(outcome, 0);
    expect(outcome.stderr).toMatch(/applications that need new certificates: app\n/);
  });
  for (const writer of others) {
    await writer.waitForWrites(cluster.nodes.length);
    const each = await writer.stop();
    expectNoRejections(each);
    await world.expectWritesKept(each);
  }
  expectExit(await cluster.coordinator(['status']), 0);
  // The daily timer has nothing to renew, and no restart is pending.
  expect((await cluster.must(['certs', 'renew', '--due'])).stdout).toContain('no certificate was renewed');
  expect((await cluster.must(['restart', '--pending'])).stdout).toContain('no member has a pending restart');
  expect(await isAccepted(app)).toEqual([true, true, true]);
});

test('after --finish, members reject a client that still has a certificate from the old CA', async () => {
  const { cluster } = world;
  const [app, other] = ['app', 'other'].map((name) => join(cluster.dir, name)) as [string, string];
  await cluster.must(['certs', 'client', 'other', '--out', other]);
  const again = await rotate('--stolen');
  expect(again.code, describeOutcome(again)).toBe(6);
  const finished = await rotate('--finish');
  expectExit(finished, 0);
  await cluster.must(['restart', '--pending', '--yes']);
  expect(await isAccepted(app)).toEqual([false, false, false]);
  expect(await isAccepted(other)).toEqual([true, true, true]);
  expect(existsSync(join(cluster.stateDir, 'ca', 'rotation.json'))).toBe(false);
  expect((await rotate('--finish')).code).toBe(6);
  expectExit(await cluster.coordinator(['status']), 0);
});

test('rotate-ca --stolen resumes after being killed at each step, and members stop trusting the old CAs', async () => {
  const { cluster } = world;
  const oldClient = join(cluster.dir, 'former');
  await cluster.must(['certs', 'client', 'former', '--out', oldClient]);
  const steps = ['Issue and test', 'Install the agent', 'Install the etcd', 'Restart '];
  let writer: Writer | undefined;
  await world.expectQuorumDuring(async () => {
    for (const step of steps)
      for (const end of [' ...', ': done (']) {
        const running = cluster.startCoordinator(['certs', 'rotate-ca', '--stolen', '--yes']);
        let killed = false;
        running.onLine((line) => {
          if (killed || !line.startsWith(step) || !line.includes(end)) return;
          killed = true;
          running.kill('SIGKILL');
        });
        const outcome = await running.ended;
        expect(killed, `${step}${end} ${describeOutcome(outcome)}`).toBe(true);
        // At this point every member presents a certificate from the new CA.
        if (step === 'Install the etcd' && end !== ' ...') writer ??= await Writer.start(cluster, 'stolen/');
      }
    expectExit(await rotate('--stolen'), 0);
  });
  await writer!.waitForWrites(cluster.nodes.length);
  const written = await writer!.stop();
  expectNoRejections(written);
  await world.expectWritesKept(written);
  expect(issuers().every((name) => name.endsWith(' G3'))).toBe(true);
  expect(await isAccepted(oldClient)).toEqual([false, false, false]);
  expectExit(await cluster.coordinator(['restart', '--pending', '--yes']), 0);
  expectExit(await cluster.coordinator(['status']), 0);
});

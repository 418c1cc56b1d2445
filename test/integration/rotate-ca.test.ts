/** CA rotation with new keys on a running cluster, while clients with different CA bundles write. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCertificate, splitCertificates } from '@etcd-agent/pki';
import { beforeAll, expect, test } from 'vitest';
import { describeOutcome, expectExit, rotatingEtcdVersion, waitFor } from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import { expectNoRejections } from '../worlds/loopback/availability.js';
import {
  type ClientTlsFiles,
  issueClientCertificate,
  probeReadAccess,
} from '../worlds/loopback/client-access.js';
import { type EtcdCredentials, etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { openWatch } from '../worlds/loopback/open-watch.js';
import { BackgroundWriter } from '../worlds/loopback/writer.js';

let world: HealingWorld;
/** A client whose certificate predates the first rotation. */
let app: ClientTlsFiles;

beforeAll(async () => {
  world = await HealingWorld.start({ healing: { hang: '1m' }, version: rotatingEtcdVersion('3.5.30') });
  return () => world.close();
});

const rotate = (...more: string[]) =>
  world.cluster.coordinator(['certs', 'rotate-ca', '--yes', ...more], { timeoutMs: 300_000 });

/** Returns the issuer names of the members' server and peer certificates. */
const issuers = () =>
  world.nodes.flatMap(({ confDir }) =>
    ['etcd.pem', 'peer.pem'].map(
      (file) => readCertificate(readFileSync(join(confDir, file), 'utf8')).issuerCN,
    ),
  );

const isNew = (name: string) => / G\d+$/.test(name);

test('clients that trust the old CA, both CAs or only the new CA keep writing during a rotation', async () => {
  const { cluster } = world;
  app = await issueClientCertificate(cluster, 'app');
  const before = await cluster.coordinator(['certs', 'rotate-ca', '--dry-run']);
  expect(before.stdout, describeOutcome(before)).toContain('restart etcd0, etcd1, etcd2');
  const others: BackgroundWriter[] = [];
  // The round's own writer uses the operator's files from before the rotation.
  await world.roundWithoutOutage(async () => {
    const rotated = rotate();
    await waitFor('certificates from the new CA', async () => issuers().every(isNew), 180_000, 100);
    const both = await etcdCredentials(cluster);
    const [next] = splitCertificates(both.ca) as [string, string];
    const start = (prefix: string, credentials: EtcdCredentials) =>
      BackgroundWriter.start(cluster, prefix, cluster.nodes, credentials);
    others.push(await start('both/', both), await start('next/', { ...both, ca: next }));
    const outcome = await rotated;
    expectExit(outcome, 0);
    expect(outcome.stderr.match(/^Restart etcd\d: done/gm)).toHaveLength(3);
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
  expect(await probeReadAccess(cluster, app)).toEqual(['ok', 'ok', 'ok']);
});

test('after --finish, members reject a client that still has a certificate from the old CA', async () => {
  const { cluster } = world;
  const other = await issueClientCertificate(cluster, 'other');
  const rerun = await rotate('--stolen');
  expect(rerun.code, describeOutcome(rerun)).toBe(6);
  expectExit(await rotate('--finish'), 6, 'certs client app');
  const read = (file: string) => readFileSync(file, 'utf8');
  const watch = await openWatch(cluster, { cert: read(app.ETCDCTL_CERT), key: read(app.ETCDCTL_KEY) });
  const killed = cluster.startCoordinator([
    'certs',
    'rotate-ca',
    '--finish',
    '--yes',
    '--disconnect-clients',
  ]);
  killed.onLine((line) => {
    if (/^Restart etcd\d: done/.test(line)) killed.kill('SIGKILL');
  });
  expect((await killed.ended).signal).toBe('SIGKILL');
  expectExit(await rotate('--finish'), 0);
  await watch.expectClosed();
  // With the current CA file, only the members can reject the connection.
  expect(await probeReadAccess(cluster, { ...app, ETCDCTL_CACERT: other.ETCDCTL_CACERT })).toEqual([
    'rejected',
    'rejected',
    'rejected',
  ]);
  expect(await probeReadAccess(cluster, other)).toEqual(['ok', 'ok', 'ok']);
  expect(existsSync(join(cluster.stateDir, 'ca', 'rotation.json'))).toBe(false);
  expect((await rotate('--finish')).code).toBe(6);
  expectExit(await cluster.coordinator(['status']), 0);
});

const steps = ['Issue and test', 'Install the agent', 'Install the etcd', 'Restart '];
const killPoints = rotatingSample(
  steps.flatMap((step) => [new RegExp(`^${step}.* \\.{3}`), new RegExp(`^${step}.*: done`)]),
  4,
);

test('rotate-ca --stolen resumes after being killed, and members stop trusting the old CAs', async () => {
  const { cluster } = world;
  const oldClient = await issueClientCertificate(cluster, 'previous');
  let starting: Promise<BackgroundWriter> | undefined;
  const rotateUntil = (killPoint?: RegExp) => {
    const running = cluster.startCoordinator(['certs', 'rotate-ca', '--stolen', '--yes'], {
      timeoutMs: 300_000,
    });
    running.onLine((line) => {
      if (killPoint?.test(line)) running.kill('SIGKILL');
      // At this point every member presents a certificate from the new CA.
      if (/^Install the etcd.*: done/.test(line)) starting ??= BackgroundWriter.start(cluster, 'stolen/');
    });
    return running.ended;
  };
  await world.expectQuorumDuring(async () => {
    for (const killPoint of killPoints) {
      const outcome = await rotateUntil(killPoint);
      expect(outcome.signal, `${killPoint} ${describeOutcome(outcome)}`).toBe('SIGKILL');
    }
    expectExit(await rotateUntil(), 0);
  });
  const writer = await starting!;
  await writer.waitForWrites(cluster.nodes.length);
  const written = await writer.stop();
  expectNoRejections(written);
  await world.expectWritesKept(written);
  expect(issuers().every((name) => name.endsWith(' G3'))).toBe(true);
  const { ETCDCTL_CACERT } = await cluster.etcdctlVariables();
  expect(await probeReadAccess(cluster, { ...oldClient, ETCDCTL_CACERT: ETCDCTL_CACERT! })).toEqual([
    'rejected',
    'rejected',
    'rejected',
  ]);
  expect((await cluster.must(['restart', '--pending'])).stdout).toContain('no member has a pending restart');
  expectExit(await cluster.coordinator(['status']), 0);
});

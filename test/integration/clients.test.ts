/** Application client certificates, their revocation, etcd authentication, and the reports on rejected clients. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createCsr, generateKey, readCertificate } from '@etcd-agent/pki';
import type { Problem } from '@etcd-agent/protocol';
import { beforeAll, expect, test } from 'vitest';
import {
  describeOutcome,
  expectExit,
  rotatingEtcdVersion,
  type TestNode,
  waitFor,
} from '../support/index.js';
import {
  acceptsTls,
  type ClientTlsFiles,
  issueClientCertificate,
  probeReadAccess,
} from '../worlds/loopback/client-access.js';
import { etcdCredentials, etcdctl } from '../worlds/loopback/etcd-access.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { openWatch } from '../worlds/loopback/open-watch.js';

let world: HealingWorld;

beforeAll(async () => {
  world = await HealingWorld.start({ healing: { hang: '1m' }, version: rotatingEtcdVersion('3.5.30') });
  return () => world.close();
});

const client = (name: string, ...flags: string[]) => issueClientCertificate(world.cluster, name, ...flags);
const reads = (files: ClientTlsFiles, key?: string) => probeReadAccess(world.cluster, files, key);
const all = (response: string) => world.nodes.map(() => response);

async function inspect(...args: string[]) {
  const { stdout } = await world.cluster.must([...args, '-o', 'json']);
  return JSON.parse(stdout) as { problems: Problem[]; rejectedClients: object[]; refusedRequests: object[] };
}

/** Opens a TCP connection to the client port, sends `text`, and waits until it is closed. */
function send({ clientURL }: TestNode, text: string): Promise<unknown> {
  const { hostname, port } = new URL(clientURL);
  const socket = connect(Number(port), hostname).end(text).resume();
  return new Promise((resolve) => socket.on('error', () => socket.destroy()).on('close', resolve));
}

test('our own probes and TCP health checks are neither rejected clients nor refused requests', async () => {
  const { cluster, nodes } = world;
  for (const command of [['status'], ['certs', 'renew'], ['restart', nodes[0]!.name, '--yes']]) {
    await cluster.must(command);
    await Promise.all(nodes.flatMap((node) => [1, 2, 3, 4].map(() => send(node, ''))));
    expect((await inspect('status')).rejectedClients, command.join(' ')).toEqual([]);
  }
  for (const { name } of nodes) expect((await inspect('explain', name)).refusedRequests).toEqual([]);
});

test('status names rejected clients during a flood, stays healthy, and prints a fix that works', async () => {
  const { cluster, nodes } = world;
  const [node, flooded] = nodes as [TestNode, TestNode];
  const { ca } = await etcdCredentials(cluster);
  for (let attempt = 0; attempt < 3; attempt++)
    expect(await acceptsTls(node.clientURL, { ca, cert: '', key: '' })).toBe(false);
  const flood = async (count: number) => {
    for (let sent = 0; sent < count; sent++) await send(flooded, 'GET /health HTTP/1.1\r\n\r\n');
  };
  await Promise.all([1, 2, 3, 4].map(() => flood(500)));
  const [status] = await Promise.all([inspect('status'), flood(2_000)]);
  expect(status).toMatchObject({ verdict: 'serving' });
  const notes = status.problems.filter(({ id }) => id === 'clientsRejected');
  expect(notes).toMatchObject([{ severity: 'note', nodes: [node.name, flooded.name] }]);
  expect(notes[0]!.detail?.split('\n')).toEqual([
    expect.stringMatching(/^a client at 127\S+ does not use TLS \(\d{3,} times, last \d+s ago\)$/),
    expect.stringMatching(/^a client at 127\S+ sends no certificate \(3 times, /),
  ]);
  const name = notes[0]!.alternatives[0]!.command!.split(' certs client ')[1]!;
  expect(await reads(await client(name))).toEqual(all('ok'));
  await cluster.must(['certs', 'revoke', name, '--yes']);
});

test('a client certificate, with a generated key or from a CSR, is accepted until it is revoked', async () => {
  const { cluster, nodes } = world;
  const app = await client('app');
  const own = join(cluster.dir, 'own-key.pem');
  const key = await generateKey({ algo: 'ecdsa', size: 256 });
  writeFileSync(own, key);
  const csr = join(cluster.dir, 'own.csr');
  writeFileSync(csr, await createCsr({ key, subject: { CN: 'root', names: [] } }));
  const other = { ...(await client('own', '--csr', csr)), ETCDCTL_KEY: own };
  const certificate = readCertificate(readFileSync(other.ETCDCTL_CERT, 'utf8'));
  // The subject in the CSR is ignored.
  expect(certificate).toMatchObject({
    subject: { CN: 'own' },
    usages: expect.arrayContaining(['client auth']),
  });
  expect(certificate.usages).not.toContain('server auth');
  expect([await reads(app), await reads(other)]).toEqual([all('ok'), all('ok')]);

  const offlineNode = nodes[2]!;
  await offlineNode.terminateAgent();
  const revoked = await cluster.coordinator(['certs', 'revoke', 'app', '--yes']);
  expect(revoked.code, describeOutcome(revoked)).toBe(3);
  expect(revoked.stderr).toContain(`${offlineNode.name} does not enforce the revocation yet`);
  expect(await reads(app)).toEqual(['rejected', 'rejected', 'ok']);
  await offlineNode.startAgent();
  // The daily timer runs this command.
  await cluster.must(['certs', 'renew', '--due']);
  expect([await reads(app), await reads(other)]).toEqual([all('rejected'), all('ok')]);

  // The revoked key may be compromised, so it is not reused.
  const previousKey = readFileSync(app.ETCDCTL_KEY, 'utf8');
  expect(await reads(await client('app'))).toEqual(all('ok'));
  expect(readFileSync(app.ETCDCTL_KEY, 'utf8')).not.toBe(previousKey);
});

test('the pending restart closes the watch of a client that was revoked while an agent was down', async () => {
  const { cluster, nodes } = world;
  const { ETCDCTL_CERT, ETCDCTL_KEY } = await client('watcher');
  const [cert, key] = [ETCDCTL_CERT, ETCDCTL_KEY].map((file) => readFileSync(file, 'utf8'));
  const watch = await openWatch(cluster, { cert: cert!, key: key! });
  await nodes[2]!.terminateAgent();
  const revoke = () => cluster.coordinator(['certs', 'revoke', 'watcher', '--yes']);
  expectExit(await revoke(), 3, 'restart --pending');
  await watch.expectServed();
  await nodes[2]!.startAgent();
  await cluster.must(['certs', 'renew', '--due']);
  expect((await cluster.coordinator(['status'])).stdout).toContain('connections from before a revocation');
  await cluster.must(['restart', '--pending', '--yes']);
  await watch.expectClosed();
  const pids = cluster.etcdPids();
  expectExit(await revoke(), 0);
  expect(cluster.etcdPids()).toEqual(pids);
});

test('a corrupt CRL is repaired, and the members accept clients again', async () => {
  const [node] = world.nodes as [TestNode];
  const app = await client('app');
  writeFileSync(join(node.confDir, 'etcd.crl'), 'damaged');
  await waitFor(
    'the member to accept clients again',
    async () => (await reads(app)).every((response) => response === 'ok'),
    60_000,
    1_000,
  );
});

test('auth enable requires a user for every client, and a wiped member rejoins with auth enabled', async () => {
  const { cluster, nodes } = world;
  const [node, other] = nodes as [TestNode, TestNode];
  const app = await client('app');
  await cluster.must(['certs', 'revoke', 'own', '--yes']);
  const refused = await cluster.coordinator(['auth', 'enable', '--yes']);
  expect(refused.code, describeOutcome(refused)).toBe(6);
  expect(refused.stderr).toContain('app: etcd has no user app');
  const query = (...args: string[]) => etcdctl(cluster, other, args);
  const isOld = cluster.binaries.version.startsWith('3.3.');
  await query('user', 'add', ...(isOld ? ['app:unknown'] : ['app', '--no-password']));
  await query('role', 'add', 'app');
  await query('role', 'grant-permission', 'app', 'readwrite', '--prefix=true', 'app/');
  await query('user', 'grant-role', 'app', 'app');
  expectExit(await cluster.coordinator(['auth', 'enable', '--yes']), 0);
  expect([await reads(app), await reads(app, 'others/x')]).toEqual([all('ok'), all('denied')]);
  const denied = { method: 'Range', code: 'PermissionDenied', count: 1 };
  expect((await inspect('explain', other.name)).refusedRequests).toMatchObject([denied]);
  expect((await cluster.must(['explain', other.name])).stdout).toContain('1 Range (PermissionDenied)');
  const id = await world.memberId(node);
  await world.round(() => wipeDataDir(node, 'killed'), { repaired: [node] });
  world.expectRepaired(node, 'rejoinDataGone', id);
  expectExit(await cluster.coordinator(['status']), 0);
  expectExit(await cluster.coordinator(['auth', 'disable', '--yes']), 0);
  expect(await reads(app, 'others/x')).toEqual(all('ok'));
});

test('renewing a client certificate keeps its key and original options', async () => {
  const { cluster } = world;
  const out = join(cluster.dir, 'db');
  await cluster.must(['certs', 'client', 'db', '--for', 'patroni', '--expiry', '2400h', '--out', out]);
  const read = () => readCertificate(readFileSync(join(out, 'client.pem'), 'utf8'));
  const before = read();
  expect(before.subject.CN).toBe('');
  const rerun = await cluster.must(['certs', 'client', 'db']);
  expect(rerun.stdout).toContain('# username: db');
  const { serial, subject, notBefore, notAfter, publicKeySha256 } = read();
  expect(serial).not.toBe(before.serial);
  expect([subject.CN, publicKeySha256]).toEqual(['', before.publicKeySha256]);
  expect(notAfter.getTime() - notBefore.getTime()).toBe(2_400 * 3_600_000);
  const months = await cluster.coordinator(['certs', 'client', 'db', '--expiry', '12m']);
  expectExit(months, 2, '--expiry is 12 minutes; for 12 months, use 365d', '--expiry 720s');
  await cluster.must(['certs', 'client', 'db', '--expiry', '720s']);
  await cluster.must(['certs', 'client', 'db', '--expiry', '365d']);
});

test('an invalid name, CSR or expiry, or a foreign output directory, is refused and nothing is written', async () => {
  const { cluster } = world;
  const file = join(cluster.dir, 'strange');
  writeFileSync(file, 'x'.repeat(100_000));
  const attempt = (...args: string[]) => cluster.coordinator(['certs', 'client', ...args]);
  for (const [args, why] of [
    [['../app'], 'is not a valid name'],
    [['strange', '--csr', file], 'the limit is 16384'],
    [['strange', '--csr', `${file}.none`], 'ENOENT'],
    [['strange', '--expiry', '3 days'], 'bad expiry'],
  ] as const) {
    const outcome = await attempt(...args, '--out', join(cluster.dir, 'nothing'));
    expect(outcome.code, describeOutcome(outcome)).toBe(2);
    expect(outcome.stderr).toContain(why);
  }
  const foreign = join(cluster.dir, 'foreign');
  mkdirSync(foreign);
  writeFileSync(join(foreign, 'client-key.pem'), 'precious');
  expect((await attempt('strange', '--out', foreign)).code).toBe(6);
  expect(readFileSync(join(foreign, 'client-key.pem'), 'utf8')).toBe('precious');
  expect((await cluster.must(['certs', 'list'])).stdout).not.toContain('strange');
  expect((await cluster.coordinator(['certs', 'revoke', 'strange', '--yes'])).code).toBe(2);
});

/** etcd keeps rejecting revoked application, node and operator certificates, whichever copy of the state is used. */

import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCertificate } from '@etcd-agent/pki';
import { beforeAll, expect, test } from 'vitest';
import {
  expectExit,
  fingerprintDirectory,
  rotatingEtcdVersion,
  runProgram,
  type TestCluster,
  type TestNode,
  testCluster,
} from '../support/index.js';
import { previousRelease, releasedPrograms } from '../support/releases.js';
import { needs } from '../tools/needs.js';
import { acceptsTls } from '../worlds/loopback/client-access.js';
import { powerOff } from '../worlds/loopback/faults.js';
import { openWatch } from '../worlds/loopback/open-watch.js';
import { expectRetired, movedDataDirs } from '../worlds/loopback/retirement.js';

let cluster: TestCluster;
const path = (name: string) => join(cluster.dir, name);
const encryptedExportArgs = (file: string) => [path(file), '--passphrase-file', path('passphrase')];

beforeAll(async () => {
  cluster = await testCluster({
    version: rotatingEtcdVersion('3.6.18'),
    healing: '{ watch: 1s, hold: 1s, removed: 1s, stopped: 1s }',
  });
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  writeFileSync(path('passphrase'), 'correct horse battery staple\n');
  return () => cluster.close();
});

function credentials(certificates: string, name: string, keys = certificates) {
  return {
    cert: readFileSync(join(certificates, `${name}.pem`), 'utf8'),
    key: readFileSync(join(keys, `${name}-key.pem`), 'utf8'),
    isPeer: name === 'peer',
  };
}
type Credentials = ReturnType<typeof credentials>;

const ofNode = ({ stateDir }: TestNode) =>
  ['etcd', 'peer', 'etcd-client'].map((name) =>
    credentials(join(stateDir, 'certificates'), name, join(stateDir, 'keys')),
  );

async function application(name: string): Promise<Credentials> {
  await cluster.must(['certs', 'client', name, '--out', path(name)]);
  return credentials(path(name), 'client');
}

/** For each certificate, the number of members that answer a request on a new connection. */
function accepting(
  all: readonly Credentials[],
  { nodes }: Pick<TestCluster, 'nodes'> = cluster,
): Promise<number[]> {
  const responds = (node: TestNode, { cert, key, isPeer }: Credentials) => {
    const ca = node.read('etc', isPeer ? 'peer-ca.pem' : 'etcd-root-ca.pem')!;
    return acceptsTls(isPeer ? node.peerURL : node.clientURL, { ca, cert, key });
  };
  return Promise.all(
    all.map(
      async (each) => (await Promise.all(nodes.map((node) => responds(node, each)))).filter(Boolean).length,
    ),
  );
}

function removal({ name }: TestNode): string[] {
  cluster.writeTopology(
    readFileSync(cluster.topologyFile, 'utf8').replace(new RegExp(`.*name: ${name},.*\n?`), ''),
  );
  return ['apply', '-f', cluster.topologyFile, '--no-converge', '--remove', name];
}

test('commands run from an outdated copy of the state directory do not undo a certificate revocation', async () => {
  const all = [await application('first'), await application('app'), await application('other')];
  // A revocation after a renewal restarts nothing.
  const { serial } = readCertificate(all[0]!.cert);
  await application('first');
  const pids = cluster.etcdPids();
  await cluster.must(['certs', 'revoke', serial, '--yes']);
  expect(cluster.etcdPids()).toEqual(pids);
  await cluster.must(['state', 'export', ...encryptedExportArgs('export')]);
  for (const copy of ['copy', 'older']) cpSync(cluster.stateDir, path(copy), { recursive: true });
  const watch = await openWatch(cluster, all[1]!);
  await cluster.must(['certs', 'revoke', 'app', '--yes']);
  await watch.expectClosed();

  const imported = { stateDir: path('imported') };
  await cluster.must(['state', 'import', ...encryptedExportArgs('export')], imported);
  expect((await cluster.must(['certs', 'list'], imported)).stdout).toMatch(/^app .* revoked/m);
  await cluster.must(['certs', 'renew', '--due'], imported);
  await cluster.must(['restart', 'etcd1', '--yes'], { stateDir: path('copy') });
  expect(await accepting(all)).toEqual([0, 0, 3]);
});

test.runIf(needs(`release ${previousRelease}`))(
  "the previous release's coordinator with an outdated state does not undo a revocation",
  async () => {
    const { coordinator } = await releasedPrograms(previousRelease);
    expectExit(
      await runProgram(coordinator, ['--state', path('older'), 'certs', 'revoke', 'other', '--yes']),
      0,
    );
    expect(await accepting(['app', 'other'].map((name) => credentials(path(name), 'client')))).toEqual([
      0, 0,
    ]);
  },
);

test('a removed node loses access with every certificate it had, and can join again', async () => {
  const node = cluster.node('etcd2');
  const fullTopology = readFileSync(cluster.topologyFile, 'utf8');
  // As after an upgrade from a release without the ledger.
  rmSync(join(cluster.stateDir, 'ca', 'ledger.json'));
  const previous = ofNode(node);
  await cluster.must(['certs', 'renew']);
  previous.push(...ofNode(node));
  expect(await accepting(previous)).toEqual([3, 3, 3, 3, 3, 3]);
  const watch = await openWatch(cluster, previous[2]!);
  // Two members cannot restart without downtime.
  const removed = await cluster.coordinator([...removal(node), '--yes']);
  expectExit(removed, 3, 'open connections keep their access');
  await watch.expectServed();
  expect(await accepting(previous, { nodes: cluster.nodes.slice(0, 2) })).toEqual([0, 0, 0, 0, 0, 0]);
  await expectRetired(node, 'the coordinator');

  cluster.writeTopology(fullTopology);
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
  expectExit(await cluster.bootstrap(), 0);
  expect(await accepting([...previous, ...ofNode(node)])).toEqual([0, 0, 0, 0, 0, 0, 3, 3, 3]);
  expect(ofNode(node).filter(({ key }) => previous.some((each) => each.key === key))).toEqual([]);
  expect(movedDataDirs(node)).toHaveLength(1);
  // The plan of bootstrap does not list the pending restart, so `status` must lead to it.
  await watch.expectServed();
  expect((await cluster.must(['status'])).stdout).toContain('restart --pending');
  await cluster.must(['restart', '--pending', '--yes']);
  await watch.expectClosed();
});

test("apply reverses a wrong retirement without moving the member's data", async () => {
  const node = cluster.node('etcd1');
  await powerOff(node);
  const specFile = join(node.stateDir, 'member-spec.json');
  const spec = JSON.parse(readFileSync(specFile, 'utf8')) as { memberId: string };
  const retirement = { at: new Date(), by: 'mistake', memberId: spec.memberId, spec };
  writeFileSync(join(node.stateDir, 'retirement.json'), JSON.stringify(retirement));
  rmSync(specFile);
  await node.startAgent();
  await expectRetired(node, 'mistake');
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
  expect((await cluster.must(['status', '-o', 'json'])).stdout).toContain(spec.memberId);
  expect(movedDataDirs(node)).toEqual([]);
});

test("certs revoke --operator replaces the operator's key, even if run from a copy of the state whose key is already revoked", {
  tags: 'extended',
}, async () => {
  const operator = (state = cluster.stateDir) => credentials(join(state, 'admin'), 'etcd-client');
  const previous = [operator(path('copy')), operator()];
  const before = fingerprintDirectory(cluster.stateDir);
  for (const args of [[], ['app', '--operator']])
    expectExit(await cluster.coordinator(['certs', 'revoke', ...args, '--yes']), 2);
  expectExit(
    await cluster.coordinator(['certs', 'revoke', '--operator', '--dry-run']),
    0,
    'nothing was changed',
  );
  expect(fingerprintDirectory(cluster.stateDir)).toEqual(before);

  cpSync(cluster.stateDir, path('backup'), { recursive: true });
  for (const stateDir of [cluster.stateDir, path('backup')]) {
    await cluster.must(['certs', 'revoke', '--operator', '--yes'], { stateDir });
    expect(operator(stateDir).key).not.toBe(previous[1]!.key);
    expect(await accepting([...previous, operator(stateDir)])).toEqual([0, 0, 3]);
  }
});

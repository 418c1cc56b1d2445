/** Applies the remedies of docs/concepts/security.md after copying the keys that they withdraw. */
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { keyMatches } from '@etcd-agent/pki';
import { beforeAll, expect, test } from 'vitest';
import { agentTlsIdentity } from '../support/impostor.js';
import {
  expectExit,
  fingerprintDirectory,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import { issueClientCertificate } from '../worlds/loopback/client-access.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { powerOff } from '../worlds/loopback/faults.js';
import { agentKey, caKey, expectWithdrawn, keyFiles, nodeKeys } from '../worlds/loopback/key-copies.js';

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await testCluster();
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  return () => cluster.close();
});

const run = (...args: string[]) => cluster.coordinator([...args, '--yes'], { timeoutMs: 300_000 });
const operatorKey = () => keyFiles('client', join(cluster.stateDir, 'admin'), 'etcd-client');

test('certs revoke withdraws the keys of a node, the operator and an application', async () => {
  const node = cluster.node('etcd1');
  await issueClientCertificate(cluster, 'app');
  const keys = [...nodeKeys(node), operatorKey(), keyFiles('client', join(cluster.dir, 'app'), 'client')];
  await expectWithdrawn(cluster, keys, async () => {
    // The copies then have earlier certificates than their owners.
    await cluster.must(['certs', 'renew']);
    for (const which of ['node/etcd1', '--operator', 'app'])
      expectExit(await run('certs', 'revoke', which), 0);
    await issueClientCertificate(cluster, 'app');

    // etcd's JSON gateway presents the server certificate to its own member.
    const options = { ...(await etcdCredentials(cluster)), method: 'POST', agent: false };
    const [response] = await once(
      request(`${node.clientURL}/v3/kv/range`, options).end('{"key":"eA=="}'),
      'response',
    );
    expect((response as IncomingMessage).resume().statusCode).toBe(200);
  });
  await cluster.must(['status']);
});

test("a dry run of a node's revocation stores no key", async () => {
  const stored = () =>
    [cluster.stateDir, join(cluster.node('etcd1').stateDir, 'keys')].map((path) =>
      fingerprintDirectory(path),
    );
  const before = stored();
  expectExit(await run('certs', 'revoke', 'node/etcd1', '--dry-run'), 0);
  expect(stored()).toEqual(before);
  expectExit(await run('certs', 'revoke', 'etcd1'), 2, 'certs revoke node/etcd1');
});

test('a node recovers from a power cut between a key and its certificate, even if the coordinator missed its response', async () => {
  const node = cluster.node('etcd1');
  const recordFile = join(cluster.stateDir, 'nodes', 'etcd1.json');
  const record = JSON.parse(readFileSync(recordFile, 'utf8'));
  const previous = await keyFiles('client', node.confDir, 'etcd').read();
  expectExit(await run('certs', 'revoke', 'node/etcd1'), 0);
  await powerOff(node);
  const keyFile = join(node.stateDir, 'keys', 'etcd-key.pem');
  const key = readFileSync(keyFile, 'utf8');
  copyFileSync(keyFile, join(node.stateDir, 'keys', 'etcd-next-key.pem'));
  writeFileSync(keyFile, previous.key);
  writeFileSync(join(node.confDir, 'etcd.pem'), previous.certificate);
  writeFileSync(
    recordFile,
    JSON.stringify({ ...record, nextCertificate: agentTlsIdentity(node).certificate }),
  );

  await node.startAgent();
  expect(readFileSync(keyFile, 'utf8')).toBe(key);
  expectExit(await run('certs', 'revoke', 'node/etcd1'), 0);
  await waitFor('a healthy cluster', async () => (await cluster.coordinator(['status'])).code === 0, 90_000);
});

test("a new token withdraws an agent's key and the earlier, unused token", async () => {
  const node = cluster.node('etcd2');
  const copiedToken = (await cluster.must(['token', node.name])).stdout;
  await expectWithdrawn(cluster, [agentKey(node)], async () => {
    const { key } = agentTlsIdentity(node);
    const token = (await cluster.must(['token', node.name])).stdout;
    await node.installJoinToken(copiedToken);
    await cluster.bootstrap();
    expect(agentTlsIdentity(node).key).toBe(key);
    await node.installJoinToken(token);
    expectExit(await cluster.bootstrap(), 0);
  });
});

test('an export after the revocation of a monitor certificate has a new key', async () => {
  const directory = join(cluster.dir, 'monitoring');
  const { read } = keyFiles('agent', directory, 'monitor');
  await cluster.must(['monitoring', 'export', directory]);
  const { key } = await read();
  expectExit(await run('certs', 'revoke', 'monitor/prometheus'), 0);
  await cluster.must(['monitoring', 'export', directory]);
  expect(keyMatches((await read()).certificate, key)).toBe(false);
});

test('rotate-ca --stolen withdraws the keys of the CAs, the coordinator, the operator and every node', async () => {
  const keys = [
    ...(['client', 'peer', 'agent'] as const).map((port) => caKey(cluster, port)),
    keyFiles('agent', join(cluster.stateDir, 'link'), 'coordinator'),
    operatorKey(),
    ...cluster.nodes.flatMap(nodeKeys),
  ];
  await expectWithdrawn(cluster, keys, async () => {
    const outcome = await run('certs', 'rotate-ca', '--stolen');
    expectExit(outcome, 0);
    expect(outcome.stderr.match(/^Restart etcd\d: done/gm)).toHaveLength(3);
  });
  await cluster.must(['status']);
});

test("a node's revocation survives interruptions and restarts of its agent", async () => {
  const node = cluster.node('etcd0');
  await expectWithdrawn(cluster, nodeKeys(node), async () => {
    for (const step of rotatingSample(['Replace the etcd', 'Record', 'Replace the agent', 'Update'], 2)) {
      const running = cluster.startCoordinator(['certs', 'revoke', 'node/etcd0', '--yes']);
      running.onLine((line) => {
        if (line.startsWith(step)) running.kill('SIGKILL');
      });
      await running.ended;
      await node.terminateAgent();
      await node.startAgent();
    }
    expectExit(await run('certs', 'revoke', 'node/etcd0'), 0);
  });
  await cluster.must(['status']);
});

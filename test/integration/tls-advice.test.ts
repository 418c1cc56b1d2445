/** Certificate problems are reported with their cause, and the printed advice fixes them. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, type TestContext, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import {
  clusterForTest,
  expectExit,
  type ProgramOutcome,
  type TestCluster,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { setUpOperator } from '../worlds/careless/certificates/fixture.js';
import { openssl } from '../worlds/careless/certificates/openssl.js';
import { expire, expiredAuthority } from '../worlds/loopback/expired-certificates.js';

async function started(context: TestContext, nodes = 1): Promise<TestCluster> {
  const cluster = await clusterForTest(context, {
    nodes,
    version: '3.5.30',
    healing: '{ watch: 1s, removed: 2s }',
  });
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  return cluster;
}

const output = ({ stdout, stderr }: ProgramOutcome) => stdout + stderr;
const healthy = (cluster: TestCluster) =>
  waitFor('a healthy cluster', async () => (await cluster.coordinator(['status'])).code === 0, 90_000, 2_000);

async function followEnrolment(
  cluster: TestCluster,
  node: TestNode,
  { stderr }: ProgramOutcome,
): Promise<void> {
  const steps = / (token [^>\n]*) > (\S+)\n.*etcd-agent (enrol --token-file) \2\n.* (bootstrap)\b/;
  expect(stderr).toMatch(steps);
  const [, token, name, enrol, last] = steps.exec(stderr)!;
  const file = join(cluster.dir, name!);
  writeFileSync(file, (await cluster.must(token!.split(' '))).stdout);
  expectExit(await node.agentCommand([...enrol!.split(' '), file]), 0);
  await cluster.must([last!, '--yes']);
  await healthy(cluster);
}

test('a TLS failure is not reported as lost quorum', async (context) => {
  const cluster = await started(context);
  const node = cluster.nodes[0]!;
  // etcd rejects the coordinator, which TLS 1.3 reports only after the handshake.
  await expire(cluster, join(cluster.stateDir, 'admin', 'etcd-client.pem'));
  const commands = [
    'status',
    'health',
    'recover --dry-run',
    'member list',
    'alarm list',
    'token etcd0 --replace',
  ];
  for (const command of [...commands, 'data list', `snapshot save ${cluster.dir}`]) {
    const outcome = await cluster.coordinator(command.split(' '));
    expectExit(outcome, 7);
    expect(output(outcome)).not.toMatch(/NO QUORUM|(coordinator|--state \S+) recover/);
  }

  await expire(cluster, join(node.stateDir, 'certificates', 'etcd.pem'), join(node.confDir, 'etcd.pem'));
  await node.terminateAgent();
  await node.startAgent();
  const isBlind = async () => (await cluster.coordinator(['heal', 'status'])).stdout.includes('quorumLost');
  await waitFor('the agent to fail its reads', isBlind, 60_000, 2_000);
  for (const command of ['explain etcd0', 'check', 'events'])
    expect(output(await cluster.coordinator(command.split(' ')))).not.toMatch(
      /(coordinator|--state \S+) recover/,
    );
  const status = await cluster.coordinator(['status']);
  expectExit(status, 7);
  expect(status.stdout).toContain('etcd0: TLS failure: certificate has expired');
  // The agent may have noticed that this test replaced its certificate.
  expect(status.stdout.match(/\[(?!filesRewritten|stateNotBackedUp)\w+\]$/gm), status.stdout).toEqual([
    '[tlsFailure]',
  ]);
  expectExit(await runSuggestedCommand(status), 0);
  await healthy(cluster);
});

test('an expired agent CA is renewed, and the agent is enrolled again', async (context) => {
  const cluster = await started(context);
  const node = cluster.nodes[0]!;
  const { certificate: agentCa } = await expiredAuthority(cluster, 'agent-ca');
  writeFileSync(join(cluster.stateDir, 'ca', 'agent-ca.pem'), agentCa);
  await node.terminateAgent();
  const identity = JSON.parse(node.read('agent', 'identity.json')!) as object;
  writeFileSync(join(node.stateDir, 'identity.json'), JSON.stringify({ ...identity, agentCa }));
  await node.startAgent();
  await followEnrolment(cluster, node, await runSuggestedCommand(await cluster.coordinator(['status'])));
});

test('a host that was away for a CA rotation, or only for its --finish step, is brought up to date when it returns', async (context) => {
  const cluster = await started(context, 3);
  const missedFinish = cluster.node('etcd1');
  const missedAll = cluster.node('etcd2');
  const passphrase = join(cluster.dir, 'passphrase');
  const encryptedExportArgs = [join(cluster.dir, 'export'), '--passphrase-file', passphrase];
  writeFileSync(passphrase, 'correct horse battery staple\n');
  await cluster.must(['state', 'export', ...encryptedExportArgs]);
  await missedAll.terminateAgent();
  await missedAll.killEtcd();
  await cluster.must(['member', 'remove', missedAll.name, '--yes']);
  await cluster.must(['certs', 'rotate-ca', '--yes']);
  expectExit(
    await cluster.coordinator(['member', 'remove', missedFinish.name, '--yes']),
    3,
    'restart --pending',
  );
  await cluster.must(['restart', '--pending', '--yes']);
  await missedFinish.terminateAgent();
  expectExit(await runSuggestedCommand(await cluster.must(['status']), '--yes'), 3, 'restart --pending');
  await cluster.must(['restart', '--pending', '--yes']);

  const stateDir = join(cluster.dir, 'imported');
  for (const command of [['state', 'import', ...encryptedExportArgs], ['status']]) {
    const outcome = await cluster.coordinator(command, { stateDir });
    expect(/next: .*/.exec(output(outcome))?.[0]).toContain('after the CA change');
    expect(output(outcome)).not.toMatch(/NO QUORUM| recover\b| token /);
    // The agents reject this directory, so only a bucket can refresh it.
    expect(output(outcome).match(/.*state refresh.*/g)).toEqual([expect.stringContaining('to a bucket: ')]);
  }

  for (const command of [
    ['client', 'app', '--out', join(cluster.dir, 'app')],
    ['revoke', '--operator', '--yes'],
  ])
    expectExit(await cluster.coordinator(['certs', ...command], { stateDir }), 6);

  await cluster.startAgents();
  await cluster.coordinator(['member', 'replace', missedFinish.name, '--yes']);
  const hasJoined = async () => (await cluster.coordinator(['status'])).stdout.includes('2 of 2 voters');
  await waitFor('the member to rejoin', hasJoined, 90_000, 2_000);
  const stale = await cluster.coordinator(['status']);
  expect(stale.code).toBe(3);
  // The replacement has installed etcd's certificates and CAs, but not the agent's.
  expect(stale.stdout).toMatch(/\[caOutdated\]\n +etcd1 trusts a previous agent CA$/m);
  expectExit(await runSuggestedCommand(stale), 0);
  expect(output(await cluster.must(['status']))).not.toMatch(
    /outdated CA bundle|certs renew|--pending| recover\b/,
  );

  const refused = await cluster.coordinator(['member', 'replace', missedAll.name, '--yes']);
  await followEnrolment(cluster, missedAll, refused);
  expect((await cluster.must(['status'])).stdout).toContain('3 of 3 voters healthy');
});

test('peer certificates without the clientAuth usage are reported as a TLS failure, not as a lost quorum', async () => {
  const { cluster, operator, company } = await setUpOperator();
  const { root, setting } = await company(1);
  await operator.mustBootstrap(3, { peerCa: setting });
  writeFileSync(join(root.dir, 'leaf'), 'extendedKeyUsage = serverAuth\nsubjectAltName = IP:127.0.0.1\n');
  const nodes = cluster.nodes.slice(0, 3);
  for (const { confDir, stateDir } of nodes) {
    const file = join(stateDir, 'certificates', 'peer.pem');
    await openssl(root.dir, 'req -new -config config -subj /CN=peer -out peer.csr -key', [
      join(confDir, 'peer-key.pem'),
    ]);
    await openssl(
      root.dir,
      'x509 -req -CA cert.pem -CAkey key.pem -days 365 -extfile leaf -in peer.csr -out peer.pem',
    );
    for (const copy of [file, join(confDir, 'peer.pem')])
      writeFileSync(copy, readFileSync(join(root.dir, 'peer.pem')));
  }
  for (const node of nodes) await node.killEtcd();
  const exitsWith = (code: number) =>
    waitFor(
      `exit code ${code}`,
      async () => (await cluster.coordinator(['status'])).code === code,
      120_000,
      2_000,
    );
  await exitsWith(7);
  expectExit(await cluster.coordinator(['recover', '--dry-run']), 7, 'peer port');
  let explained = '';
  const reportsNoQuorum = async () => {
    explained = (await cluster.coordinator(['explain', nodes[0]!.name])).stdout;
    return explained.includes('waiting (quorumLost)');
  };
  await waitFor('the agent to report failing reads', reportsNoQuorum, 60_000, 2_000);
  expect(explained).toContain('certs renew');
  const status = await cluster.coordinator(['status']);
  expect(explained + status.stdout + status.stderr).not.toMatch(
    /NO QUORUM|(coordinator|--state \S+) recover/,
  );
  expectExit(await runSuggestedCommand(status), 0);
  await exitsWith(0);
});

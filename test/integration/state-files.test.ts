import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { basename, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  describeOutcome,
  expectExit,
  type TestCluster,
  type TestNode,
  testCluster,
} from '../support/index.js';
import { listenOnFreePort, selfSignedCertificate } from '../support/s3-fault-proxy.js';
import { issueClientCertificate } from '../worlds/loopback/client-access.js';
import { adviceFrom, damageFile, listFiles, paste } from '../worlds/state-files/damage.js';
import { agentFiles, coordinatorFiles, generatedNames, lockName } from '../worlds/state-files/table.js';

const pollOptions = { timeout: 60_000, interval: 500 };
let cluster: TestCluster;
let node: TestNode;

async function output(...args: string[]): Promise<string> {
  const { stdout, stderr } = await cluster.coordinator(args);
  return stdout + stderr;
}

async function expectHealthy(): Promise<void> {
  const problem = async () => {
    const outcome = await cluster.coordinator(['status']);
    return outcome.code === 0 ? '' : describeOutcome(outcome);
  };
  await expect.poll(problem, pollOptions).toBe('');
}

function lockFileIn(directory: string): string {
  return listFiles(directory).find((name) => lockName.test(name))!;
}

beforeAll(async () => {
  cluster = await testCluster({ nodes: 1 });
  node = cluster.node('etcd0');
  node.timers = 'stateCheckMs=500';
  const pem = selfSignedCertificate('127.0.0.1');
  const receiver = await listenOnFreePort(
    createServer({ key: pem, cert: pem }, (_request, response) => response.end()),
  );
  const webhook = { urlFile: join(cluster.dir, 'url'), caFile: join(cluster.dir, 'webhook-ca.pem') };
  writeFileSync(webhook.urlFile, `https://127.0.0.1:${receiver.port}/`);
  writeFileSync(webhook.caFile, pem);
  const topology = cluster.topologyText().replace('etcd: {', 'etcd: { clientCertificates: require,');
  cluster.writeTopology(`${topology}webhook: ${JSON.stringify(webhook)}\n`);
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  await issueClientCertificate(cluster, 'app');
  const transfer = [join(cluster.dir, 'export'), '--passphrase-file', join(cluster.dir, 'passphrase')];
  writeFileSync(join(cluster.dir, 'passphrase'), 'correct horse battery staple');
  await cluster.must(['state', 'export', ...transfer]);
  await cluster.must(['state', 'import', ...transfer], { stateDir: join(cluster.dir, 'NEWDIR') });
  return () => receiver.stop();
});

test('the table lists every file in both state directories', () => {
  const unlisted = (directory: string, table: Record<string, string[]>) =>
    listFiles(directory).filter(
      (name) =>
        !Object.values(table).flat().includes(name) && !generatedNames.test(name) && !lockName.test(name),
    );
  expect(unlisted(cluster.stateDir, coordinatorFiles)).toEqual([]);
  expect(unlisted(node.stateDir, agentFiles)).toEqual([]);
});

describe('a damaged file of the coordinator', () => {
  async function damageAndReport(name: string): Promise<string> {
    damageFile(cluster.stateDir, name);
    const outcome = await cluster.coordinator(['status']);
    expect([1, 2, 3, 7], describeOutcome(outcome)).toContain(outcome.code);
    // Damage that prevents the diagnosis is an error on stderr.
    const printed = outcome.stdout + outcome.stderr;
    const named = printed.match(/\/\S+(?= is damaged)/g);
    expect(named, describeOutcome(outcome)).toEqual([join(cluster.stateDir, name)]);
    expect(printed).not.toMatch(/report the bug|NO QUORUM/);
    return printed;
  }

  test.each(coordinatorFiles.restored)('%s is named, and restored from an export', async (name) => {
    const path = join(cluster.stateDir, name);
    const existed = existsSync(path);
    const advice = adviceFrom(await damageAndReport(name), `cp -p ${path} `);
    if (existed) await paste(advice, cluster.dir);
    else rmSync(path);
  });

  test.each(coordinatorFiles.discarded)('%s is named, and moved aside', async (name) => {
    await paste(adviceFrom(await damageAndReport(name), 'mv /'), cluster.dir);
  });

  test.each(['bootstrap.json', 'admin/etcd-login'])('%s is rebuilt without an export', async (name) => {
    await paste(adviceFrom(await damageAndReport(name), 'mv /'), cluster.dir);
    expect(existsSync(join(cluster.stateDir, name))).toBe(true);
  });

  test('the lock file is named, and removed', async () => {
    damageFile(cluster.stateDir, lockFileIn(cluster.stateDir));
    await paste(adviceFrom(await output('check'), 'rm /'), cluster.dir);
  });

  test('the remedies leave a healthy cluster, and damage to the other files is harmless', async () => {
    for (const name of coordinatorFiles.tolerated) damageFile(cluster.stateDir, name);
    await cluster.must(['certs', 'renew', '--due']);
    await cluster.must(['audit', 'list']);
    await expectHealthy();
  });
});

describe('a damaged file of the agent', () => {
  /** Returns the last remedy. */
  async function damageAndMoveAside(names: readonly string[]): Promise<string> {
    await node.terminateAgent();
    for (const name of names) damageFile(node.stateDir, name);
    const outcome = await node.agentCommand(['status']);
    expectExit(outcome, 1);
    const remedies = names.map((name) => adviceFrom(outcome.stdout, `mv ${join(node.stateDir, name)} `));
    for (const remedy of remedies) await paste(remedy, cluster.dir);
    await node.startAgent();
    return remedies.at(-1)!;
  }

  test("a damaged copy of a TLS file is never installed, and is restored from etcd's file", async () => {
    const installed = () => agentFiles.restored.map((name) => node.read('etc', basename(name)));
    const before = installed();
    await node.terminateAgent();
    for (const name of agentFiles.restored) damageFile(node.stateDir, name);
    await node.startAgent();
    await expect
      .poll(() => agentFiles.restored.map((name) => node.read('agent', name)), pollOptions)
      .toEqual(before);
    expect(installed()).toEqual(before);
    await expectHealthy();
  });

  test.each(['etcd.crl', 'peer-ca.pem'])(
    "if etcd's %s is damaged too, bootstrap replaces both",
    async (name) => {
      await node.terminateAgent();
      damageFile(node.stateDir, `certificates/${name}`);
      writeFileSync(join(node.confDir, name), '');
      await node.startAgent();
      const reason = new RegExp(`${name} is missing or damaged.* run: coordinator .*bootstrap`);
      await expect.poll(() => output('explain', node.name), pollOptions).toMatch(reason);
      await cluster.must(['bootstrap', '--yes']);
      expect(node.read('etc', name)).not.toBe('');
      await expectHealthy();
    },
  );

  test('status reports damage while the agent still runs from its cache', async () => {
    damageFile(node.stateDir, 'data-dir.json');
    await expect.poll(() => output('status'), pollOptions).toContain(join(node.stateDir, 'data-dir.json'));
    expectExit(await cluster.coordinator(['status']), 3);
    await paste(adviceFrom(await output('explain', node.name), 'mv /'), cluster.dir);
    await expectHealthy();
  });

  test('files that the agent can rebuild are named and moved aside, without restarting etcd', async () => {
    const pid = node.etcdPid();
    await damageAndMoveAside(agentFiles.discarded);
    await expectHealthy();
    expect(node.etcdPid()).toBe(pid);
  });

  test.each(agentFiles.resent)('%s is named, and the advised commands replace it', async (name) => {
    const remedy = await damageAndMoveAside([name]);
    for (const [command] of remedy.matchAll(/(?<=coordinator )[^,;]+/g)) {
      const args = command.replace('NODE', node.name).replace('FILE', cluster.topologyFile).split(' ');
      if (args[0] === 'token') await node.installJoinToken((await cluster.must(args)).stdout);
      else await cluster.must(args[0] === 'certs' ? args : [...args, '--yes']);
    }
    expect(existsSync(join(node.stateDir, name))).toBe(true);
    await expectHealthy();
  });

  test("the lock file and the supervisor's record are named, and etcd starts again without them", async () => {
    await cluster.killEverything();
    for (const name of [lockFileIn(node.stateDir), ...agentFiles.supervisor]) {
      damageFile(node.stateDir, name);
      expectExit(await node.agentCommand(['run']), 1, join(node.stateDir, name), 'remove the file');
      rmSync(join(node.stateDir, name));
    }
    await node.startAgent();
    await expectHealthy();
  });

  test('damage to the other files is harmless', async () => {
    await cluster.killEverything();
    const generated = listFiles(node.stateDir).filter((name) => generatedNames.test(name));
    for (const name of [...agentFiles.tolerated, ...generated]) damageFile(node.stateDir, name);
    await node.startAgent();
    await expectHealthy();
    expectExit(await node.agentCommand(['status']), 0);
  });
});

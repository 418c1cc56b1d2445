/** `apply --converge` as the only command of an operator: from Ansible, with S3 backups, and in later advice. */

import { appendFileSync, existsSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, type TestContext, test } from 'vitest';
import { runPlaybook } from '../support/ansible.js';
import {
  clusterForTest,
  etcdBinaries,
  expectExit,
  fingerprintDirectory,
  repoRoot,
  rotatingEtcdVersion,
  type TestNode,
} from '../support/index.js';
import { mockSsh } from '../support/mock-ssh.js';
import { credentialsText, startS3Server } from '../support/s3-server.js';
import { needs } from '../tools/needs.js';

/** One host with a running agent, and no state directory. */
async function bareHost(context: TestContext) {
  const cluster = await clusterForTest(context, { nodes: 1, version: rotatingEtcdVersion('3.5.30') });
  await cluster.node('etcd0').startAgent();
  // The mock ssh reports no etcd, which the plan accepts only with an installation source.
  cluster.writeTopology(
    readFileSync(cluster.topologyFile, 'utf8').replace('etcd: {', 'etcd: { install: { from: package },'),
  );
  const env = mockSsh(cluster);
  const args = [
    'apply',
    '-f',
    cluster.topologyFile,
    '--converge',
    '--host',
    'etcd0=etcd0',
    '--yes',
    '-o',
    'json',
  ];
  return {
    cluster,
    env,
    converge: (...more: string[]) => cluster.coordinator([...args, ...more], { env, timeoutMs: 200_000 }),
  };
}

test.runIf(needs('ansible'))(
  'the Ansible example reports a change on the first run and none on the second',
  async (context) => {
    const { cluster, env } = await bareHost(context);
    const variables = {
      etcd_topology: cluster.topologyFile,
      etcd_options: ['--state', cluster.stateDir, '--host', 'etcd0=etcd0'],
    };
    const PATH = [join(repoRoot, 'node_modules/.bin'), env.PATH].join(':');
    const play = (...more: string[]) =>
      runPlaybook(
        cluster.dir,
        [join(repoRoot, 'docs/guides/converge.yml'), '-e', JSON.stringify(variables), ...more],
        { PATH },
      );

    expect(await play('--check')).toBe(1);
    expect(existsSync(cluster.stateDir)).toBe(false);
    expect(await play()).toBe(1);
    expectExit(await cluster.etcdctl(['put', 'key', 'value']), 0);
    const before = [fingerprintDirectory(cluster.stateDir), cluster.etcdPids()];
    expect(await play()).toBe(0);
    expect([fingerprintDirectory(cluster.stateDir), cluster.etcdPids()]).toEqual(before);
    appendFileSync(cluster.topologyFile, '\nsnapshot: {}\n');
    await expect(play()).rejects.toThrow(/not a known key[\s\S]*changed=0 .*failed=1/);
  },
);

test('advice names apply --converge and its file until the operator applies a topology manually', async (context) => {
  const { cluster, converge } = await bareHost(context);
  const advice = async (...args: string[]) => {
    const { stdout, stderr } = await cluster.coordinator(args);
    return stdout + stderr;
  };
  const command = `apply -f ${cluster.topologyFile} --converge`;
  const node = cluster.node('etcd0');
  // The bootstrap stage fails, because a file is in the way of the data directory.
  writeFileSync(node.dataDir, '');
  expectExit(await converge(), 6);
  expect(await advice('status')).toContain(command);
  expect(await advice('status')).not.toMatch(/ bootstrap$/m);
  renameSync(node.dataDir, `${node.dataDir}.old`);
  expectExit(await converge(), 0);
  expect(await advice('webhook', 'test')).toContain(command);
  await cluster.must(['apply', '-f', cluster.topologyFile]);
  expect(await advice('webhook', 'test')).toMatch(/ apply -f FILE$/m);
});

test('apply --converge needs no SSH for manually enrolled hosts, and upgrades to a newly installed etcd before changing settings', async (context) => {
  const manual = await clusterForTest(context, { nodes: 1, version: '3.4.23' });
  const [node] = manual.nodes as [TestNode];
  const text = readFileSync(manual.topologyFile, 'utf8').replace(
    'etcd: {',
    'etcd: { install: { from: package },',
  );
  manual.writeTopology(text);
  await manual.prepare();
  const options = { env: mockSsh(manual), cwd: manual.dir };
  writeFileSync(join(manual.dir, 'mock-bin', 'ssh'), '#!/bin/sh\necho "Connection refused" >&2\nexit 255\n');
  const args = ['apply', '-f', manual.topologyFile, '--converge', '--yes', '-o', 'json'];
  const stages = async () => {
    const { stdout } = await manual.must(args, options);
    return JSON.parse(stdout).stages.map(({ name }: { name: string }) => name);
  };
  expect(await stages()).toEqual(['bootstrap']);

  await node.terminateAgent();
  node.configure({ etcdBinary: etcdBinaries('3.5.30').etcd });
  await node.startAgent();
  manual.writeTopology(text.replace('etcd: {', 'etcd: { snapshotCount: 5000,'));
  expect(await stages()).toEqual(['upgrade', 'apply']);
  expect(await stages()).toEqual([]);
  expect((await manual.must(['status'])).stdout).toContain('3.5.30');
});

test.runIf(needs('s3')).for([
  ['new', ['init', 'backup-key', 'install', 'bootstrap']],
  ['running', ['backup-key', 'apply']],
] as const)(
  'apply --converge validates S3 backups first, and then enables them on a %s cluster',
  async ([age, stages], context) => {
    const [{ cluster, converge }, s3] = await Promise.all([bareHost(context), startS3Server()]);
    context.onTestFinished(() => s3.stop());
    if (age === 'running') expectExit(await converge(), 0);
    const state = () => existsSync(cluster.stateDir) && fingerprintDirectory(cluster.stateDir);
    const before = state();
    const file = join(cluster.dir, 'recovery.txt');
    const credentialsFile = join(cluster.dir, 's3.ini');
    const option = ['--recovery-file', file];

    const snapshots = {
      every: '1h',
      minFreeBytes: 0,
      s3: { ...(await s3.createBucket()), credentialsFile },
    };
    appendFileSync(cluster.topologyFile, `\nsnapshots: ${JSON.stringify(snapshots)}\n`);
    writeFileSync(credentialsFile, credentialsText({ ...s3.credentials.full, secretAccessKey: 'mistyped' }));
    expect((await converge(...option)).stderr).toContain('cannot write to the bucket');
    writeFileSync(credentialsFile, credentialsText(s3.credentials.full));
    expectExit(await converge(), 6, '--recovery-file recovery.txt');
    expectExit(await converge('--recovery-file', credentialsFile), 6, 'already exists');
    expectExit(await converge('--recovery-file', join(cluster.stateDir, 'key')), 2, 'inside the state');
    expectExit(await converge('--recovery-file', join(cluster.dir, 'missing/key')), 1, 'ENOENT');
    expectExit(await converge(...option, '--dry-run', '--exit-code'), 8);
    expect([state(), existsSync(file)]).toEqual([before, false]);

    const done = await converge(...option);
    expectExit(done, 0, `Move ${file} off this host`);
    expect(JSON.parse(done.stdout).stages).toMatchObject(stages.map((name) => ({ name })));
    expect(statSync(file).mode & 0o777).toBe(0o600);
    await cluster.must(['snapshot', 'upload']);
    await cluster.must(['backup', 'verify', ...option]);

    renameSync(file, `${file}.moved`);
    expect(JSON.parse((await converge(...option)).stdout)).toMatchObject({ changed: false });
    expect(existsSync(file)).toBe(false);
  },
);

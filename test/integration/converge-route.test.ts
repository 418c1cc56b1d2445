/** `apply` as the only command of an operator: from Ansible, with S3 backups, and in later advice. */

import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, type TestContext, test } from 'vitest';
import { runPlaybook } from '../support/ansible.js';
import {
  clusterForTest,
  etcdBinaries,
  expectExit,
  fingerprintDirectory,
  repoRoot,
  rotatingEtcdVersion,
  runProgram,
  type TestNode,
} from '../support/index.js';
import { ManualPage } from '../support/manual/page.js';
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
  const args = ['apply', '-f', cluster.topologyFile, '--host', 'etcd0=etcd0', '--yes', '-o', 'json'];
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
        { PATH, XDG_STATE_HOME: cluster.dir },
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

test('a new cluster gets a private recovery file, which the resumed run names last and backup init can move', async (context) => {
  const { cluster, converge } = await bareHost(context);
  const node = cluster.node('etcd0');
  const file = join(cluster.dir, 'home/etcd-coordinator-recovery/test.recovery');
  expectExit(await converge('--dry-run'), 0);
  expect(existsSync(dirname(file))).toBe(false);
  // The bootstrap stage fails, because a file is in the way of the data directory.
  writeFileSync(node.dataDir, '');
  expectExit(await converge(), 6, `Move ${file} off this host`);
  const { stdout } = await cluster.coordinator(['status']);
  expect(stdout).toMatch(new RegExp(` apply -f ${cluster.topologyFile}$`, 'm'));
  renameSync(node.dataDir, `${node.dataDir}.old`);
  const done = await converge();
  expectExit(done, 0);
  expect(done.stderr.trimEnd().split('\n').at(-1)).toContain(`Move ${file} off this host`);
  expect([file, dirname(file)].map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o700]);

  const option = ['--recovery-file', join(cluster.dir, 'recovery.txt')];
  await cluster.must(['backup', 'init', ...option]);
  await cluster.must(['backup', 'verify', ...option]);
  expect(existsSync(file)).toBe(false);
});

test('ssh goes only to a host with an older agent, and an upgrade that cannot run blocks no other change', async (context) => {
  const { cluster, converge, env } = await bareHost(context);
  expectExit(await converge(), 0);
  const log = join(cluster.dir, 'ssh.log');
  writeFileSync(
    join(cluster.dir, 'mock-bin/ssh'),
    `#!/bin/sh\necho "$@" >> ${log}\necho 'Connection refused' >&2\nexit 255\n`,
  );
  const apply = (version: string, hang: string) => {
    const carried = join(cluster.dir, `etcd-agent_${version}-1_amd64.deb`);
    writeFileSync(carried, '!<arch>\n');
    const text = readFileSync(cluster.topologyFile, 'utf8').replace(/^healing:.*\n/m, '');
    cluster.writeTopology(`${text}\nhealing: { hang: ${hang} }\n`);
    return cluster.coordinator(['apply', '-f', cluster.topologyFile], {
      env: { ...env, COORDINATOR_AGENT_PACKAGE: carried },
    });
  };
  expectExit(await apply('0.6.0', '45s'), 0);
  expect(existsSync(log)).toBe(false);
  expectExit(await apply('9.0.0', '50s'), 3, 'etcd-agent is not updated on etcd0');
  expect(existsSync(log)).toBe(true);
  expect((await cluster.must(['topology'])).stdout).toContain('hang: 50s');
});

test('the pipeline of the manual plans a change, and applies it without a terminal', async (context) => {
  const { cluster, converge, env } = await bareHost(context);
  expectExit(await converge(), 0);
  const checkout = join(cluster.dir, 'checkout');
  mkdirSync(checkout);
  const original = readFileSync(cluster.topologyFile, 'utf8');
  const page = new ManualPage('docs/guides/pipeline.md');
  const job = (step: string, topology: string) => {
    writeFileSync(join(checkout, 'cluster.yaml'), topology);
    const PATH = [join(repoRoot, 'node_modules/.bin'), env.PATH].join(':');
    return runProgram('/bin/sh', ['-ec', page.step(step).text], {
      cwd: checkout,
      env: { PATH, COORDINATOR_STATE: cluster.stateDir },
      timeoutMs: 200_000,
    });
  };
  const edited = original.replace('etcd: {', 'etcd: { snapshotCount: 5000,');
  expectExit(await job('--dry-run', edited.replace('5000', 'many')), 1);
  expect(await job('--dry-run', edited)).toMatchObject({ code: 0, stdout: expect.stringContaining('5000') });
  expect((await cluster.must(['topology'])).stdout).not.toContain('5000');
  expectExit(await job('--yes', edited), 0);
  expect(await job('--dry-run', edited)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('already matches'),
  });
  expect(readdirSync(checkout)).toEqual(['cluster.yaml']);
});

test('apply needs no SSH for manually enrolled hosts, and upgrades to a newly installed etcd before changing settings', async (context) => {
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
  const args = ['apply', '-f', manual.topologyFile, '--yes', '-o', 'json'];
  const stages = async () => {
    const { stdout } = await manual.must(args, options);
    return JSON.parse(stdout).stages.map(({ name }: { name: string }) => name);
  };
  expect(await stages()).toEqual(['backup-key', 'bootstrap']);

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
  'apply validates S3 backups first, and then enables them on a %s cluster',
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
    expectExit(await converge('--recovery-file', credentialsFile), age === 'new' ? 6 : 2);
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

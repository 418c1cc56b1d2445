/** Two state directories manage one cluster that has a bucket. The tests run in order. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { pasteCommand, runSuggestedCommand } from '../support/advice.js';
import { expectPrinted } from '../support/expectations.js';
import { etcdArchive, type TestCluster, testCluster } from '../support/index.js';
import { mockSsh } from '../support/mock-ssh.js';
import { type S3FaultProxy, startS3FaultProxy } from '../support/s3-fault-proxy.js';
import { credentialsText, type S3Server, startS3Server } from '../support/s3-server.js';
import { needs } from '../tools/needs.js';

let cluster: TestCluster;
let s3: S3Server;
let front: S3FaultProxy;
let env: Record<string, string>;
let imports = 0;
const installs = new Map<string, string>();

const path = (name: string) => join(cluster.dir, name);
const on = (state: string, ...args: string[]) =>
  cluster.coordinator(args, { stateDir: path(state), env, cwd: cluster.dir, timeoutMs: 400_000 });
const first = (...args: string[]) => on('coordinator', ...args);
const second = (...args: string[]) => on('second', ...args);
const withKey = (name = 'recovery') => ['--recovery-file', path(name)];
const issue = (name: string) => ['certs', 'client', name, '--out', path(name)];
const copyOn = (node: string) => join(cluster.node(node).stateDir, 'coordinator.state');
const read = (...parts: string[]) => readFileSync(join(cluster.dir, ...parts), 'utf8');
const converge = (file: string, ...more: string[]) => [
  ...['apply', '-f', file],
  ...cluster.nodes.flatMap(({ name }) => ['--host', `${name}=${name}`]),
  ...more,
];

function certificatesIn(state: string): string[] {
  const { certificates } = JSON.parse(read(state, 'ca', 'issued.json'));
  return (certificates as { name: string; revokedAt?: string }[])
    .map(({ name, revokedAt }) => `${name}${revokedAt === undefined ? '' : ' revoked'}`)
    .sort();
}

/** Imports while the agents are down, so that the result is what the bucket has. */
async function certificatesInBucket(): Promise<string[]> {
  const state = `imported-${imports++}`;
  const source = ['s3:latest', ...withKey(), '--credentials-file', path('credentials')];
  expectPrinted(await withoutAgents(() => on(state, 'state', 'import', ...source)), 5);
  return certificatesIn(state);
}

async function withoutAgents<T>(act: () => Promise<T>): Promise<T> {
  await Promise.all(cluster.nodes.map((node) => node.terminateAgent('SIGTERM')));
  return act().finally(() => cluster.startAgents());
}

describe.runIf(needs('s3'))('two operators', () => {
  beforeAll(async () => {
    [s3, cluster] = await Promise.all([startS3Server(), testCluster({ version: '3.5.16' })]);
    front = await startS3FaultProxy(s3.endpoint, { tls: true });
    const { bucket, prefix } = await s3.createBucket();
    env = mockSsh(cluster);
    writeFileSync(path('ca.pem'), front.ca);
    writeFileSync(path('credentials'), credentialsText(s3.credentials.full));
    for (const version of ['3.5.16', '3.5.30'] as const) {
      const { file, sha256 } = etcdArchive(cluster.dir, version);
      installs.set(version, `install: { from: file, file: "${file}", sha256: "${sha256}" },`);
    }
    const files = { caFile: path('ca.pem'), credentialsFile: path('credentials') };
    const snapshots = {
      every: '1h',
      minFreeBytes: 0,
      s3: { endpoint: front.endpoint, bucket, prefix, ...files },
    };
    const topology = cluster.topologyText().replace('etcd: {', `etcd: { ${installs.get('3.5.16')}`);
    cluster.writeTopology(`${topology}snapshots: ${JSON.stringify(snapshots)}\n`);
    for (const node of cluster.nodes) node.configure({ etcdBinary: 'auto' });
    await cluster.startAgents();
    expectPrinted(await first(...converge(cluster.topologyFile, ...withKey(), '--yes')), 0);
    expectPrinted(await first(...issue('app')), 0);
    expectPrinted(await second('state', 'import', copyOn('etcd0'), ...withKey()), 0);
    return () => Promise.all([cluster.close(), front.stop(), s3.stop()]);
  }, 400_000);

  test('an outdated directory changes nothing, says so, and never becomes the newest backup', async () => {
    expectPrinted(await first('certs', 'revoke', 'app', '--yes'), 0);
    const behind = 'this state directory is behind';
    for (const change of [issue('refused'), ['restart', '--yes'], converge(cluster.topologyFile, '--yes')])
      expectPrinted(await second(...change), 6, behind, 'state refresh');
    for (const command of [['restart', '--dry-run'], ['certs', 'list'], ['topology'], ['status']])
      expectPrinted(await second(...command), 0, behind, 'state refresh');
    expectPrinted(await second('certs', 'renew', '--due'), 0, behind);
    expectPrinted(await second('backup', 'state'), 3, behind);
    expectPrinted(await withoutAgents(() => second('backup', 'state')), 3, behind, 's3:');
    expect(await certificatesInBucket()).toEqual(['app revoked']);
    expectPrinted(await runSuggestedCommand(await second(...issue('refused'))), 0, ': revoked');
    expect(certificatesIn('second')).toEqual(['app revoked']);
  });

  test('certificates that two directories issue at the same time can be revoked from either', async () => {
    expectPrinted(await first(...issue('one')), 0);
    expectPrinted(await withoutAgents(() => second(...issue('two'))), 0, 'has diverged');
    expect(await certificatesInBucket()).toEqual(['app revoked', 'one']);
    const refused = await second('certs', 'revoke', 'one', '--yes');
    expectPrinted(refused, 6, 'has diverged');
    expectPrinted(await runSuggestedCommand(refused), 0, 'issued to one', 'the previous files are in');
    expectPrinted(await second('certs', 'revoke', 'one', '--yes'), 0);
    expectPrinted(await first('state', 'refresh'), 0, 'issued to two');
    expectPrinted(await first('certs', 'revoke', 'two', '--yes'), 0);
    expect(await certificatesInBucket()).toEqual(['app revoked', 'one revoked', 'two revoked']);
  });

  test("a refreshed topology keeps a colleague's upgrade, and the previous file is called a downgrade", async () => {
    writeFileSync(path('previous.yaml'), read('cluster.yaml'));
    cluster.writeTopology(read('cluster.yaml').replace(installs.get('3.5.16')!, installs.get('3.5.30')!));
    expectPrinted(await first(...converge(cluster.topologyFile, '--yes')), 0);
    const log = read('second', 'audit.jsonl');
    const refreshed = await second('state', 'refresh');
    expectPrinted(refreshed, 0, 'etcd version: 3.5.16 -> 3.5.30', 'etcd.install.sha256');
    expect(read('second', 'audit.jsonl').startsWith(log)).toBe(true);
    const renew = /renew it: (.*)> /.exec(refreshed.stderr)![1]!;
    const { stdout } = await pasteCommand(renew);
    writeFileSync(path('second.yaml'), stdout.replace('healing: {}', 'healing: { hang: 45s }'));
    const applied = await second(...converge(path('second.yaml'), '--yes', '-o', 'json'));
    expectPrinted(applied, 0);
    expect(JSON.parse(applied.stdout).stages).toMatchObject([{ name: 'apply' }]);
    expectPrinted(await second(...converge(path('previous.yaml'))), 2, '. downgrade', '3.5.30 -> 3.5.16');
  });

  test('a restore from an outdated directory catches up instead of refusing', async () => {
    expectPrinted(await first('snapshot', 'save', path('snapshot.db')), 0, 'is behind');
    const restore = ['restore', path('snapshot.db'), '--yes', '--confirm', cluster.name];
    expectPrinted(await first(...restore), 0, 'was refreshed first');
    expectPrinted(await second('state', 'refresh'), 0, 'cluster ID');
  });

  test('after a CA rotation that locks a directory out, a refresh takes the new CAs from the bucket', async () => {
    expectPrinted(await first('certs', 'rotate-ca', 'agent', '--yes'), 0);
    expectPrinted(await second(...issue('refused')), 7, 'state refresh');
    expectPrinted(await second('state', 'refresh'), 0, 'agent CA: rotated');
    expectPrinted(await second(...issue('three')), 0);
  });

  test('a stolen directory can block neither rotation, and learns no new key', async () => {
    // The thief locks the copies with a key of their own, and raises the generation.
    expectPrinted(await second('backup', 'init', '--rotate', ...withKey('thief')), 0);
    expectPrinted(await second('apply', '-f', path('second.yaml'), '--no-converge', '--yes'), 0);
    expectPrinted(await first(...issue('refused')), 6, 'cannot decrypt', 'newer recovery file');
    const stolen = ['ca/etcd-root-ca-key.pem', 'backup-key.json'].map((file) => read('second', file));
    expectPrinted(await first('backup', 'init', '--rotate', ...withKey('new')), 3, 'rotate-ca --stolen');
    expectPrinted(await first('certs', 'rotate-ca', '--stolen', '--yes'), 0, 'discarded');
    expectPrinted(await first('backup', 'state'), 0);
    expectPrinted(await second('state', 'refresh'), 5);
    expectPrinted(await second('state', 'import', copyOn('etcd0'), ...withKey('thief')), 7);
    expect(['ca/etcd-root-ca-key.pem', 'backup-key.json'].map((file) => read('second', file))).toEqual(
      stolen,
    );
    expectPrinted(await first(...issue('four')), 0);
  });

  test("an import with the newer recovery file brings a colleague's existing directory up to date", async () => {
    expectPrinted(
      await on('imported-0', 'state', 'import', copyOn('etcd0'), ...withKey('new')),
      0,
      'was updated',
    );
    expect(certificatesIn('imported-0')).toEqual(certificatesIn('coordinator'));
    expectPrinted(await on('imported-0', ...issue('five')), 0);
  });
});

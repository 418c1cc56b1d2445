/**
 * Uploading etcd over the agent link to hosts that lack it: upload failures, and bootstrapping with the uploaded
 * binary.
 */

import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { expectPrinted } from '../support/expectations.js';
import {
  createTar,
  type EtcdArchive,
  etcdArchive,
  expectBootstrapped,
  expectExit,
  mountSmallDisk,
  type ProgramOutcome,
  repoRoot,
  runProgram,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../support/index.js';
import { mockSsh } from '../support/mock-ssh.js';
import { startReleaseMirror } from '../support/release-mirror.js';
import { needs } from '../tools/needs.js';

const MiB = 1024 ** 2;
let cluster: TestCluster;
let good: EtcdArchive;

beforeAll(async () => {
  cluster = await testCluster({ version: '3.5.30', nodes: 2 });
  good = etcdArchive(cluster.dir, '3.5.30');
  for (const node of cluster.nodes) node.configure({ etcdBinary: 'auto' });
});

/** Writes a topology file that installs etcd from this archive. */
function topologyWith({ file, sha256 }: EtcdArchive): void {
  const install = `install: { from: file, file: "${file}", sha256: "${sha256}" }`;
  cluster.writeTopology(cluster.topologyText().replace('etcd: {', `etcd: { ${install},`));
}

const installDir = (node: TestNode) => join(node.stateDir, 'etcd');
const part = (node: TestNode, { sha256 }: EtcdArchive) =>
  join(installDir(node), 'incoming', `${sha256}.part`);
const sizeOf = (path: string) => (existsSync(path) ? statSync(path).size : 0);

interface Row {
  readonly node: string;
  readonly result: string;
  readonly message: string;
}
function rowsOf({ stdout }: ProgramOutcome): Row[] {
  return (JSON.parse(stdout) as { nodes: Row[] }).nodes;
}
const install = (...words: string[]) => cluster.coordinator(['etcd', 'install', '-o', 'json', ...words]);

test('init refuses an archive with a SHA-256 mismatch and creates no state', async () => {
  topologyWith({ ...good, sha256: 'ab'.repeat(32) });
  const outcome = await cluster.coordinator(['init', '-f', cluster.topologyFile]);
  expectExit(outcome, 2, `SHA-256 ${good.sha256}, expected abab`);
  expect(existsSync(join(cluster.stateDir, 'cluster.yaml'))).toBe(false);
});

test('init stores the etcd archive by hash; check and a dry run of the installation report the pending upload but send nothing', async () => {
  topologyWith(good);
  await cluster.prepare();
  expect(sizeOf(join(cluster.stateDir, 'etcd', good.sha256))).toBe(statSync(good.file).size);
  const { code, stdout } = await cluster.coordinator(['check', '-o', 'json']);
  expect(code).toBe(0);
  const { findings } = JSON.parse(stdout) as { findings: { check: string; message: string }[] };
  expect(findings.filter(({ check }) => check === 'etcd').map(({ message }) => message)).toEqual(
    cluster.nodes.map((node) => expect.stringContaining(`bootstrap will upload etcd to ${installDir(node)}`)),
  );
  const dry = await install('--dry-run');
  expectExit(dry, 0, 'nothing was changed');
  expect(rowsOf(dry).map(({ result }) => result)).toEqual(['send', 'send']);
  for (const node of cluster.nodes) expect(existsSync(installDir(node))).toBe(false);
});

test('an upload interrupted by killing the agent resumes from the partial file', async () => {
  const node = cluster.node('etcd0');
  const running = cluster.startCoordinator(['etcd', 'install', 'etcd0', '-o', 'json']);
  await waitFor('a partial upload', () => sizeOf(part(node, good)) > 3 * MiB, 90_000, 2);
  await node.terminateAgent();
  const failedUpload = await running.ended;
  expect(failedUpload.code).not.toBe(0);
  expect(rowsOf(failedUpload)).toMatchObject([{ node: 'etcd0', result: 'failed' }]);
  const receivedBytes = sizeOf(part(node, good));
  expect(receivedBytes).toBeLessThan(statSync(good.file).size);
  await node.startAgent();
  // The partial file is not sent again, so it must be an intact prefix of the archive.
  const archiveBytes = readFileSync(good.file);
  expect(readFileSync(part(node, good)).equals(archiveBytes.subarray(0, receivedBytes))).toBe(true);
  const rerun = await install('etcd0');
  expectExit(rerun, 0);
  expect(rowsOf(rerun)).toMatchObject([{ result: 'installed', message: expect.stringContaining('3.5.30') }]);
  expect(readlinkSync(join(installDir(node), 'current'))).toBe('3.5.30');
  expect(readdirSync(join(installDir(node), 'current')).sort()).toEqual(['etcd', 'etcdctl', 'source.json']);
  expect(existsSync(join(installDir(node), 'incoming'))).toBe(false);
  const audited = readFileSync(join(cluster.stateDir, 'audit.jsonl'), 'utf8');
  const started = [
    ...audited.matchAll(/"operation":"([^"]+)".*"action":"etcd install".*"nodes":\["etcd0"\]/g),
  ];
  expect(audited).toMatch(
    new RegExp(`"operation":"${started.at(-1)![1]}","event":"ended","outcome":"ok".*"version":"3\\.5\\.30"`),
  );
});

test.runIf(needs('root'))(
  'insufficient disk space is reported before anything is uploaded',
  async ({ skip }) => {
    const node = cluster.node('etcd1');
    const disk = mountSmallDisk(installDir(node), '60m', skip);
    try {
      const full = await install('etcd1');
      expect(full.code).not.toBe(0);
      expect(rowsOf(full)[0]!.message).toMatch(/[KM]iB free, but [\d.]+ MiB is needed to receive and unpack/);
      expect(full.stderr).toContain('free up disk space');
      expect(readdirSync(join(installDir(node), 'incoming'))).toEqual([]);
    } finally {
      disk.unmount();
    }
  },
);

test('an archive in which etcd is a symlink is refused, and the installed version is kept', async () => {
  const node = cluster.node('etcd0');
  const trap = join(cluster.dir, 'trap');
  mkdirSync(trap);
  symlinkSync('/bin/sh', join(trap, 'etcd'));
  topologyWith(createTar(join(cluster.dir, 'trap.tar.gz'), trap, 'etcd'));
  expectExit(await cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge']), 0);
  const refused = await install('etcd0');
  expect(refused.code).not.toBe(0);
  expect(rowsOf(refused)[0]!.message).toContain('etcd is a symlink');
  expect(readlinkSync(join(installDir(node), 'current'))).toBe('3.5.30');
  expect(readdirSync(join(installDir(node), 'incoming'))).toEqual([]);
  topologyWith(good);
  expectExit(await cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge']), 0);
});

/** An archive and a plain binary whose ELF header names an architecture that no test machine has (s390x). */
function foreignEtcds(): EtcdArchive[] {
  const directory = join(cluster.dir, 'foreign');
  mkdirSync(directory, { recursive: true });
  const binary = Buffer.alloc(MiB);
  binary.write('\x7fELF\x02\x02', 'latin1');
  binary.writeUInt16BE(0x16, 18);
  const file = join(directory, 'etcd');
  writeFileSync(file, binary);
  writeFileSync(join(directory, 'README.md'), 'etcd');
  return [
    createTar(join(cluster.dir, 'foreign.tar.gz'), cluster.dir, 'foreign/README.md', 'foreign/etcd'),
    { file, sha256: createHash('sha256').update(binary).digest('hex') },
  ];
}

test('an archive for another architecture is refused before anything is uploaded', async () => {
  topologyWith(foreignEtcds()[0]!);
  expectExit(await cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge']), 0);
  expectExit(await install('--dry-run'), 6, 's390x');
  expectExit(await cluster.bootstrap(), 6, 's390x');
  const check = await cluster.coordinator(['check', '-o', 'json']);
  expect(check.code).not.toBe(0);
  expect(check.stdout).toContain('s390x');
  expect(existsSync(join(installDir(cluster.node('etcd1')), 'incoming'))).toBe(false);
  expect(cluster.record()).toBeUndefined();
  topologyWith(good);
  expectExit(await cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge']), 0);
});

test('a corrupt partial upload fails its checksum, and stale leftovers are removed', async () => {
  const node = cluster.node('etcd1');
  mkdirSync(join(installDir(node), 'incoming', 'unpacked'), { recursive: true });
  writeFileSync(join(installDir(node), 'incoming', 'unpacked', 'etcd'), 'half');
  writeFileSync(join(installDir(node), 'incoming', `${'ef'.repeat(32)}.part`), 'another file');
  writeFileSync(part(node, good), Buffer.alloc(2 * MiB));
  const damaged = await install('etcd1');
  expect(damaged.code).not.toBe(0);
  expect(rowsOf(damaged)[0]!.message).toContain('uploaded file has SHA-256');
  expect(readdirSync(join(installDir(node), 'incoming'))).toEqual([]);
  expect(existsSync(join(installDir(node), 'current'))).toBe(false);
});

test('bootstrap installs etcd on the hosts that lack it and starts the cluster with it', async () => {
  const outcome = await cluster.bootstrap();
  expect(outcome.stderr).toContain('Install etcd on etcd1');
  await expectBootstrapped(cluster, outcome);
  const pids = cluster.etcdPids();
  for (const node of cluster.nodes)
    expect(readlinkSync(`/proc/${pids[node.name]}/exe`)).toBe(join(installDir(node), '3.5.30', 'etcd'));
});

test('apply refuses these hosts with a state directory that does not know their cluster, before creating any CA', async () => {
  const stateDir = join(cluster.dir, 'mistyped');
  const hosts = cluster.nodes.flatMap(({ name }) => ['--host', `${name}=${name}`]);
  const args = ['apply', '-f', cluster.topologyFile, '--yes', ...hosts];
  expectExit(await cluster.coordinator(args, { env: mockSsh(cluster), stateDir }), 6, '--state');
  expect(existsSync(stateDir)).toBe(false);
});

test('a repeated install reports etcd as present on every node', async () => {
  const outcome = await install();
  expectExit(outcome, 0);
  expect(rowsOf(outcome).map(({ result }) => result)).toEqual(['present', 'present']);
});

test('apply does not store a binary for another architecture while the cluster runs', async () => {
  const foreign = foreignEtcds()[1]!;
  topologyWith(foreign);
  expectExit(await cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge']), 6, 's390x');
  expect(existsSync(join(cluster.stateDir, 'etcd', foreign.sha256))).toBe(false);
});

test('installing another etcd version is refused while members run, and a rerun of bootstrap still succeeds', async () => {
  const pids = cluster.etcdPids();
  topologyWith(etcdArchive(cluster.dir, '3.5.16'));
  expectExit(await cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge']), 0);
  const blocked = await install();
  expectExit(blocked, 6);
  expect(rowsOf(blocked)).toMatchObject(
    cluster.nodes.map(() => ({ result: 'held', message: expect.stringContaining('etcd is running') })),
  );
  expectExit(await cluster.bootstrap(), 0);
  expect(cluster.etcdPids()).toEqual(pids);
});

test.runIf(needs('etcd 3.6.18'))("the workflow's download check runs the template's etcd", async () => {
  const mirror = await startReleaseMirror(cluster.dir, ['3.6.18']);
  onTestFinished(mirror.stop);
  const env = { SSL_CERT_FILE: join(cluster.dir, 'mirror.pem') };
  writeFileSync(env.SSL_CERT_FILE, mirror.certificate);
  const args = [join(repoRoot, 'test/dist/download/main.js'), `https://127.0.0.1:${mirror.port}`];
  const check = () => runProgram(process.execPath, args, { env, timeoutMs: 120_000 });
  const archive = mirror.archives.get('3.6.18')!;
  expectPrinted(await check(), 0, `its archive has SHA-256 ${archive.sha256}`);
  mirror.archives.set('3.6.18', { ...archive, sha256: '0'.repeat(64) });
  expectPrinted(await check(), 1, `expected ${'0'.repeat(64)}`);
  expect((await cluster.must(['template', '10.0.0.1'])).stdout).toContain('from: release, version: 3.6.18');
});

/** Real agents upload their snapshots to SeaweedFS, through a TLS front that injects faults. The tests run in order. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import {
  Bucket,
  type Credentials,
  generateAgeIdentity,
  listSnapshots,
  type S3Destination,
} from '@etcd-agent/offsite';
import { beforeAll, describe, expect, test } from 'vitest';
import { filesContaining } from '../support/files-containing.js';
import {
  clusterForTest,
  describeOutcome,
  expectExit,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { type S3FaultProxy, startS3FaultProxy } from '../support/s3-fault-proxy.js';
import { ageBinary, credentialsText, type S3Server, startS3Server } from '../support/s3-server.js';
import type { TestNode } from '../support/test-node.js';
import { needs } from '../tools/needs.js';
import { workerPid } from '../worlds/history/archived-cluster.js';

let s3: S3Server;
let front: S3FaultProxy;
let destination: S3Destination;
let bucket: Bucket;
let cluster: TestCluster;
let node: TestNode;
let key: { readonly identity: string; readonly recipient: string };
/** Everything that the coordinator has printed. */
let printed = '';

const waitMs = 120_000;
const file = (name: string) => join(cluster.dir, name);
const credentialsOn = ({ stateDir }: TestNode) => join(stateDir, 'keys', 's3.json');
const useCredentials = (credentials: Credentials) =>
  writeFileSync(file('credentials'), credentialsText(credentials));

function topologyOf(of: TestCluster, every = '1h'): string {
  const { bucket: name, prefix } = destination;
  const files = { caFile: file('ca.pem'), credentialsFile: file('credentials') };
  const section = {
    endpoint: front.endpoint,
    bucket: name,
    prefix,
    ...files,
    recipients: [key.recipient],
    keep: 2,
  };
  return `${of.topologyText()}snapshots: ${JSON.stringify({ every, minFreeBytes: 0, s3: section })}\n`;
}

async function run(args: readonly string[], code = 0) {
  const outcome = await cluster.coordinator([...args, '-o', 'json'], { timeoutMs: waitMs });
  printed += outcome.stdout + outcome.stderr;
  expect(outcome.code, describeOutcome(outcome)).toBe(code);
  return { ...outcome, document: JSON.parse(outcome.stdout || '{}') };
}
const apply = (code = 0, ...more: string[]) =>
  run(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes', ...more], code);
const upload = async (on = node): Promise<string> =>
  (await run(['snapshot', 'upload', '--from', on.name])).document.name;
const complete = async () =>
  (await listSnapshots(bucket, cluster.name)).filter((each) => each.complete).map(({ name }) => name);

function commandLine(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8');
  } catch {
    return '';
  }
}

describe.runIf(needs('s3'))('snapshot uploads', () => {
  beforeAll(async () => {
    [s3, cluster, key] = await Promise.all([
      startS3Server(),
      testCluster({ nodes: 1 }),
      generateAgeIdentity(),
    ]);
    [front, destination] = await Promise.all([
      startS3FaultProxy(s3.endpoint, { tls: true }),
      s3.createBucket(),
    ]);
    bucket = new Bucket(destination, s3.credentials.full);
    node = cluster.nodes[0]!;
    writeFileSync(file('ca.pem'), front.ca);
    cluster.writeTopology(topologyOf(cluster));
    await cluster.prepare();
    return () => Promise.all([cluster.close(), front.stop(), s3.stop()]);
  });

  test('bootstrap refuses wrong S3 credentials before it starts a member, and sends correct ones to the agent', async () => {
    useCredentials({ ...s3.credentials.full, secretAccessKey: `${s3.credentials.full.secretAccessKey}x` });
    await run(['bootstrap', '--yes'], 6);
    expect(cluster.record()).toBeUndefined();
    expect(existsSync(credentialsOn(node))).toBe(false);
    useCredentials(s3.credentials.full);
    await run(['bootstrap', '--yes']);
    expect(statSync(credentialsOn(node)).mode & 0o777).toBe(0o600);
  });

  test('a scheduled snapshot is uploaded, and the age program decrypts it', async () => {
    const { name } = await waitFor(
      'an upload',
      async () => (await run(['status'])).document.uploads.newest ?? undefined,
      waitMs,
      4_000,
    );
    expect(await complete()).toEqual([name]);
    writeFileSync(file('identity'), key.identity);
    const input = await bucket.get(`backups/test/snapshots/${name}.db.age`, 2 ** 24);
    const decrypted = execFileSync(ageBinary(), ['-d', '-i', file('identity')], { input });
    const directory = join(node.stateDir, 'snapshots');
    const local = readdirSync(directory).find((each) => each.endsWith('.db'))!;
    expect(decrypted.equals(readFileSync(join(directory, local)))).toBe(true);
  });

  test('retention keeps the newest snapshots and every object that is not its own', async () => {
    const [first] = await complete();
    const base = 'backups/test/snapshots/';
    const description = JSON.parse((await bucket.get(`${base}${first}.json`, 2 ** 16)).toString());
    const other = {
      ...description,
      takenAt: '2020-01-01T00:00:00.000Z',
      revision: 0,
      incarnationId: 'before a restore',
    };
    const old = `20200101T000000Z-rev0-${node.name}`;
    await bucket.put(`${base}${old}.json`, Buffer.from(JSON.stringify(other)));
    for (const name of [`${old}.db.age`, 'notes.txt']) await bucket.put(base + name, Buffer.from('kept'));
    const names = [await upload(), await upload()];
    expect(await complete()).toEqual([...names.toReversed(), old]);
    expect(await bucket.list(`${base}notes.txt`)).toHaveLength(1);
  });

  test("a host's own program supplies the credentials, and status reports a failed renewal without its output", async () => {
    const { accessKeyId: AccessKeyId, secretAccessKey: SecretAccessKey } = s3.credentials.full;
    const print = `#!/bin/sh\necho '${JSON.stringify({ Version: 1, AccessKeyId, SecretAccessKey })}'`;
    for (const name of ['own', 'hosts']) writeFileSync(file(name), print, { mode: 0o700 });
    writeFileSync(file('credentials'), `credential_process = ${file('own')}`);
    const refused = await apply(6);
    expect(refused.stdout + refused.stderr).toContain('Set s3CredentialProcess');

    const configure = async (text: string) => {
      await node.terminateAgent('SIGTERM');
      writeFileSync(node.configFile, text);
      await node.startAgent();
    };
    const original = readFileSync(node.configFile, 'utf8');
    await configure(`${original}\ns3CredentialProcess: ${file('hosts')}\n`);
    await apply();
    expect(JSON.parse(readFileSync(credentialsOn(node), 'utf8')).credentials).toEqual({});
    const first = await upload();
    expect((await run(['snapshot', 'list'])).stdout).toContain(first);

    writeFileSync(file('hosts'), `${print} | tee /dev/stderr\nexit 7`);
    const cacheFile = join(node.runDir, 's3-credentials.json');
    expect(statSync(cacheFile).mode & 0o777).toBe(0o600);
    const cache = JSON.parse(readFileSync(cacheFile, 'utf8'));
    writeFileSync(cacheFile, JSON.stringify({ ...cache, issued: { ...cache.issued, atMs: 0 } }));
    const second = await upload();
    expect(await complete()).toContain(second);
    expect((await run(['status'])).document.uploads.failures).toMatchObject([
      { kind: 'credentialProcessFailed', message: expect.stringContaining('exited with code 7') },
    ]);

    await configure(original);
    for (const path of [cacheFile, file('own'), file('hosts')]) rmSync(path);
    useCredentials(s3.credentials.full);
    await apply();
  });

  test('a hung upload does not block stopping the agent, does not count as complete, and is retried after the agent restarts', {
    tags: 'extended',
  }, async () => {
    const before = await complete();
    let isHanging = false;
    front.fault = ({ method, url }) => {
      const isDescription = method === 'PUT' && /snapshots\/.*\.json/.test(url!);
      isHanging ||= isDescription;
      return isDescription ? 'hang' : 'none';
    };
    const command = cluster.startCoordinator(['snapshot', 'upload']);
    await waitFor('the upload to hang', () => isHanging, waitMs);
    const worker = workerPid(node, 'upload')!;
    expect(getPriority(worker)).toBeGreaterThanOrEqual(10);
    printed += commandLine(worker) + readFileSync(`/proc/${worker}/environ`, 'utf8');
    await node.terminateAgent('SIGTERM');
    expect(commandLine(worker)).toBe('');
    expect((await command.ended).code).not.toBe(0);
    expect(await complete()).toEqual(before);
    front.fault = 'none';
    await node.startAgent();
    await waitFor(
      'the retry and the pruning',
      async () => !(await complete()).includes(before[1]!),
      waitMs,
      300,
    );
    expect((await complete()).slice(1)).toEqual([before[0], before[2]]);
  });

  test('an upload to a full bucket is reported and retried, and status is degraded once it has failed for two snapshot intervals', {
    tags: 'extended',
  }, async () => {
    const before = await complete();
    front.fault = 'full';
    await run(['snapshot', 'upload'], 1);
    expect((await run(['status'])).document.uploads).toMatchObject({
      overdue: false,
      failures: [{ kind: 'bucketFull' }],
    });
    expect((await run(['events'])).stdout).toMatch(/"kind": ?"bucketFull"/);
    await node.terminateAgent();
    const path = join(node.stateDir, 'uploads.json');
    const progress = JSON.parse(readFileSync(path, 'utf8'));
    writeFileSync(
      path,
      JSON.stringify({
        ...progress,
        failure: { ...progress.failure, since: new Date(Date.now() - 3 * 3_600_000) },
      }),
    );
    await node.startAgent();
    expect((await run(['status'], 3)).document.uploads).toMatchObject({ overdue: true });
    expect(await complete()).toEqual(before);
    front.fault = 'none';
    await waitFor(
      'status to recover',
      async () => (await cluster.coordinator(['status'])).code === 0,
      waitMs,
      4_000,
    );
  });

  test('apply rotates the credentials with an unchanged topology, and keeps them if the new ones fail', {
    tags: 'extended',
  }, async () => {
    const pid = node.etcdPid();
    const stored = readFileSync(credentialsOn(node), 'utf8');
    useCredentials({ ...s3.credentials.writeOnly, secretAccessKey: 'wrong' });
    await apply(6);
    expect(readFileSync(credentialsOn(node), 'utf8')).toBe(stored);
    useCredentials(s3.credentials.writeOnly);
    expect((await apply()).stderr).toContain('snapshots.s3.keep');
    expect(readFileSync(credentialsOn(node), 'utf8')).toContain(s3.credentials.writeOnly.secretAccessKey);
    const before = await complete();
    expect([await upload(), ...before]).toEqual(await complete());
    expect(node.etcdPid()).toBe(pid);
  });

  test('bootstrap refuses a bucket prefix that another cluster with the same name already uses', {
    tags: 'extended',
  }, async (context) => {
    useCredentials(s3.credentials.full);
    const twin = await clusterForTest(context, { nodes: 1 });
    twin.writeTopology(topologyOf(twin));
    await twin.prepare();
    expectExit(await twin.bootstrap(), 6, 'backups/test/owner.json');
    expect(twin.record()).toBeUndefined();
  });

  test('an unusable bucket does not block an unrelated change, and apply rotates credentials', {
    tags: 'extended',
  }, async () => {
    front.fault = 'skew';
    await apply(6, '--dry-run');
    cluster.writeTopology(topologyOf(cluster, '2h'));
    expect((await apply(3)).stderr).toContain('the agents keep their S3 credentials');
    expect(readFileSync(credentialsOn(node), 'utf8')).toContain(s3.credentials.writeOnly.secretAccessKey);
    front.fault = 'none';
    await apply(0, '--converge');
    expect(readFileSync(credentialsOn(node), 'utf8')).toContain(s3.credentials.full.secretAccessKey);
    expect((await apply(0, '--converge')).document).toMatchObject({ changed: false });
  });

  test("the S3 secret key is stored only in the agent's key directory, and is deleted when S3 is removed from the topology", async () => {
    const secrets = Object.values(s3.credentials).map(({ secretAccessKey }) => secretAccessKey);
    await run(['support-bundle', file('bundle.tar.gz')]);
    printed += execFileSync('tar', ['-xzOf', file('bundle.tar.gz')], {
      encoding: 'utf8',
      maxBuffer: 2 ** 28,
    });
    for (const secret of secrets) expect(printed).not.toContain(secret);
    const filesWithSecret = () => filesContaining(cluster.dir, secrets, /\/member\//);
    expect(filesWithSecret().sort()).toEqual([file('credentials'), credentialsOn(node)].sort());
    cluster.writeTopology(`${cluster.topologyText()}snapshots: { every: 1h }\n`);
    await apply();
    await waitFor('the credentials to be deleted', () => !existsSync(credentialsOn(node)));
    expect(filesWithSecret()).toEqual([file('credentials')]);
  });

  test('state refresh picks up an S3 destination that was added from another copy of the state directory', async () => {
    const stateDir = file('stale');
    execFileSync('cp', ['-a', cluster.stateDir, stateDir]);
    cluster.writeTopology(topologyOf(cluster));
    await apply();
    await cluster.must(['state', 'refresh'], { stateDir });
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--dry-run', '--exit-code'], {
      stateDir,
    });
  });
});

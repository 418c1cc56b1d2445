/** Listing, verifying and restoring the snapshots in a bucket, with real etcd, SeaweedFS, age and etcdutl. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  Bucket,
  deleteSnapshot,
  formatRecoveryFile,
  generateAgeIdentity,
  type SnapshotDescription,
  snapshotObjectKeys,
  uploadSnapshot,
} from '@etcd-agent/offsite';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  etcdBinaries,
  expectExit,
  type ProgramOutcome,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { ManualPage } from '../support/manual/page.js';
import { freePorts } from '../support/ports.js';
import { runProgram, startProgram } from '../support/programs.js';
import { type S3FaultProxy, startS3FaultProxy } from '../support/s3-fault-proxy.js';
import { ageBinary, credentialsText, startS3Server } from '../support/s3-server.js';
import { needs } from '../tools/needs.js';

let cluster: TestCluster;
let bucket: Bucket;
let front: S3FaultProxy;
let recipient: string;
/** The name of the intact snapshot, which is older than every other one. */
let good: string;

const path = (name: string) => join(cluster.dir, name);
const sha256Of = (name: string) =>
  createHash('sha256')
    .update(readFileSync(path(name)))
    .digest('hex');
const keysOf = (name: string) => snapshotObjectKeys(bucket.destination, cluster.name, name);
const withKey = () => ['--recovery-file', path('recovery.txt')];
const verify = (name: string, ...more: string[]) =>
  cluster.coordinator(['snapshot', 'verify', name, ...withKey(), '-o', 'json', ...more]);
const storedValue = async () =>
  (await cluster.etcdctl(['get', '/app/key', '--print-value-only'])).stdout.trim();

function documentOf(outcome: ProgramOutcome, code = 0): Record<string, unknown> {
  expectExit(outcome, code);
  return JSON.parse(outcome.stdout) as Record<string, unknown>;
}

async function upload(file: string, day: number, more: Partial<SnapshotDescription> = {}): Promise<string> {
  const description = {
    ...{ cluster: cluster.name, incarnationId: cluster.record()!.bootstrapId, node: 'etcd0', revision: 2 },
    ...{ takenAt: new Date(Date.UTC(2025, 0, day)).toISOString(), etcdVersion: cluster.binaries.version },
    ...{ sizeBytes: statSync(path(file)).size, sha256: sha256Of(file) },
    ...{ testRestore: 'passed' as const, recipients: [recipient], ...more },
  };
  return (await uploadSnapshot(bucket, { file: path(file), description })).name;
}

/** Uploads a snapshot that is `s3:latest` until the test ends. */
async function uploadNewer(more: Partial<SnapshotDescription> = {}): Promise<string> {
  const name = await upload('newer.db', 2, more);
  onTestFinished(() => deleteSnapshot(bucket, cluster.name, name));
  return name;
}

async function edit(key: string, change: (bytes: Buffer) => Buffer): Promise<void> {
  await bucket.put(key, change(await bucket.get(key, 1024 ** 2)));
}

function expectNoPlaintext(): void {
  const files = readdirSync(cluster.stateDir, { withFileTypes: true }).filter((entry) => entry.isFile());
  expect(files.filter(({ name }) => readFileSync(join(cluster.stateDir, name)).includes('/app/key'))).toEqual(
    [],
  );
}

describe.runIf(needs('s3'))('snapshots in a bucket', () => {
  beforeAll(async () => {
    const s3 = await startS3Server();
    cluster = await testCluster({ nodes: 1 });
    front = await startS3FaultProxy(s3.endpoint);
    bucket = new Bucket(await s3.createBucket(), s3.credentials.full);
    const { bucket: name, prefix } = bucket.destination;
    const key = await generateAgeIdentity();
    recipient = key.recipient;
    const files = {
      'recovery.txt': formatRecoveryFile({
        ...key,
        passphrase: 'correct horse battery',
        cluster: cluster.name,
      }),
      'identity.txt': `${key.identity}\n`,
      'other.txt': `${(await generateAgeIdentity()).identity}\n`,
      full: credentialsText(s3.credentials.full),
      'write-only': credentialsText(s3.credentials.writeOnly),
      wrong: credentialsText({ ...s3.credentials.full, secretAccessKey: 'mistyped-secret' }),
    };
    for (const [file, text] of Object.entries(files)) writeFileSync(path(file), text, { mode: 0o600 });
    const settings = {
      endpoint: front.endpoint,
      bucket: name,
      prefix,
      credentialsFile: path('full'),
      recipients: [recipient],
    };
    // No disk has this much free space, so the bucket contains only what the tests upload.
    const snapshots = { every: '24h', minFreeBytes: '900000GiB', s3: settings };
    cluster.writeTopology(`${cluster.topologyText()}snapshots: ${JSON.stringify(snapshots)}\n`);
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);
    for (const version of ['good', 'newer']) {
      expectExit(await cluster.etcdctl(['put', '/app/key', version]), 0);
      expectExit(await cluster.etcdctl(['snapshot', 'save', path(`${version}.db`)]), 0);
    }
    good = await upload('good.db', 1);
    return async () => {
      await cluster.close();
      await front.stop();
      await s3.stop();
    };
  });

  test('an uploaded snapshot without its metadata object is skipped by s3:latest, and is refused if selected by name', async () => {
    const name = await uploadNewer();
    await bucket.delete(keysOf(name).description);
    expect(documentOf(await verify('s3:latest'))).toMatchObject({
      path: `s3:${good}`,
      ofThisCluster: true,
    });
    expectExit(await verify(`s3:${name}`), 1, `snapshot verify s3:${good} --recovery-file`);
  });

  const damages: Record<string, (keys: ReturnType<typeof keysOf>) => Promise<void>> = {
    'a truncated object': ({ data }) => edit(data, (bytes) => bytes.subarray(0, -100)),
    'an altered object': ({ data }) => edit(data, (bytes) => bytes.fill(0, bytes.length - 100)),
    'a description with another checksum': ({ description }) =>
      edit(description, (bytes) =>
        Buffer.from(JSON.stringify({ ...JSON.parse(String(bytes)), sha256: '0'.repeat(64) })),
      ),
    'a description of another snapshot': async ({ description }) =>
      bucket.put(description, await bucket.get(keysOf(good).description, 1024 ** 2)),
  };

  test.each(Object.keys(damages))(
    'restore s3:latest rejects %s in the newest upload, and the error names the previous snapshot',
    async (damage) => {
      await damages[damage]!(keysOf(await uploadNewer()));
      const outcome = await cluster.coordinator(['restore', 's3:latest', ...withKey(), '--dry-run']);
      expectExit(outcome, 1, `restore s3:${good} --recovery-file`);
      expectNoPlaintext();
    },
  );

  test('a snapshot that another cluster uploaded is refused as s3:latest, but accepted with a warning if selected by name', async () => {
    const name = await uploadNewer({ incarnationId: 'another' });
    expectExit(await verify('s3:latest'), 6, `verify s3:${good}`, `verify s3:${name}`);
    expectExit(await verify(`s3:${name}`), 0, 'warning:');
  });

  test('a snapshot with a future date does not become s3:latest', async () => {
    await uploadNewer({ takenAt: '2099-01-01T00:00:00.000Z' });
    expectExit(await verify('s3:latest'), 6, `verify s3:${good}`);
  });

  test('a missing or wrong decryption key and unsuitable S3 credentials are reported without printing secrets', async () => {
    const [missing, wrongKey, writeOnly, wrong] = await Promise.all([
      cluster.coordinator(['snapshot', 'verify', 's3:latest']),
      verify('s3:latest', '--recovery-file', path('other.txt')),
      verify('s3:latest', '--credentials-file', path('write-only')),
      verify('s3:latest', '--credentials-file', path('wrong')),
    ]);
    expectExit(missing, 2, '--recovery-file');
    expectExit(wrongKey, 1, recipient);
    expectExit(writeOnly, 1, '--credentials-file');
    expectExit(wrong, 1, '--credentials-file');
    expect(wrongKey.stderr + wrong.stderr).not.toMatch(/AGE-SECRET-KEY-1\w|mistyped-secret/);
  });

  test("if the bucket denies access, snapshot list still shows the agents' snapshots; verifying a missing local one suggests s3:latest", async () => {
    const outcome = await cluster.coordinator([
      'snapshot',
      'list',
      '--credentials-file',
      path('wrong'),
      '-o',
      'json',
    ]);
    expect(documentOf(outcome, 3)).toMatchObject({ nodes: [{ node: 'etcd0' }], s3: { snapshots: null } });
    expectExit(await verify('latest'), 1, 'snapshot verify s3:latest');
  });

  test("if the bucket hangs, snapshot list still shows the agents' snapshots, and snapshot verify times out", async () => {
    front.fault = 'hang';
    onTestFinished(() => {
      front.fault = 'none';
    });
    const [list, verified] = await Promise.all([
      cluster.coordinator(['snapshot', 'list', '-o', 'json']),
      verify('s3:latest'),
    ]);
    expect(documentOf(list, 3)).toMatchObject({ nodes: [{ node: 'etcd0' }], s3: { snapshots: null } });
    expectExit(verified, 1);
  });

  test('a snapshot that exceeds the free space is not downloaded', async () => {
    const keys = keysOf(await uploadNewer());
    await edit(keys.description, (bytes) =>
      Buffer.from(JSON.stringify({ ...JSON.parse(String(bytes)), sizeBytes: 2 ** 50 })),
    );
    front.requests.length = 0;
    expectExit(await verify('s3:latest'), 1, `df ${cluster.stateDir}`);
    expect(front.requests.filter((request) => request.endsWith('.db.age'))).toEqual([]);
  });

  test('Ctrl-C cancels a hung download', async () => {
    const running = cluster.startCoordinator(['snapshot', 'verify', 's3:latest', ...withKey()]);
    front.fault = ({ url }) => {
      if (url?.endsWith('.db.age') !== true) return 'none';
      running.kill('SIGINT');
      return 'hang';
    };
    const outcome = await running.ended;
    front.fault = 'none';
    expectExit(outcome, 130);
  });

  test('verify decrypts a local object with an age identity from the environment', async () => {
    writeFileSync(path('NAME.db.age'), await bucket.get(keysOf(good).data, 1024 ** 2));
    const env = { COORDINATOR_RECOVERY_FILE: path('identity.txt') };
    const outcome = await cluster.coordinator(['snapshot', 'verify', path('NAME.db.age'), '-o', 'json'], {
      env,
    });
    expect(documentOf(outcome)).toMatchObject({ path: path('NAME.db.age'), sha256: sha256Of('good.db') });
  });

  test.runIf(needs('etcd 3.7.5'))('the documented age and etcdutl commands restore a snapshot', async () => {
    const { etcd, etcdctl, etcdutl } = etcdBinaries('3.7.5');
    writeFileSync(path('NAME.db.age'), await bucket.get(keysOf(good).data, 1024 ** 2));
    const { commands } = new ManualPage('docs/guides/offsite.md').step('age --decrypt');
    const documented = (name: string) =>
      commands
        .find((command) => command.startsWith(`${name} `))!
        .split(' ')
        .slice(1);
    const cwd = cluster.dir;
    expectExit(await runProgram(ageBinary(), documented('age'), { cwd }), 0);
    expectExit(await runProgram(etcdutl!, documented('etcdutl'), { cwd }), 0);
    const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [string, string];
    const env = {
      ETCD_LISTEN_CLIENT_URLS: client,
      ETCD_ADVERTISE_CLIENT_URLS: client,
      ETCD_LISTEN_PEER_URLS: peer,
    };
    const member = startProgram(etcd, documented('etcd'), { cwd, env });
    onTestFinished(async () => {
      member.kill('SIGKILL');
      await member.ended;
    });
    const get = () => runProgram(etcdctl, ['--endpoints', client, 'get', '/app/key', '--print-value-only']);
    await waitFor('the restored key', async () => (await get()).stdout === 'good\n', 60_000);
  });

  test('data restore --from s3:latest restores a deleted key from the snapshot in the bucket', async () => {
    expectExit(await cluster.etcdctl(['del', '/app/key']), 0);
    const args = ['data', 'restore', '/app/', '--from', 's3:latest', ...withKey(), '--yes', '-o', 'json'];
    expect(documentOf(await cluster.coordinator(args))).toMatchObject({
      source: { file: `s3:${good}` },
      created: 1,
    });
    expect(await storedValue()).toBe('good');
  });

  test('a killed restore from S3 leaves no decrypted snapshot on disk, and its rerun does not switch to a newer snapshot', async () => {
    expectExit(await cluster.etcdctl(['put', '/app/key', 'overwritten']), 0);
    const restore = (name: string) => ['restore', name, ...withKey(), '--yes', '--confirm', cluster.name];
    const running = cluster.startCoordinator(restore('s3:latest'));
    running.onLine((line) => {
      if (line.startsWith('Stop etcd')) running.kill('SIGKILL');
    });
    expect((await running.ended).signal).toBe('SIGKILL');
    expectNoPlaintext();
    await uploadNewer();
    expectExit(await cluster.coordinator(restore(path('newer.db'))), 6, 'restore --resume');
    expectExit(await cluster.coordinator(['restore', 'undo', '--resume']), 6, 'restore --resume');
    await cluster.must(restore('s3:latest'));
    expect(await storedValue()).toBe('good');
  });

  test('list shows the bucket when no agent answers, including snapshots from before a restore', async () => {
    await cluster.killEverything();
    expect(documentOf(await cluster.coordinator(['snapshot', 'list', '-o', 'json']), 5)).toMatchObject({
      nodes: [],
      s3: { snapshots: [{ name: good, complete: true, ofThisCluster: true }], error: null },
    });
  });

  test('list prints only the newest snapshots unless --all is given', async () => {
    for (let revision = 0; revision < 30; revision += 1)
      await bucket.put(keysOf(`20240101T000000Z-rev${revision}-etcd0`).data, Buffer.from('x'));
    const rows = async (...more: string[]) =>
      (await cluster.coordinator(['snapshot', 'list', ...more])).stdout.match(/ s3:\S+/g) ?? [];
    expect(await rows('--all')).toHaveLength(31);
    const newest = await rows();
    expect(newest).toHaveLength(20);
    expect(newest).toContain(` s3:${good}`);
  });
});

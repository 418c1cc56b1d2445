/** State backups in a real S3 server, and the manual's procedure for the loss of every host and the coordinator. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { loadStateEncryption } from '@etcd-agent/coordinator';
import {
  Bucket,
  listSnapshots,
  parseStateBackupObjectKey,
  readSnapshotDescription,
  snapshotObjectKeys,
  stateBackupObjectKey,
  stateBackupPrefix,
} from '@etcd-agent/offsite';
import { createAuthority } from '@etcd-agent/pki';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  createWorkspace,
  describeOutcome,
  expectBootstrapped,
  expectExit,
  type ProgramOutcome,
  runProgram,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { ManualPage } from '../support/manual/page.js';
import { startS3FaultProxy } from '../support/s3-fault-proxy.js';
import { credentialsText, startS3Server } from '../support/s3-server.js';
import { needs } from '../tools/needs.js';

const procedure = new ManualPage('docs/guides/lost-cluster.md')
  .steps('rebuild-in-stages')
  .flatMap(({ commands }) => commands);
const confirmed = ['--yes', '--confirm', 'test'];
const ecdsa = '{ algo: ecdsa, size: 256 }';

/** Also waits for the first upload after a restore, which does not affect the exit code. */
const untilHealthy = (cluster: TestCluster) =>
  waitFor(
    'a healthy status',
    async () => {
      const { code, stdout } = await cluster.coordinator(['status', '-o', 'json']);
      return code === 0 && !stdout.includes('noneSinceRestore');
    },
    180_000,
    4_000,
  );

const hasS3 = needs('s3');

describe.runIf(hasS3)('a cluster that is rebuilt at new addresses', () =>
  defineTests({ address: '127.0.0.2', auth: false }),
);

describe.runIf(hasS3)(
  'a cluster that is rebuilt at the same addresses, with authentication',
  { tags: 'extended' },
  () => defineTests({ auth: true }),
);

function defineTests({ address, auth }: { address?: string; auth: boolean }): void {
  let front: Awaited<ReturnType<typeof startS3FaultProxy>>;
  let bucket: Bucket;
  let old: TestCluster;
  /** A directory for the operator's off-site files and the application's files. */
  let safe: string;
  let recoveryFile: string;
  let keys: string[];

  const json = async (cluster: TestCluster, ...args: string[]) =>
    JSON.parse((await cluster.coordinator([...args, '-o', 'json'])).stdout) as Record<string, unknown>;
  // The prefix can also hold the object with which the coordinator tests the bucket.
  const stateBackups = async () =>
    (await bucket.list(stateBackupPrefix(bucket.destination, 'test')))
      .map(({ key }) => key)
      .filter((key) => parseStateBackupObjectKey(key) !== undefined)
      .sort();
  const issue = (cluster: TestCluster, name: string) =>
    cluster.coordinator(['certs', 'client', name, '--out', join(safe, name), ...(auth ? ['--cn'] : [])]);

  /** Hides an incarnation's snapshots during `run`, as if the hosts had been lost before their upload. */
  async function withoutSnapshotsOf(incarnationId: string, run: () => Promise<void>): Promise<void> {
    const hidden = new Map<string, Buffer>();
    for (const { name, complete } of await listSnapshots(bucket, 'test')) {
      if (!complete || (await readSnapshotDescription(bucket, 'test', name)).incarnationId !== incarnationId)
        continue;
      const { description } = snapshotObjectKeys(bucket.destination, 'test', name);
      hidden.set(description, await bucket.get(description, 1e6));
      await bucket.delete(description);
    }
    await run();
    for (const [key, bytes] of hidden) await bucket.put(key, bytes);
  }

  beforeAll(async () => {
    const s3 = await startS3Server();
    front = await startS3FaultProxy(s3.endpoint, { tls: true });
    const destination = await s3.createBucket();
    bucket = new Bucket(destination, s3.credentials.full);
    safe = createWorkspace('safe');
    recoveryFile = join(safe, 'recovery.txt');
    writeFileSync(join(safe, 's3.ini'), credentialsText(s3.credentials.full), { mode: 0o600 });
    keys = ['--recovery-file', recoveryFile, '--credentials-file', join(safe, 's3.ini')];

    old = await testCluster({ nodes: 1 });
    const file = (name: string, text: string) => {
      writeFileSync(join(old.dir, name), text, { mode: 0o600 });
      return join(old.dir, name);
    };
    const ca = await createAuthority({
      subject: { CN: 'Company', names: [] },
      key: { algo: 'ecdsa', size: 256 },
      expiry: '175200h',
      now: new Date(),
    });
    const etcdCa = { cert: file('ca.pem', ca.certificate), key: file('ca-key.pem', ca.key) };
    const settings = {
      endpoint: front.endpoint,
      bucket: destination.bucket,
      prefix: destination.prefix,
      caFile: file('s3-ca.pem', front.ca!),
      credentialsFile: file('agents.ini', credentialsText(s3.credentials.noDelete)),
      stateCredentialsFile: file('state.ini', credentialsText(s3.credentials.full)),
    };
    old.writeTopology(
      `${old.topologyText(`{ key: ${ecdsa}, etcdCa: ${JSON.stringify(etcdCa)} }`)}snapshots: { every: 24h, minFreeBytes: 1MiB, s3: ${JSON.stringify(settings)} }\n`,
    );
    await old.prepare();
    return () => Promise.all([front.stop(), s3.stop()]);
  });

  test('backup init writes one private recovery file outside the state, and never replaces it', async () => {
    const init = (file: string) => old.coordinator(['backup', 'init', '--recovery-file', file]);
    expectExit(await init(join(old.stateDir, 'ca', 'recovery')), 2);
    expectExit(await init(join(safe, 's3.ini')), 6);
    expectExit(await init(recoveryFile), 0);
    const text = readFileSync(recoveryFile, 'utf8');
    expect(statSync(recoveryFile).mode & 0o777).toBe(0o600);
    expect(readFileSync(join(old.stateDir, 'backup-key.json'), 'utf8')).not.toContain('AGE-SECRET-KEY');
    expectExit(await init(join(safe, 'second')), 6);
    expect(existsSync(join(safe, 'second'))).toBe(false);
    expect(readFileSync(recoveryFile, 'utf8')).toBe(text);
    expect(await stateBackups()).toHaveLength(1);
  });

  test('a state change is backed up to S3; if the upload fails, the command still succeeds, and certs renew --due retries the upload', async () => {
    expectExit(await old.bootstrap(), 0);
    expect(await stateBackups()).toHaveLength(2);
    front.fault = 'full';
    expectExit(await issue(old, 'app'), 0, 'backup state');
    front.fault = 'none';
    expect(await json(old, 'status')).toMatchObject({
      stateBackup: { state: 'pending', error: expect.any(String) },
    });
    expect(await stateBackups()).toHaveLength(2);
    for (const _ of ['uploads', 'finds nothing new']) await old.must(['certs', 'renew', '--due']);
    expect(await stateBackups()).toHaveLength(3);
  });

  test('backup state succeeds if the backup is already current', async () => {
    await old.must(['backup', 'state']);
    expect(await json(old, 'status')).toMatchObject({ stateBackup: { state: 'current', error: null } });
  });

  test('a command succeeds while the bucket hangs, and backup state uploads its change afterward', {
    tags: 'extended',
  }, async () => {
    front.fault = 'hang';
    expectExit(await issue(old, 'late'), 0, 'backup state');
    front.fault = 'none';
    await old.must(['backup', 'state']);
    expect(await json(old, 'status')).toMatchObject({ stateBackup: { state: 'current', error: null } });
  });

  test('state import s3:latest refuses an old backup copied to a newer name, and suggests the newest intact backup', async () => {
    const real = await stateBackups();
    const planted = stateBackupObjectKey(bucket.destination, 'test', '2099-01-01T00:00:00.000Z');
    await bucket.put(planted, await bucket.get(real[0]!, 1e7));
    const stateDir = join(safe, 'refused');
    const outcome = await old.coordinator(['state', 'import', 's3:latest', ...keys], { stateDir });
    expectExit(outcome, 7, `state import s3:${real.at(-1)!.split('/').at(-1)}`);
    expect(existsSync(stateDir)).toBe(false);
    await bucket.delete(planted);
  });

  test('an empty CA key is reported, and never displaces a good backup', async () => {
    const path = 'ca/etcd-root-ca-key.pem';
    const file = join(old.stateDir, path);
    const key = readFileSync(file);
    const good = await stateBackups();
    writeFileSync(file, '');
    for (const command of ['status', 'check']) {
      const outcome = await old.coordinator([command]);
      expectExit(outcome, 3);
      expect(outcome.stdout).toContain(`${file} is damaged`);
    }
    for (const command of [
      ['certs', 'check'],
      ['backup', 'verify', ...keys],
    ])
      expectExit(await old.coordinator(command), 3, `${file} is damaged`);
    const exported = join(safe, 'damaged.state');
    const passphraseFile = join(safe, 'passphrase');
    writeFileSync(passphraseFile, 'correct horse battery staple');
    for (const command of [
      ['backup', 'state'],
      ['state', 'export', exported, '--passphrase-file', passphraseFile],
    ])
      expectExit(await old.coordinator(command), 1, `${file} is damaged`);
    expect(existsSync(exported)).toBe(false);
    expect(await stateBackups()).toEqual(good);
    writeFileSync(file, key);

    // Earlier releases uploaded such a state.
    const { decryptStateFiles, encryptStateFiles } = await loadStateEncryption();
    const { passphrase } = JSON.parse(readFileSync(join(old.stateDir, 'backup-key.json'), 'utf8'));
    const files = await decryptStateFiles(String(await bucket.get(good.at(-1)!, 1e7)), passphrase, 'backup');
    const at = new Date().toISOString();
    const planted = stateBackupObjectKey(bucket.destination, 'test', at);
    await bucket.put(
      planted,
      Buffer.from(await encryptStateFiles({ ...files, [path]: '' }, 'test', passphrase, at)),
    );
    const nameOf = (objectKey: string) => `s3:${objectKey.split('/').at(-1)}`;
    const importState = (name: string) =>
      old.coordinator(['state', 'import', name, ...keys], { stateDir: join(safe, 'damaged') });
    expectExit(await importState('s3:latest'), 7, `${path} is damaged`, nameOf(good.at(-1)!));
    expectExit(await importState(nameOf(planted)), 3, `${path} is damaged`);
    await bucket.delete(planted);
  });

  test('after the backup encryption key is rotated, the agents use it at once, and the previous key opens no new backup', {
    tags: 'extended',
  }, async () => {
    const unconfigured = async () =>
      ((await json(old, 'status')).uploads as { unconfigured: string[] }).unconfigured;
    expect(await unconfigured()).toEqual([]);
    const rotated = join(safe, 'rotated');
    await old.must(['backup', 'init', '--rotate', '--recovery-file', rotated]);
    const previous = join(safe, 'previous');
    renameSync(recoveryFile, previous);
    renameSync(rotated, recoveryFile);
    expect(await unconfigured()).toEqual([]);
    await old.must(['snapshot', 'upload']);
    await old.must(['backup', 'verify', ...keys]);
    expectExit(
      await old.coordinator(['backup', 'verify', '--recovery-file', previous]),
      7,
      'state import s3:2',
    );
  });

  test('a new snapshot is uploaded after a restore and after its undo, and s3:latest is refused until that upload succeeds', async () => {
    const good = join(safe, 'good.db');
    const verifyLatest = () => old.coordinator(['snapshot', 'verify', 's3:latest', ...keys, '-o', 'json']);
    const latestHas = async (text: string) =>
      (await old.coordinator(['data', 'restore', text, '--from', 's3:latest', ...keys, '--dry-run'])).code ===
      0;
    expectExit(await old.etcdctl(['put', 'intact', 'value']), 0);
    await old.must(['snapshot', 'save', good]);
    expectExit(await old.etcdctl(['del', 'intact']), 0);
    expectExit(await old.etcdctl(['put', 'damaged', 'value']), 0);
    await old.must(['snapshot', 'upload']);

    front.fault = ({ method, url }) => (method === 'PUT' && url?.includes('/snapshots/') ? 'full' : 'none');
    await old.must(['restore', good, ...confirmed]);
    // The first upload has to fail.
    await expect.poll(async () => (await old.coordinator(['status'])).code, { timeout: 60_000 }).toBe(3);
    const status = await old.coordinator(['status']);
    expectExit(status, 3);
    expect(status.stdout).toMatch(/^uploads: .*none since the last restore/m);
    expectExit(await old.coordinator(['backup', 'verify', ...keys]), 3, 'discarded data', 'snapshot upload');
    expectExit(await verifyLatest(), 6, 'discarded data', 'snapshot verify s3:2');
    front.fault = 'none';
    await untilHealthy(old);
    expect([await latestHas('intact'), await latestHas('damaged')]).toEqual([true, false]);

    await old.must(['restore', 'undo', ...confirmed]);
    await untilHealthy(old);
    expect([await latestHas('intact'), await latestHas('damaged')]).toEqual([false, true]);
  });

  test('the documented procedure rebuilds the cluster, and the application keeps its certificate', async () => {
    expectExit(await old.coordinator(['rebuild', ...confirmed]), 6);
    expectExit(await old.etcdctl(['put', 'key', 'before the loss']), 0);
    if (auth) {
      for (const user of ['root', 'app', 'late']) {
        expectExit(await old.etcdctl(['user', 'add', `${user}:secret`]), 0);
        expectExit(await old.etcdctl(['user', 'grant-role', user, 'root']), 0);
      }
      await old.must(['auth', 'enable', '--yes']);
    }
    await old.must(['snapshot', 'upload']);
    await old.must(['backup', 'verify', ...keys]);
    const before = await stateBackups();
    const lostId = old.record()!.bootstrapId;
    await old.killEverything();
    for (const name of readdirSync(old.dir)) rmSync(join(old.dir, name), { recursive: true });

    const fresh = address === undefined ? old : await testCluster({ address, nodes: 1 });
    onTestFinished(() => fresh.killEverything());
    for (const node of fresh.nodes) {
      mkdirSync(node.dir, { recursive: true });
      node.configure({});
    }
    const paths: Record<string, string> = {
      'recovery.txt': recoveryFile,
      's3.ini': join(safe, 's3.ini'),
      'cluster.yaml': fresh.topologyFile,
    };
    const remaining = procedure.map((command) => command.replace('coordinator ', ''));
    const next = async (code: number, ...more: string[]): Promise<ProgramOutcome> => {
      const words = remaining.shift()!.replace(/ > .*/, '').split(' ');
      const outcome = await fresh.coordinator([...words.map((word) => paths[word] ?? word), ...more]);
      expect(outcome.code, `${words.join(' ')} ${describeOutcome(outcome)}`).toBe(code);
      return outcome;
    };

    expectExit(await fresh.coordinator(['status']), 2, 'state import s3:latest');
    expectExit(await next(5), 5, ' rebuild');
    expect((await fresh.coordinator(['status'])).stdout).not.toContain('none yet');
    expect(JSON.parse((await next(0, ...confirmed, '-o', 'json')).stdout).missingFiles).toHaveLength(3);
    expect((await fresh.coordinator(['status'])).stdout).toContain('#undo-a-rebuild');
    writeFileSync(join(safe, 's3-ca.pem'), front.ca!);
    // Connections between loopback addresses come from 127.0.0.1.
    const newNodes = fresh.topologyText().replaceAll('agentPort:', 'ips: [127.0.0.1], agentPort:');
    const nodeLines = /^( {2}- .*\n)+/m;
    fresh.writeTopology(
      (await next(0)).stdout
        .replace(nodeLines, nodeLines.exec(newNodes)![0])
        .replace(/"[^"]*\/(agents|state)\.ini"/g, paths['s3.ini']!)
        .replace(join(old.dir, 's3-ca.pem'), join(safe, 's3-ca.pem')),
    );
    expect((await next(0)).stderr).toMatch(/^next: .* install --package/m);
    expectExit(await fresh.coordinator(['restore', 's3:latest', ...keys, ...confirmed]), 1, ' bootstrap');
    // These hosts have no ssh, so they get join tokens instead.
    expect(remaining.shift()).toBe('install');
    await fresh.installTokens();
    await fresh.startAgents();
    expectExit(await next(0, '--yes'), 0, 'restore s3:latest');
    expect(fresh.nodes.flatMap((node) => node.etcdPids())).toEqual([]);
    expect(await stateBackups()).toEqual(before);
    await withoutSnapshotsOf(lostId, async () =>
      expectExit(
        await fresh.coordinator(['restore', 's3:latest', ...keys, ...confirmed]),
        6,
        'discarded data',
      ),
    );
    const restored = await next(0, ...confirmed);
    expect(restored.stderr).toContain('which no archived log continues');
    expect(restored.stderr).not.toMatch(/previous data is kept|restore undo/);
    if (auth)
      expectExit(restored, 0, 'passwords and permissions are those of the restored data', 'auth enable');
    expect(await stateBackups()).toHaveLength(before.length + 1);
    if (auth) await fresh.must(['auth', 'enable', '--yes']);
    await untilHealthy(fresh);
    const { clusterId } = await expectBootstrapped(fresh, restored);
    expect(remaining).toEqual([]);

    const read = await runProgram(fresh.binaries.etcdctl, [
      ...['--endpoints', fresh.nodes[0]!.clientURL, '--command-timeout', '30s', '--dial-timeout', '30s'],
      ...['--cacert', join(safe, 'app', 'ca.pem')],
      ...['--cert', join(safe, 'app', 'client.pem'), '--key', join(safe, 'app', 'client-key.pem')],
      ...['get', 'key', '--print-value-only'],
    ]);
    expect(read.stdout.trim(), describeOutcome(read)).toBe('before the loss');

    const newest = (await listSnapshots(bucket, 'test')).find(({ complete }) => complete)!;
    expect(await readSnapshotDescription(bucket, 'test', newest.name)).toMatchObject({ clusterId });
  });
}

/** Tests the uploader with real files, a scripted worker and a clock whose sleeps are resolved manually. */
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import type { MemberSpec, StoredSnapshot, UploadConfig } from '@etcd-agent/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { failedJobResult, type RunUploadJob, type UploadJob } from './job.js';
import type { UploadHost } from './upload-store.js';
import { Uploader } from './uploader.js';

const takenAt = '2026-01-01T00:00:00.000Z';
const config: UploadConfig = {
  settings: {
    endpoint: 'http://127.0.0.1:1',
    bucket: 'backups',
    prefix: '',
    region: 'us-east-1',
    credentialsFile: '/credentials',
    recipients: [],
    keep: 2,
  },
  credentials: { accessKeyId: 'id', secretAccessKey: 'secret' },
  recipients: ['age1'],
  owner: '0'.repeat(64),
};
const snapshot = {
  name: 'a.snapshot.db',
  at: takenAt,
  sha256: '1',
  bytes: 1,
  verified: { content: { revision: '7', keys: 1 } },
} as StoredSnapshot;

async function setUp() {
  const stateDir = mkdtempSync(join(tmpdir(), 'uploader-'));
  const keysDir = join(stateDir, 'keys');
  mkdirSync(keysDir);
  const world = {
    spec: {
      node: 'a',
      cluster: { name: 'prod', bootstrapId: 'first', clusterId: 'c1' },
      etcd: { version: '3.5.30' },
      s3: config.settings,
    } as MemberSpec,
    fails: true,
    isDiscarded: false,
    file: '/snapshot' as string | undefined,
    defective: [] as never[],
    reread: [] as string[],
    problem: 'unreachable',
    jobs: [] as UploadJob[],
    events: [] as string[],
    sleeps: [] as { ms: number; end(): void }[],
    credentials: join(keysDir, 's3.json'),
  };
  const sleep = (ms: number, signal: AbortSignal) =>
    new Promise<void>((end) => {
      if (signal.aborted) return end();
      signal.addEventListener('abort', () => end());
      world.sleeps.push({ ms, end });
    });
  const host = {
    config: {},
    files: linuxFiles,
    paths: { stateDir, keysDir },
    store: { spec: async () => world.spec },
    clock: { now: () => new Date(), monotonicMs: () => 0, sleep },
    log: console,
  } as unknown as UploadHost;
  const runJob = async (job: UploadJob) => {
    world.jobs.push(job);
    if (job.kind === 'prune') return { kind: 'pruned', names: [] };
    if (world.fails) return failedJobResult(world.problem, 'no route', 'Check the network.');
    return {
      kind: 'uploaded',
      snapshot: { name: 'a', takenAt, uploadedAt: takenAt, revision: '7', bytes: 1 },
    };
  };
  const events = { record: async (kind: string) => void world.events.push(kind) };
  const uploader = new Uploader(host, {
    events,
    runJob: runJob as RunUploadJob,
    locate: async () => world.file,
    store: async () => ({
      listDefective: async () => world.defective,
      hasIntact: async (sha256) => {
        world.reread.push(sha256);
        return false;
      },
    }),
    isDiscarded: () => world.isDiscarded,
    cleanTimes: async () => [],
  });
  onTestFinished(async () => {
    await uploader.close();
    rmSync(stateDir, { recursive: true });
  });
  await uploader.configure(config);
  await uploader.enqueue(snapshot, world.spec);
  const asleep = (count: number) =>
    vi.waitUntil(() => world.sleeps[count - 1], { timeout: 20_000, interval: 2 });
  return { world, uploader, asleep };
}

test('a failing upload is retried with bounded backoff and reported once, and the bucket is pruned only after it succeeds', async () => {
  const { world, uploader, asleep } = await setUp();
  uploader.start();
  for (let count = 1; count < 10; count += 1) (await asleep(count)).end();
  const last = await asleep(10);
  expect(world.sleeps.map(({ ms }) => ms / 1_000)).toEqual([5, 10, 20, 40, 80, 160, 320, 640, 900, 900]);
  expect(world.jobs.filter(({ kind }) => kind === 'prune')).toEqual([]);
  world.fails = false;
  last.end();
  (await asleep(11)).end();
  await asleep(12);
  expect(world.jobs.slice(10).map(({ kind }) => kind)).toEqual(['upload', 'prune']);
  expect(world.events).toEqual(['failed', 'done']);
  expect(await uploader.status()).toMatchObject({ newest: { name: 'a' }, failure: null });
});

test('a snapshot from before a restore is uploaded with the IDs of the cluster that it was taken from', async () => {
  const { world, uploader } = await setUp();
  world.spec = { ...world.spec, cluster: { ...world.spec.cluster, bootstrapId: 'second', clusterId: 'c2' } };
  await uploader.uploadNow();
  expect(world.jobs).toMatchObject([{ snapshot: { incarnationId: 'first', clusterId: 'c1' } }]);
});

test('an upload from before a restore is not reported as the newest', async () => {
  const { world, uploader } = await setUp();
  world.fails = false;
  await uploader.uploadNow();
  world.isDiscarded = true;
  expect((await uploader.status()).newest).toBeNull();
});

test('a queued snapshot that was deleted is reported once and leaves no lasting failure', async () => {
  const { world, uploader, asleep } = await setUp();
  await uploader.uploadNow();
  world.file = undefined;
  uploader.start();
  (await asleep(1)).end();
  await asleep(2);
  expect(world.events).toEqual(['failed', 'failed']);
  expect((await uploader.status()).failure).toBeNull();
});

test('S3 credentials that a crash left behind are deleted if no upload destination is configured any longer', async () => {
  const { world, uploader, asleep } = await setUp();
  world.spec = { ...world.spec, s3: undefined };
  uploader.start();
  await asleep(1);
  expect(existsSync(world.credentials)).toBe(false);
  expect(world.jobs).toEqual([]);
});

test('a file that fails its checksum during the upload is reread, which records the damage', async () => {
  const { world, uploader } = await setUp();
  await uploader.uploadNow();
  expect(world.reread).toEqual([]);
  world.problem = 'invalidFile';
  await uploader.uploadNow();
  expect(world.reread).toEqual([snapshot.sha256]);
});

test.each([
  ['wrong', true, 2],
  ['wrong', false, 0],
  ['altered', true, 0],
])(
  'marking a snapshot in the bucket (%s, once verified: %s) takes %i attempts',
  async (kind, wasVerified, count) => {
    const { world, uploader } = await setUp();
    world.defective = [{ ...snapshot, origin: 'scheduled', mark: { kind, wasVerified } } as never];
    await uploader.uploadNow();
    world.fails = false;
    await uploader.uploadNow();
    await uploader.uploadNow();
    expect(world.jobs.filter((job) => job.kind === 'mark')).toHaveLength(count);
  },
);

test('the bucket is not pruned while a wrong snapshot in it lacks its mark', async () => {
  const { world, uploader } = await setUp();
  world.defective = [
    { ...snapshot, origin: 'scheduled', mark: { kind: 'wrong', wasVerified: true } } as never,
  ];
  Object.defineProperty(world, 'fails', { get: () => world.jobs.at(-1)?.kind === 'mark' });
  expect(await uploader.uploadNow()).toMatchObject({ kind: 'uploaded' });
  expect(world.jobs.map(({ kind }) => kind)).toEqual(['mark', 'upload']);
});

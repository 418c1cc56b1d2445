/** Which history and which point a restore selects, with real etcd and a real S3 server. The tests run in order. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { listSnapshots, snapshotKeys } from '@etcd-agent/offsite';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { pasteNext } from '../support/advice.js';
import {
  expectExit,
  type Outcome,
  requestedOr,
  skewedClockEnv,
  type TestCluster,
  waitFor,
} from '../support/index.js';
import { s3Missing, s3NotRun } from '../support/s3-server.js';
import { waitForWindows, waitMs } from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';

const title = 'histories in a bucket';
const confirmed = ['--yes', '--confirm', 'test'];

let world: BucketWorld;
let cluster: TestCluster;

const withKey = (...args: string[]) =>
  cluster.coordinator([...args, '--recovery-file', world.recoveryFile], { timeoutMs: waitMs });
const outdatedState = () => join(cluster.dir, 'outdated-state');
const snapshots = () => listSnapshots(world.bucket, cluster.name);
const storedValue = async () => atob((await etcdctl('get', '/key')).kvs[0].value);

async function etcdctl(...args: string[]) {
  const outcome = await cluster.etcdctl([...args, '-w', 'json']);
  expectExit(outcome, 0);
  return JSON.parse(outcome.stdout);
}

function documentOf(outcome: Outcome) {
  expectExit(outcome, 0);
  return JSON.parse(outcome.stdout);
}

/** Waits until the bucket has a snapshot of the current history. */
async function waitForBase(): Promise<void> {
  const hasBase = async () =>
    (await waitForWindows(cluster)).some(({ where, current }) => where === 's3' && current);
  await waitFor('a snapshot in the bucket', hasBase, waitMs, 1_000);
}

async function putAndUpload(value: string): Promise<number> {
  const { revision } = (await etcdctl('put', '/key', value)).header;
  const isUploaded = async () => (await world.segments()).some((each) => each.revision >= revision);
  await waitFor(`revision ${revision} in the bucket`, isUploaded, waitMs, 500);
  return revision;
}

describe.skipIf(s3Missing)(s3Missing ? s3NotRun(title) : title, () => {
  beforeAll(async () => {
    world = await bucketWorld({ nodes: 1, version: requestedOr('3.6.18') });
    cluster = world.cluster;
    await world.bootstrap({ continuous: true });
    await waitForBase();
    await putAndUpload('discarded');
    execFileSync('cp', ['-a', cluster.stateDir, outdatedState()]);
    return world.close;
  });

  test.each(['latest', 's3:latest'])(
    'the command that a dry run of %s suggests restores the same users and leases',
    async (source) => {
      await waitForBase();
      await etcdctl('user', 'add', 'deleted:password');
      const revision = await putAndUpload(source);
      const uploads = (await world.segments()).length;
      await etcdctl('user', 'delete', 'deleted');
      await waitFor('the next segment', async () => (await world.segments()).length > uploads, waitMs, 500);
      const plan = await withKey('restore', source, '--until', 'end', '--dry-run');
      expect(plan.stdout).toContain(`is revision ${revision},`);
      await etcdctl('user', 'add', 'later:password');
      const laterLease = (await cluster.etcdctl(['lease', 'grant', '600'])).stdout.split(' ')[1]!;
      await putAndUpload('later');
      expectExit(await pasteNext(plan, ...confirmed), 0);
      expect((await etcdctl('user', 'list')).users).toBeUndefined();
      expect((await cluster.etcdctl(['lease', 'timetolive', laterLease])).stdout).toContain('expired');
      expect(await storedValue()).toBe(source);
    },
  );

  test.each(['latest', 's3:latest'])(
    'restore %s counts the archived writes that it omits, and its command recovers them afterward',
    async (source) => {
      await waitForBase();
      const omitted = (await putAndUpload(`after ${source}`)) - (await snapshots())[0]!.revision;
      const restored = await withKey('restore', source, ...confirmed);
      expectExit(restored, 0, new RegExp(`omits ${omitted} archived revision[^]*Steps:`));
      await waitForBase();
      const command = restored.stderr.match(/(?<=to include them: ).*/g)!.at(-1);
      expectExit(await pasteNext({ ...restored, stderr: `next: ${command}` }, ...confirmed), 0);
      expect(await storedValue()).toBe(`after ${source}`);
    },
  );

  test("if the uploader's clock is behind, the plan says that a time may resolve late, and names a safe revision", async () => {
    await waitForBase();
    const node = cluster.nodes[0]!;
    await node.terminateAgent();
    await node.startAgent(skewedClockEnv('-15'));
    await putAndUpload('intact');
    const lastIntact = await putAndUpload('intact');
    const atMs = Date.now();
    await putAndUpload('accident');
    while (!(await world.segments()).some((each) => each.atMs > atMs)) await putAndUpload('accident');
    const plan = await withKey('restore', 's3:latest', '--until', new Date(atMs).toISOString(), '--dry-run');
    expectExit(plan, 0);
    expect(plan.stdout).toMatch(/warning: .* may include writes from up to .* after/);
    expect([lastIntact - 1, lastIntact]).toContain(
      Number(/to exclude them: .* --until (\d+) /.exec(plan.stdout)![1]),
    );
  });

  describe('after a total loss, with a state that predates the restores', () => {
    beforeAll(async () => {
      await waitForBase();
      await putAndUpload('newest');
      await cluster.killEverything();
      const node = cluster.nodes[0]!;
      rmSync(node.dir, { recursive: true, maxRetries: 5 });
      mkdirSync(node.dir);
      node.configure({});
      rmSync(cluster.stateDir, { recursive: true });
      renameSync(outdatedState(), cluster.stateDir);
      await cluster.must(['rebuild', ...confirmed]);
      await cluster.installTokens();
      await cluster.startAgents();
      expectExit(await cluster.bootstrap(), 0);
    });

    test('a newer history that has only a log is named in a refusal, with a command for each usable history', async () => {
      const { bucket } = world;
      const [newest, previous, ...older] = await snapshots();
      const key = snapshotKeys(bucket.destination, cluster.name, newest!.name).description;
      const description = await bucket.get(key, 2 ** 16);
      onTestFinished(() => bucket.put(key, description));
      await bucket.delete(key);
      const history = `history ${JSON.parse(String(description)).incarnationId.slice(0, 8)}`;
      for (const until of [[], ['--until', 'end']]) {
        const refused = await withKey('restore', 's3:latest', ...until, '--dry-run');
        expectExit(refused, 6, history, ...older.map(({ name }) => `restore s3:${name}`));
        expect(documentOf(await pasteNext(refused, '-o', 'json')).file).toBe(`s3:${previous!.name}`);
      }
    });

    test('s3:latest restores the newest history, with or without --until end', async () => {
      const plan = documentOf(await withKey('restore', 's3:latest', '--dry-run', '-o', 'json'));
      expect(plan.file).toBe(`s3:${(await snapshots())[0]!.name}`);
      expectExit(await withKey('restore', 's3:latest', '--until', 'end', ...confirmed), 0, 'state predates');
      expect(await storedValue()).toBe('newest');
    });
  });
});

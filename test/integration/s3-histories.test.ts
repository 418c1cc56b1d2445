/** Which history and which point a restore selects, with real etcd and a real S3 server. The tests run in order. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { listSnapshots, snapshotObjectKeys } from '@etcd-agent/offsite';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { runSuggestedCommand } from '../support/advice.js';
import {
  expectExit,
  type ProgramOutcome,
  requestedEtcdVersionOr,
  type TestCluster,
  waitFor,
} from '../support/index.js';
import { needs } from '../tools/needs.js';
import { etcdctl, waitMs } from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';

const confirmed = ['--yes', '--confirm', 'test'];

let world: BucketWorld;
let cluster: TestCluster;

const withKey = (...args: string[]) =>
  cluster.coordinator([...args, '--recovery-file', world.recoveryFile], { timeoutMs: waitMs });
const outdatedState = () => join(cluster.dir, 'outdated-state');
const snapshots = () => listSnapshots(world.bucket, cluster.name);
const storedValue = async () => atob((await etcdctl(cluster, 'get', '/key')).kvs[0].value);

function documentOf(outcome: ProgramOutcome) {
  expectExit(outcome, 0);
  return JSON.parse(outcome.stdout);
}

describe.runIf(needs('s3'))('histories in a bucket', () => {
  beforeAll(async () => {
    world = await bucketWorld({ nodes: 1, version: requestedEtcdVersionOr('3.6.18') });
    cluster = world.cluster;
    await world.bootstrap({ continuous: true });
    await world.waitForBase();
    await world.putAndUpload('discarded');
    execFileSync('cp', ['-a', cluster.stateDir, outdatedState()]);
    return world.close;
  });

  test.each(['latest', 's3:latest'])(
    'the command that a dry run of %s suggests restores the same users and leases',
    async (source) => {
      await world.waitForBase();
      await etcdctl(cluster, 'user', 'add', 'deleted:password');
      const revision = await world.putAndUpload(source);
      const uploads = (await world.segments()).length;
      await etcdctl(cluster, 'user', 'delete', 'deleted');
      await waitFor('the next segment', async () => (await world.segments()).length > uploads, waitMs, 500);
      const plan = await withKey('restore', source, '--until', 'end', '--restore-users', '--dry-run');
      expect(plan.stdout).toContain(`is revision ${revision},`);
      await etcdctl(cluster, 'user', 'add', 'later:password');
      const laterLease = (await cluster.etcdctl(['lease', 'grant', '600'])).stdout.split(' ')[1]!;
      await world.putAndUpload('later');
      expectExit(await runSuggestedCommand(plan, ...confirmed), 0);
      expect((await etcdctl(cluster, 'user', 'list')).users).toBeUndefined();
      expect((await cluster.etcdctl(['lease', 'timetolive', laterLease])).stdout).toContain('expired');
      expect(await storedValue()).toBe(source);
    },
  );

  describe('after a total loss, with a state that predates the restores', () => {
    beforeAll(async () => {
      await world.waitForBase();
      const lastRevision = await world.putAndUpload('newest');
      expect((await snapshots())[0]!.revision).toBeLessThan(lastRevision);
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
      expectExit(await cluster.bootstrap(), 0, '--until end');
    });

    // This needs a history between the outdated one and the newest.
    test('a newer history that has only a log is named in a refusal, with a command for each usable history', async () => {
      const { bucket } = world;
      const [newest, previous, ...older] = await snapshots();
      const key = snapshotObjectKeys(bucket.destination, cluster.name, newest!.name).description;
      const description = await bucket.get(key, 2 ** 16);
      onTestFinished(() => bucket.put(key, description));
      await bucket.delete(key);
      const history = `history ${JSON.parse(String(description)).incarnationId.slice(0, 8)}`;
      for (const until of [[], ['--until', 'end']]) {
        const refused = await withKey('restore', 's3:latest', ...until, '--dry-run');
        expectExit(refused, 6, history, ...older.map(({ name }) => `restore s3:${name}`));
        expect(documentOf(await runSuggestedCommand(refused, '-o', 'json')).file).toBe(
          `s3:${previous!.name}`,
        );
      }
    });

    test('s3:latest selects the newest history, and --until end returns the writes made after its last snapshot', async () => {
      const newest = `restore s3:${(await snapshots())[0]!.name}`;
      expectExit(await withKey('restore', 's3:latest', '--dry-run'), 6, 's3:latest omits', newest);
      expectExit(await withKey('restore', 's3:latest', '--until', 'end', ...confirmed), 0, 'state predates');
      expect(await storedValue()).toBe('newest');
    });
  });
});

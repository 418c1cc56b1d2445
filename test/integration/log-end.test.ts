/** `--until` while etcd is down on every host, and no archive is complete. The tests run in order. */
import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { expectExit, rotatingEtcdVersion, type TestCluster, testCluster, waitFor } from '../support/index.js';
import type { TestNode } from '../support/test-node.js';
import { needs } from '../tools/needs.js';
import {
  archiveSegmentPaths,
  bootstrapWithArchiving,
  currentRecoveryTime,
  putKey,
  valuesWithPrefix,
  waitForRecoveryWindows,
  waitForTestReplays,
  waitMs,
} from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';
import { truncateDb } from '../worlds/loopback/faults.js';

const version = rotatingEtcdVersion('3.6.18', '3.4.23', '3.7.5', '3.5.37');

let world: BucketWorld;
let cluster: TestCluster;
let archivedAt: string;
let lastRevision: number;
let archived: number[];

const run = (...args: string[]) => cluster.coordinator(args, { timeoutMs: waitMs });
const hiddenData = (node: TestNode) => join(node.dir, 'hidden-data');

async function pointOf(...args: string[]) {
  const outcome = await run(...args, '-o', 'json');
  expectExit(outcome, 0);
  return JSON.parse(outcome.stdout).until;
}

function damageSegment(node: TestNode, revision: number): void {
  const path = archiveSegmentPaths(node).find((each) => each.includes(`-rev${revision}-`))!;
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.with(50, bytes[50]! ^ 1));
}

describe(`etcd ${version} without a bucket`, () => defineTests({ hasBucket: false }));

describe.runIf(needs('s3'))(`etcd ${version} with a bucket`, () => defineTests({ hasBucket: true }));

function defineTests({ hasBucket }: { hasBucket: boolean }): void {
  beforeAll(async () => {
    archived = [];
    if (hasBucket) {
      world = await bucketWorld({ version });
      cluster = world.cluster;
      await world.bootstrap({ continuous: true });
    } else {
      cluster = await testCluster({ version });
      await bootstrapWithArchiving(cluster);
    }
    await waitForTestReplays(cluster);
    if (hasBucket) await world.waitForBase();
    for (const name of 'abc') {
      archived.push(await putKey(cluster, `/app/${name}`, name));
      await waitForRecoveryWindows(cluster, archived.at(-1));
    }
    archivedAt = await currentRecoveryTime(cluster);
    if (hasBucket) await world.waitForUpload(archived[2]!);
    for (const node of cluster.nodes) await node.terminateAgent();
    for (const name of 'def') lastRevision = await putKey(cluster, `/app/${name}`, name);
    await Promise.all(cluster.nodes.map(truncateDb));
    await cluster.startAgents();
    return () => (hasBucket ? world : cluster).close();
  });

  test('status reports a lag for writes that are only in the WALs', async () => {
    const lagMs = async () => JSON.parse((await run('status', '-o', 'json')).stdout).archive.lagMs;
    await waitFor('a lag', async () => (await lagMs()) > 0, waitMs, 1_000);
  });

  test('the end of the log on the hosts includes them', async () => {
    const point = await pointOf('snapshot', 'verify', 'latest', '--until', 'end');
    expect(point).toMatchObject({ revision: String(lastRevision) });
  });

  if (hasBucket)
    test('the end of the log in the bucket includes them, and they are not uploaded', async () => {
      const point = await pointOf(
        'snapshot',
        'verify',
        's3:latest',
        '--until',
        'end',
        '--recovery-file',
        world.recoveryFile,
      );
      expect(point).toMatchObject({ revision: String(lastRevision) });
      expect((await world.segments()).at(-1)?.revision).toBe(archived[2]);
    });

  test('without any WAL, archives with different damaged segments are combined', async () => {
    for (const [at, node] of cluster.nodes.entries()) {
      renameSync(node.dataDir, hiddenData(node));
      damageSegment(node, archived[at]!);
    }
    const revision = String(archived[2]);
    expect(await pointOf('snapshot', 'verify', '--until', archivedAt)).toMatchObject({ revision });
    expect(await pointOf('snapshot', 'verify', '--until', 'end')).toMatchObject({
      revision,
      warnings: [expect.stringContaining('missing')],
    });
    for (const { stateDir } of cluster.nodes)
      expect(readdirSync(join(stateDir, 'snapshots'), { recursive: true }).join()).not.toMatch(
        /log-|replayed|received|work\/trial/,
      );
  });

  test('a segment that is damaged on every host is never skipped', async () => {
    for (const name of ['etcd0', 'etcd2']) damageSegment(cluster.node(name), archived[1]!);
    const refused = await run('restore', '--until', 'end', '--dry-run');
    expect([1, 6]).toContain(refused.code);
    expect(refused.stderr).toContain('no archive or WAL has raft entry');
  });

  test('restore --until end returns every acknowledged write from quarantined WALs', async () => {
    for (const node of cluster.nodes.slice(1)) {
      node.foreignFiles.forget();
      renameSync(hiddenData(node), `${node.dataDir}.quarantine-2026-01-31T235959123Z-1a2b3c4d`);
    }
    expectExit(await run('restore', '--until', 'end', '--yes', '--confirm', 'test'), 0);
    expect(await valuesWithPrefix(cluster, '/app/')).toEqual([...'abcdef']);
  });
}

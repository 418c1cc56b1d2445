/** A reverted member and a lagging one form a quorum that lacks acknowledged writes. The tests run in order. */
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseSegmentName } from '@etcd-agent/etcd';
import { beforeAll, describe, expect, test } from 'vitest';
import { lastWalIndex, walDir } from '../hosts/lab/data-dir.js';
import { expectExit, rotatingEtcdVersion, type TestCluster } from '../support/index.js';
import type { TestNode } from '../support/test-node.js';
import { waitFor } from '../support/wait.js';
import { needs } from '../tools/needs.js';
import {
  archiveSegmentPaths,
  valuesWithPrefix,
  waitForTestReplays,
} from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';
import { eventLines, latestEventSequence, listQuarantinedDirs } from '../worlds/loopback/agent-record.js';
import { backUpHost, powerOff, restoreHost } from '../worlds/loopback/faults.js';

const version = rotatingEtcdVersion('3.5.37', '3.7.5', '3.4.23', '3.6.18');
const waitMs = 90_000;
const lostWrites = 12;
const keptWrites = 20;

let world: BucketWorld;
let cluster: TestCluster;
let current: TestNode;
let reverted: TestNode;
let lagging: TestNode;

const databaseOf = (dataDir: string) => join(dataDir, 'member', 'snap', 'db');
const replayLog = (...command: string[]) =>
  cluster.coordinator([...command, 's3:latest', '--until', 'end', '--recovery-file', world.recoveryFile], {
    timeoutMs: waitMs,
  });

/** A patient agent does not start etcd while a host that may have newer writes is down. */
function boot(node: TestNode, agent: 'patient' | 'impatient'): Promise<number> {
  node.timers = `someUnaskedMsMax=${agent === 'patient' ? 300_000 : 1}`;
  return node.startAgent();
}

async function write(value: string, count: number): Promise<number> {
  let last = 0;
  for (let key = 0; key < count; key += 1) {
    const put = async () => {
      const { code, stdout } = await cluster.etcdctl(
        ['put', `/app/${value}${key}`, value, '-w', 'json'],
        [reverted],
      );
      return code === 0 && (JSON.parse(stdout).header.revision as number);
    };
    last = await waitFor('a write', put, waitMs);
  }
  return last;
}

function waitForEvent(node: TestNode, pattern: RegExp, after = 0): Promise<void> {
  return expect
    .poll(() => eventLines(node, after).join('\n'), { timeout: waitMs, interval: 200 })
    .toMatch(pattern);
}

async function clusterIndex(): Promise<number> {
  const { stdout } = await cluster.etcdctl(['endpoint', 'status', '-w', 'json'], [reverted]);
  return JSON.parse(stdout)[0].Status.raftIndex;
}

/**
 * Extends the cluster's log past the lost one, so that only the entries themselves reveal the fork. The number of writes
 * does not ensure that, because the agents also append entries while a member is absent.
 */
async function passLostIndexes(): Promise<void> {
  const missing = lastWalIndex(walDir(current.dataDir)) - (await clusterIndex());
  // Listing the alarms appends an entry, and changes no key.
  for (let count = 0; count < missing; count += 1)
    expectExit(await cluster.etcdctl(['alarm', 'list'], [reverted]), 0);
}

/** Waits until the up-to-date host has stored the position of the member that will be reverted. */
async function waitForWitness(): Promise<void> {
  const raftIndex = await clusterIndex();
  const hasRecorded = () => {
    const { members = [] } = JSON.parse(current.read('agent', 'positions.json') ?? '{}');
    return members.filter(({ index }: { index: string }) => Number(index) >= raftIndex).length === 2;
  };
  await waitFor('the recorded positions', hasRecorded, waitMs);
}

/** Another host may upload a revision before this one has archived it. Its archive would then have no fork. */
async function waitForArchive(node: TestNode, revision: number): Promise<void> {
  const isArchived = () =>
    archiveSegmentPaths(node).some((path) => parseSegmentName(basename(path), '.log')!.revision >= revision);
  await waitFor(`revision ${revision} in the archive of ${node.name}`, isArchived, waitMs);
}

describe.runIf(needs('s3'))(`etcd ${version}`, () => {
  beforeAll(async () => {
    world = await bucketWorld({ version });
    cluster = world.cluster;
    reverted = cluster.node('etcd0');
    lagging = cluster.node('etcd1');
    current = cluster.node('etcd2');
    await world.bootstrap({ continuous: true });
    await waitForTestReplays(cluster);
    await world.waitForBase();
    await powerOff(lagging);
    await powerOff(reverted);
    backUpHost(reverted);
    await boot(reverted, 'impatient');
    await waitForArchive(current, await world.waitForUpload(await write('lost', lostWrites)));
    await waitForWitness();
    await Promise.all([current, reverted].map(powerOff));
    return () => world.close();
  });

  test('a reverted member that waits for a quorum is stopped once an agent knows its position', async () => {
    restoreHost(reverted);
    await Promise.all([boot(reverted, 'impatient'), boot(lagging, 'patient')]);
    await waitFor('the reverted member to start', () => reverted.etcdPid() !== undefined, waitMs);
    await powerOff(lagging);
    await boot(current, 'patient');
    await waitForEvent(reverted, /waiting rejoinRolledBack .*etcd2 previously saw this member/);
    expect(reverted.etcdPids()).toEqual([]);
  });

  test('if the quorum forms anyway, a replay from the bucket follows only the later branch', async () => {
    await Promise.all([current, reverted].map(powerOff));
    restoreHost(reverted);
    await Promise.all([boot(reverted, 'impatient'), boot(lagging, 'impatient')]);
    const revision = await world.waitForUpload(await write('kept', keptWrites));
    const verified = await replayLog('snapshot', 'verify');
    expectExit(verified, 0);
    expect(verified.stdout).toMatch(new RegExp(`revision\\W+${revision}\\b`, 'i'));
  });

  test('a returning member with writes that the cluster lacks stays stopped, and is reported', async () => {
    await passLostIndexes();
    await boot(current, 'impatient');
    await waitForEvent(current, /waiting writesLost .*another entry/);
    const status = await cluster.coordinator(['status', '-o', 'json']);
    expectExit(status, 3);
    expect(JSON.parse(status.stdout).conditions).toMatchObject([
      { node: 'etcd2', name: 'writesLost', severity: 'critical' },
    ]);
    expect(current.etcdPids()).toEqual([]);
    const copy = join(cluster.dir, 'lost.db');
    await cluster.must(['snapshot', 'save', copy, '--data-dir', current.dataDir, '--etcd', current.etcd]);
    expect(readFileSync(copy).includes('/app/lost0')).toBe(true);
    const plan = await cluster.must(['restore', copy, '--dry-run']);
    expect(plan.stdout).not.toContain('no member address');
  });

  test('if all members are down, recover does not promise that starting them loses nothing', async () => {
    await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
    await Promise.all([reverted, lagging].map(powerOff));
    await boot(lagging, 'patient');
    const outcome = await cluster.coordinator(['recover', '--dry-run']);
    await boot(reverted, 'impatient');
    await cluster.must(['heal', 'resume']);
    await write('kept', 1);
    expectExit(outcome, 6, 'to keep the writes on etcd2');
    expect(outcome.stdout).toContain('its raft log has forked');
    expect(outcome.stdout).not.toContain('no data loss');
  });

  test('its replacement keeps its data, and its archive restarts with a new snapshot', async () => {
    const after = latestEventSequence(current);
    await cluster.must(['member', 'replace', 'etcd2', '--yes']);
    expect(readFileSync(databaseOf(listQuarantinedDirs(current)[0]!)).includes('/app/lost0')).toBe(true);
    // A new member that receives the leader's database lacks the conflicting entries, and has a gap instead.
    await waitForEvent(current, /(restarts with a new snapshot|archive has a gap).*a test replay of/s, after);
    const restored = await replayLog('restore', '--yes', '--confirm', 'test');
    expectExit(restored, 0);
    expect(restored.stdout + restored.stderr).toContain('the log in the bucket has forked');
    expect(await valuesWithPrefix(cluster, '/app/')).toEqual(Array(keptWrites).fill('kept'));
  });
});

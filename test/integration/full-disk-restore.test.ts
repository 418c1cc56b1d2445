/**
 * Restores, an undo and a recovery on nearly full ext4 disks, which another program keeps writing to. Each command must
 * either finish without harm, or ask for an amount that is then enough. The tests run in order.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, rmSync, statfsSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { expectPrinted } from '../support/expectations.js';
import { expectExit, type ProgramOutcome, type TestCluster, testCluster, waitFor } from '../support/index.js';
import type { TestNode } from '../support/test-node.js';
import { sleep } from '../support/wait.js';
import { needs } from '../tools/needs.js';
import { LoopDisk } from '../worlds/damage/loop-disk.js';
import {
  bootstrapWithArchiving,
  putKey,
  valuesWithPrefix,
  waitForRecoveryWindows,
  waitMs,
  writeBallast,
} from '../worlds/history/archived-cluster.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';

const mebibyte = 1024 ** 2;
const confirmed = ['--yes', '--confirm', 'test'];
let cluster: TestCluster;
let saved: string;
const neighborErrors: unknown[] = [];

const run = (...args: string[]) => cluster.coordinator(args, { timeoutMs: 400_000 });
const printed = ({ stdout, stderr }: ProgramOutcome) => `${stdout}\n${stderr}`;
const workingFiles = () => cluster.nodes.flatMap((node) => node.workingFiles.list(node.stateDir));
const backupsOf = (node: TestNode) =>
  readdirSync(join(node.stateDir, 'snapshots')).filter((name) => /^test-.*\.db$/.test(name));

function spaceOf({ dir }: TestNode) {
  const { bavail, blocks, bsize } = statfsSync(dir);
  return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
}

function isTestingSnapshot({ stateDir }: TestNode): boolean {
  const work = join(stateDir, 'snapshots', '.etcd-agent-work');
  const trial = join(work, 'trial');
  return (
    existsSync(join(work, 'incoming', 'own.part')) || (existsSync(trial) && readdirSync(trial).length > 0)
  );
}

function leaveFree(node: TestNode, bytes: number): void {
  const filler = join(node.dir, 'filler');
  rmSync(filler, { force: true });
  const excess = Math.floor(spaceOf(node).freeBytes - bytes);
  if (excess > 0) execFileSync('fallocate', ['-l', String(excess), filler]);
}

/**
 * Stands for PostgreSQL: its log grows, and it may need a new 16 MiB file at any time. It does not create that file,
 * because no plan can foresee free space that jumps across a threshold after it was measured.
 */
async function runNeighbor(node: TestNode, signal: AbortSignal): Promise<void> {
  const line = Buffer.alloc(1_600);
  while (!signal.aborted) {
    const { freeBytes } = spaceOf(node);
    if (freeBytes < 16 * mebibyte) neighborErrors.push(`only ${freeBytes} bytes are free on ${node.name}`);
    await appendFile(join(node.dir, 'log'), line).catch((error) => neighborErrors.push(error));
    await sleep(100);
  }
}

/** If the command asks for disk space, frees exactly that amount, after which it must succeed. */
async function runWithAdvisedSpace(...args: string[]): Promise<ProgramOutcome> {
  const first = await run(...args);
  if (first.code === 0) return first;
  const bytesOf = (number: string, unit: string) => Number(number) * (unit === 'GiB' ? 1024 : 1) * mebibyte;
  const amounts = [...first.stderr.matchAll(/free up disk space on (\w+): at least ([\d.]+) (MiB|GiB)/g)];
  const total = /free up disk space until ([\d.]+) (MiB|GiB) is free/.exec(first.stderr);
  expect(amounts.length > 0 || total !== null, printed(first)).toBe(true);
  expect(workingFiles()).toEqual([]);
  for (const [, name, number, unit] of amounts) {
    const node = cluster.node(name!);
    leaveFree(node, spaceOf(node).freeBytes + bytesOf(number!, unit!));
  }
  if (total !== null) for (const node of cluster.nodes) leaveFree(node, bytesOf(total[1]!, total[2]!));
  const second = await run(...args);
  expectExit(second, 0);
  return second;
}

/** Also waits for the agents' next snapshots, before which they make space. */
async function replaceData(expected: string, ...args: string[]): Promise<void> {
  const planned = await runWithAdvisedSpace(...args, '--dry-run');
  expect(printed(planned)).toContain('free disk space afterward');
  expect(workingFiles()).toEqual([]);
  const before = cluster.nodes.map(backupsOf);
  // The space that satisfied the dry run must be enough.
  const done = await run(...args, ...confirmed);
  expectExit(done, 0);
  expect(workingFiles()).toEqual([]);
  expect(await valuesWithPrefix(cluster, '/key')).toEqual([expected]);
  await sleep(15_000);
  for (const [at, node] of cluster.nodes.entries()) {
    const announced = [planned, done].flatMap((outcome) => printed(outcome).split('\n'));
    const deleted = before[at]!.filter((name) => !backupsOf(node).includes(name));
    for (const name of deleted)
      expect(announced).toContainEqual(expect.stringMatching(`on ${node.name} .*${name}`));
  }
}

describe.runIf(needs('root'))('nearly full disks', () => {
  beforeAll(async () => {
    cluster = await testCluster({ version: '3.5.30' });
    const disks = cluster.nodes.map((node) => new LoopDisk(node.dir, { size: '2G', reservedPercent: 0 }));
    for (const node of cluster.nodes) node.configure({ logLevel: 'info' });
    await bootstrapWithArchiving(cluster);
    await writeBallast(cluster, 30_000_000);
    await putKey(cluster, '/key', 'saved');
    saved = join(cluster.dir, 'saved.db');
    await cluster.must(['snapshot', 'save', saved]);
    const stop = new AbortController();
    const neighbors = cluster.nodes.map((node) => runNeighbor(node, stop.signal));
    return async () => {
      stop.abort();
      await Promise.all(neighbors);
      for (const node of cluster.nodes) await node.terminateAgent();
      for (const disk of disks) disk.unmount();
      await cluster.close();
    };
  }, 400_000);

  afterEach(() => expect(neighborErrors).toEqual([]));

  test('an interrupted dry run deletes its copies, and a killed one leaves copies that are listed and give way', async () => {
    const stopAtPlan = async (signal: NodeJS.Signals) => {
      const running = cluster.startCoordinator(['restore', saved, '--dry-run']);
      running.onLine((line) => line.startsWith('Compare the snapshot') && running.kill(signal));
      return running.ended;
    };
    expectExit(await stopAtPlan('SIGINT'), 130);
    expect(workingFiles()).toEqual([]);
    expectExit(await stopAtPlan('SIGHUP'), 130);
    expect(workingFiles()).toEqual([]);
    await stopAtPlan('SIGKILL');
    expect(printed(await run('status'))).toMatch(/working copies: .* on etcd2; left by a killed command/);
    const other = join(cluster.dir, 'other.db');
    await putKey(cluster, '/other');
    await cluster.must(['snapshot', 'save', other]);
    // Without the space of the leftovers, this is too little.
    for (const node of cluster.nodes) leaveFree(node, 265 * mebibyte);
    expectPrinted(await run('restore', other, '--dry-run', '--force'), 0, 'will remain free');
    expectPrinted(await run('restore', other, '--dry-run'), 6, 'and stops if the disk fills up', '--force');
    expect(printed(await run('status'))).not.toContain('working copies');
    for (const node of cluster.nodes) node.workingFiles.forgetExcuses();
  });

  describe.each([60, 85, 95])('at %i percent', (percent) => {
    // A running test restore has checked its space already, and would fill what is left.
    const fill = async () => {
      for (const node of cluster.nodes) {
        await waitFor(
          `the end of the test restore on ${node.name}`,
          () => !isTestingSnapshot(node),
          waitMs,
          500,
        );
        leaveFree(node, (spaceOf(node).totalBytes * (100 - percent)) / 100);
      }
    };

    test('dry runs of a point-in-time restore leave nothing behind', async () => {
      for (const node of cluster.nodes) {
        for (const name of readdirSync(node.dir).filter((each) => each.startsWith('data.quarantine-')))
          rmSync(join(node.dir, name), { recursive: true });
        leaveFree(node, Number.POSITIVE_INFINITY);
      }
      // The first snapshot of this history may have been waiting for the space.
      await waitForRecoveryWindows(cluster, await putKey(cluster, '/other'));
      const revision = await putKey(cluster, '/key', 'later');
      await waitForRecoveryWindows(cluster, revision);
      await fill();
      for (const until of [revision, revision - 1]) {
        await runWithAdvisedSpace('restore', '--until', String(until), '--dry-run');
        expect(workingFiles()).toEqual([]);
      }
    }, 900_000);

    test('a restore and its undo delete only the backups that their plans name', async () => {
      await fill();
      await replaceData('saved', 'restore', saved);
      await fill();
      await replaceData('later', 'restore', 'undo');
    }, 900_000);

    test('a recovery leaves a cluster that can write', async () => {
      await cluster.must(['heal', 'pause', '--for', '30m', '--reason', 'test']);
      await Promise.all(['etcd1', 'etcd2'].map((name) => wipeDataDir(cluster.node(name), 'killed')));
      await fill();
      await replaceData('later', 'recover');
      await cluster.must(['heal', 'resume']);
      const pids = cluster.etcdPids();
      for (let round = 0; round < 4; round++) await writeBallast(cluster, 1_000_000);
      await waitFor('a healthy cluster', async () => (await run('health')).code === 0, waitMs, 2_000);
      expect(cluster.etcdPids()).toEqual(pids);
    }, 900_000);
  });
});

/** Backups on an imitation of an SMB share, and restores while that share has failed. The tests run in order. */
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { expectExit } from '../support/expectations.js';
import type { TestCluster } from '../support/test-cluster.js';
import { waitFor } from '../support/wait.js';
import { needs } from '../tools/needs.js';
import { BackupMount } from '../worlds/damage/backup-mount.js';
import {
  putKey,
  valuesWithPrefix,
  waitForRecoveryWindows,
  waitForTestReplays,
  waitMs,
} from '../worlds/history/archived-cluster.js';
import { type BucketWorld, bucketWorld } from '../worlds/history/bucket-world.js';
import { eventLines, latestEventSequence } from '../worlds/loopback/agent-record.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';

const confirmed = ['--yes', '--confirm', 'test'];
const canMount = needs('root') && existsSync('/dev/fuse');
let world: BucketWorld;
let cluster: TestCluster;
let mount: BackupMount;
let dir: string;
let file: string;

async function run(code: number, ...args: string[]) {
  const outcome = await cluster.coordinator(args, { timeoutMs: waitMs });
  expectExit(outcome, code);
  return outcome.stdout + outcome.stderr;
}

async function expectRestored(value: string, ...args: string[]) {
  const output = await run(0, ...args, ...confirmed);
  expect(await valuesWithPrefix(cluster, '/key')).toEqual([value]);
  return output;
}

function applyDirectory(code: number, directory: string, continuous = true) {
  world.writeTopology(continuous, directory);
  return run(code, 'apply', '-f', cluster.topologyFile, '--no-converge', '--yes');
}

async function loseQuorum() {
  // These agents share a kernel, in which one's lookup on a hung mount waits uninterruptibly behind another's.
  await Promise.all(cluster.nodes.map((node) => node.terminateAgent('SIGTERM')));
  for (const node of cluster.nodes.slice(1)) await wipeDataDir(node, 'killed');
  await cluster.startAgents();
  const isLost = async () => (await cluster.coordinator(['recover', '--dry-run'])).code === 0;
  await waitFor('the loss of quorum', isLost, waitMs, 1_000);
}

const failures = [
  {
    name: 'read-only',
    isReadable: true,
    begin: () => mount.shell('mount --bind -o ro "$1" "$1"'),
    end: () => mount.unmount(),
  },
  { name: 'absent', isReadable: false, begin: () => mount.unmount(), end: () => mount.mount() },
  { name: 'hung', isReadable: false, begin: () => mount.hang(), end: () => mount.resume() },
  {
    name: 'full',
    isReadable: true,
    begin: () => mount.shell('mount -o remount,size=64m "$1.disk"; cat /dev/zero >"$1.disk/filler" || :'),
    end: () => mount.shell('mount -o remount,size=2g "$1.disk"'),
  },
];

describe.runIf(canMount && needs('s3'))('an SMB share', { timeout: 600_000 }, () => {
  let base: string;
  let revision: number;

  beforeAll(async () => {
    mount = await BackupMount.create('smb');
    world = await bucketWorld({ version: '3.5.30' });
    cluster = world.cluster;
    world.settings.keep = 50;
    mount.attach(cluster);
    for (const node of cluster.nodes) chmodSync(node.dir, 0o755);
    // A new cluster refuses a share that other users can read, so only etcd's user can reach it at first.
    execFileSync('chown', ['nobody', cluster.dir]);
    chmodSync(cluster.dir, 0o700);
    for (const node of cluster.nodes) {
      node.configure({ etcdUser: 'nobody' });
      node.timers += ',diskSampleMs=1000';
    }
    dir = join(mount.path, 'etcd');
    file = join(cluster.dir, 'saved.db');
    await world.bootstrap({ continuous: true, dir });
    execFileSync('chown', ['root', cluster.dir]);
    chmodSync(cluster.dir, 0o755);
    return () => {
      mount.close();
      return world.close();
    };
  });

  test('another directory on the share is refused, because other users can read it', async () => {
    const edited = join(cluster.dir, 'edited.yaml');
    writeFileSync(edited, readFileSync(cluster.topologyFile, 'utf8').replace(dir, `${dir}2`));
    expect(await run(6, 'apply', '-f', edited, '--no-converge', '--yes')).toContain(
      'would expose all data to other users',
    );
  });

  test('stores verified snapshots, and check warns that other users can read them', async () => {
    await waitForTestReplays(cluster);
    expect(await run(0, 'check')).toContain(`other users can read the backups in ${dir}`);
  });

  test('snapshot verify waits for a running snapshot', async () => {
    const windows = await waitForRecoveryWindows(cluster);
    const marks = cluster.nodes.map(latestEventSequence);
    const upload = run(0, 'snapshot', 'upload');
    const findBusy = () =>
      cluster.nodes.find((node, at) => eventLines(node, marks[at]).join().includes('take a snapshot'));
    const { name } = await waitFor('a snapshot to start', findBusy, waitMs, 20);
    const { snapshot } = windows.find(({ where }) => where === name)!;
    const verify = () => run(0, 'snapshot', 'verify', snapshot);
    await Promise.all([verify(), verify(), upload]);
  });

  test('restore --until leaves no working file on the share', async () => {
    await world.waitForBase();
    revision = await world.putAndUpload('saved');
    await run(0, 'snapshot', 'save', file);
    const windows = await waitForRecoveryWindows(cluster, await putKey(cluster, '/key', 'later'));
    base = windows.find(({ where }) => where === 's3')!.snapshot;
    await expectRestored('saved', 'restore', '--until', String(revision));
    expect(mount.shell('find "$1"')).not.toMatch(/received|replayed|trial/);
    await waitForRecoveryWindows(cluster);
  });

  test('apply rejects a new directory that is read-only, and names the operation', async () => {
    mount.shell('mkdir "$1.ro" && mount -t tmpfs -o ro none "$1.ro"');
    expect(await applyDirectory(6, `${mount.path}.ro/etcd`)).toMatch(
      /etcd0: cannot create a directory in .*read-only/i,
    );
  });

  test.for(failures)(
    'is $name: restore FILE, its undo, a restore from S3 and recover work',
    async ({ name, isReadable, begin, end }) => {
      await putKey(cluster, '/key', name);
      begin();
      onTestFinished(() => void end());
      const plans = [await expectRestored('saved', 'restore', file)];
      await expectRestored(name, 'restore', 'undo');
      await expectRestored(
        'saved',
        'restore',
        base,
        '--until',
        String(revision),
        '--recovery-file',
        world.recoveryFile,
      );
      await putKey(cluster, '/key', 'newest');
      await loseQuorum();
      plans.push(await expectRestored('newest', 'recover'));
      for (const plan of plans)
        expect(plan.includes('the backups on etcd0, etcd1, etcd2 could not be read'), plan).toBe(!isReadable);
      expect(readdirSync(mount.path)).toEqual([]);
    },
  );

  test('is absent: apply changes another setting', async () => {
    mount.unmount();
    expect(await applyDirectory(0, dir, false)).not.toContain('Test the snapshot directory');
  });
});

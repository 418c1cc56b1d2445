/** Scheduled snapshots on a real cluster: `status` reports their failure, and the coordinator downloads them. */
import { randomBytes } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { acquireLock } from '@etcd-agent/platform';
import { beforeAll, expect, test } from 'vitest';
import { CoordinatorLink } from '../support/coordinator-link.js';
import {
  describeOutcome,
  expectExit,
  mountSmallDisk,
  runProgram,
  type TestCluster,
  testCluster,
  waitFor,
} from '../support/index.js';
import { problemsOf } from '../support/problems.js';
import { needs } from '../tools/needs.js';

interface Stored {
  readonly name: string;
  readonly sha256: string;
  readonly verified: object | null;
}

let cluster: TestCluster;
let target: string;
let agentDir: string;
let stored: Stored;
let file: string;

const longAgo = new Date(Date.now() - 24 * 3_600_000);
const withOldTime = (name: string) => name.replace(/\d{8}T/, '20200101T');

async function json(args: readonly string[], code = 0): Promise<Record<string, unknown>> {
  const outcome = await cluster.coordinator([...args, '-o', 'json']);
  expect(outcome.code, describeOutcome(outcome)).toBe(code);
  return JSON.parse(outcome.stdout) as Record<string, unknown>;
}

const fetch = (code: number, ...more: string[]) => json(['snapshot', 'fetch', '--to', target, ...more], code);

function schedule(every: string, minFreeBytes: string): void {
  cluster.writeTopology(
    `${cluster.topologyText()}snapshots: { every: ${every}, minFreeBytes: ${minFreeBytes}, dir: ${agentDir} }\n`,
  );
}

function editJson(path: string, fields: object): void {
  writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), ...fields }));
}

/** Moves the bootstrap and the last configuration change into the past, beyond the grace period. */
function endGrace(): void {
  const record = join(cluster.stateDir, 'bootstrap.json');
  editJson(record, { recordedAt: longAgo, completedAt: longAgo });
  for (const path of [record, join(cluster.stateDir, 'cluster.yaml')]) utimesSync(path, longAgo, longAgo);
}

const metadataOf = (name: string) => join(agentDir, name.replace(/\.db$/, '.json'));

beforeAll(async () => {
  cluster = await testCluster({ nodes: 1 });
  target = join(cluster.dir, 'off host');
  agentDir = join(cluster.dir, 'scheduled');
  mkdirSync(target);
  // No disk has this much free space, so the agent cannot take a snapshot.
  schedule('1h', '900000GiB');
  await cluster.prepare();
  expectExit(await cluster.bootstrap(), 0);
  expectExit(await cluster.etcdctl(['put', 'key', 'in the snapshot']), 0);
  // A download of this database takes many chunks.
  const env = await cluster.etcdctlVariables();
  for (let index = 0; index < 16; index++) {
    const stdin = randomBytes(500_000).toString('hex');
    expectExit(
      await runProgram(cluster.binaries.etcdctl, ['put', `large/${index}`, '--command-timeout=60s'], {
        env,
        stdin,
      }),
      0,
    );
  }
  return () => cluster.close();
});

test('snapshot fetch fails and creates nothing if no snapshot exists or the target directory is missing', async () => {
  expectExit(await cluster.coordinator(['snapshot', 'fetch', '--to', target]), 1);
  expectExit(await cluster.coordinator(['snapshot', 'fetch', '--to', join(target, 'unmounted')]), 2);
  expect(readdirSync(target)).toEqual([]);
});

test('status is degraded at once if no snapshot fits, and reports it as overdue after the grace period', async () => {
  await waitFor('a degraded status', async () => (await cluster.coordinator(['status'])).code === 3, 60_000);
  expect(await json(['status'], 3)).toMatchObject({ snapshots: { newest: null, overdue: false } });
  endGrace();
  const outcome = await cluster.coordinator(['status', '-o', 'json']);
  expectExit(outcome, 3);
  expect(JSON.parse(outcome.stdout)).toMatchObject({ snapshots: { newest: null, overdue: true } });
  expect(problemsOf(outcome).slice(0, 2)).toMatchObject([
    { id: 'retentionShort', severity: 'warning' },
    { id: 'snapshotsOverdue', severity: 'warning' },
  ]);
});

test('status reports why scheduled snapshots fail, and stays degraded even if the topology file was just modified', async () => {
  schedule('10s', '900000GiB');
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge']);
  await waitFor(
    'overdue snapshots',
    async () => {
      // The grace period is 20 s in either direction, so this leaves a slow command 35 s.
      const soon = new Date(Date.now() + 15_000);
      utimesSync(join(cluster.stateDir, 'cluster.yaml'), soon, soon);
      return JSON.parse((await cluster.coordinator(['status', '-o', 'json'])).stdout).snapshots.overdue;
    },
    120_000,
    8_000,
  );
  expect(await json(['status'], 3)).toMatchObject({
    snapshots: { failures: [{ node: 'etcd0', message: expect.stringContaining('minFreeBytes') }] },
  });
});

test('status changes from degraded to healthy once a scheduled snapshot succeeds after earlier failures', async () => {
  schedule('1h', '0');
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge']);
  stored = await waitFor(
    'a verified snapshot',
    () =>
      (existsSync(agentDir) ? readdirSync(agentDir) : [])
        .filter((name) => name.endsWith('.snapshot.db'))
        .map((name) => JSON.parse(readFileSync(metadataOf(name), 'utf8')) as Stored)
        .find(({ verified }) => verified !== null),
    120_000,
  );
  endGrace();
  await waitFor(
    'a healthy status',
    async () => (await cluster.coordinator(['status'])).code === 0,
    120_000,
    3_000,
  );
});

test('snapshot fetch copies the newest snapshot only once, works while the state is locked, and prunes only files it fetched', async () => {
  const lock = await acquireLock(join(cluster.stateDir, 'lock'), 'another command');
  const first = await fetch(0).finally(() => lock.release());
  expect(first).toMatchObject({ copied: true, name: stored.name, sha256: stored.sha256, overdue: false });
  file = first.file as string;
  expect(readFileSync(file).equals(readFileSync(join(agentDir, stored.name)))).toBe(true);
  const { ino, mode } = statSync(file);
  expect(mode & 0o777).toBe(0o600);

  const older = withOldTime(basename(file));
  const others = [withOldTime(stored.name), older.replace(/fetched-\w+/, 'fetched-00000000')];
  const abandoned = `${older}.a1.part`;
  const running = `${basename(file)}.b2.part`;
  others.push(running);
  for (const name of [older, abandoned, ...others]) writeFileSync(join(target, name), 'data');
  utimesSync(join(target, abandoned), longAgo, longAgo);
  expect(await fetch(0, '--keep', '1')).toMatchObject({ copied: false, pruned: [join(target, older)] });
  expect(readdirSync(target).sort()).toEqual([
    expect.stringMatching(/^\..*\.keep$/),
    ...[basename(file), ...others].sort(),
  ]);
  expect(statSync(file).ino).toBe(ino);
});

test('a fetch without --keep deletes none of 11 copies, whether or not the directory has recorded --keep 30', async () => {
  const directory = join(cluster.dir, 'many');
  mkdirSync(directory);
  copyFileSync(file, join(directory, basename(file)));
  for (let year = 2010; year < 2020; year++)
    writeFileSync(join(directory, basename(file).replace(/\d{8}T/, `${year}0101T`)), 'data');
  const run = (...more: string[]) => json(['snapshot', 'fetch', '--to', directory, ...more]);
  expect(await run()).toMatchObject({ pruned: [] });
  await run('--keep', '30');
  rmSync(join(directory, basename(file)));
  writeFileSync(join(directory, withOldTime(basename(file))), 'data');
  expect(await run()).toMatchObject({ copied: true, pruned: [] });
  expect(readdirSync(directory).filter((name) => name.endsWith('.db'))).toHaveLength(12);
});

test('a download resumes at its offset after a connection reset', async ({ onTestFinished }) => {
  const link = await CoordinatorLink.start(cluster);
  onTestFinished(() => link.close());
  const original = readFileSync(file);
  rmSync(file);
  link.onTraffic = () => {
    if (link.bytes < 0.75 * original.length) return;
    link.onTraffic = () => {};
    link.reset();
  };
  const outcome = await cluster.coordinator(['snapshot', 'fetch', '--to', target], { env: link.env });
  expectExit(outcome, 0, 'reconnected to etcd0');
  expect(readFileSync(file).equals(original)).toBe(true);
  expect(link.bytes).toBeLessThan(1.3 * original.length);
});

test('concurrent fetches into one directory all succeed', async () => {
  const before = readdirSync(target);
  rmSync(file);
  await Promise.all([fetch(0), fetch(0), fetch(0)]);
  expect(readdirSync(target).sort()).toEqual(before.sort());
});

test('a dry run of data restore --from latest prints a command with the exact snapshot name, which restores the deleted key', async () => {
  expectExit(await cluster.etcdctl(['del', 'key']), 0);
  const outcome = await cluster.coordinator(['data', 'restore', 'key', '--from', 'latest', '--dry-run']);
  expectExit(outcome, 0);
  const name = `etcd0:${stored.name}`;
  expect(outcome.stderr).toContain(`data restore key --from ${name}`);
  expect(await json(['data', 'restore', 'key', '--from', name, '--yes'])).toMatchObject({
    source: { file: name },
    created: 1,
  });
});

test('a damaged local copy is moved aside and replaced', async () => {
  writeFileSync(file, 'damaged');
  const { damaged } = await fetch(3);
  expect((damaged as string[]).map((path) => readFileSync(path, 'utf8'))).toEqual(['damaged']);
  expect(readFileSync(file).equals(readFileSync(join(agentDir, stored.name)))).toBe(true);
});

test("if the agents' newest snapshot is damaged, snapshot fetch falls back to an older one, but restore latest fails", async () => {
  // From here on, keep the agent from replacing a damaged or old snapshot.
  schedule('1h', '900000GiB');
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge']);
  const name = stored.name.replace(/\d{8}T/, '20990101T');
  copyFileSync(metadataOf(stored.name), metadataOf(name));
  editJson(metadataOf(name), { name, sha256: '0'.repeat(64), at: new Date() });
  copyFileSync(join(agentDir, stored.name), join(agentDir, name));
  const before = readdirSync(target);
  expect(await fetch(3, '--keep', '1')).toMatchObject({ file, skipped: [{ name }], pruned: [] });
  expect(readdirSync(target)).toEqual(before);
  expectExit(await cluster.coordinator(['restore', 'latest', '--dry-run']), 1);
  expectExit(
    await cluster.coordinator(['data', 'restore', 'key', '--from', 'latest', '--yes']),
    1,
    'is damaged',
  );
  rmSync(join(agentDir, name));
});

test('if the newest snapshot is too old for the schedule, snapshot fetch copies it but exits with code 3', async () => {
  rmSync(file);
  editJson(metadataOf(stored.name), { at: longAgo });
  expect(await fetch(3)).toMatchObject({ file, copied: true, overdue: true });
});

test.runIf(needs('root'))(
  'if the target disk is full, snapshot fetch fails and keeps the older copies',
  async (context) => {
    const disk = mountSmallDisk(join(cluster.dir, 'small'), '32m', (why) => context.skip(why));
    try {
      const older = withOldTime(basename(file));
      copyFileSync(file, join(disk.path, older));
      disk.fill();
      symlinkSync(disk.path, join(cluster.dir, 'link'));
      expectExit(
        await cluster.coordinator(['snapshot', 'fetch', '--to', join(cluster.dir, 'link'), '--keep', '1']),
        1,
      );
      expect(readdirSync(disk.path).sort()).toEqual(['filler', older]);
    } finally {
      disk.unmount();
    }
  },
);

test('verify accepts the name of a stored snapshot, and refuses latest if a local file has that name', async () => {
  for (const name of [stored.name, 'latest'])
    expect(await json(['snapshot', 'verify', name])).toMatchObject({
      path: `etcd0:${stored.name}`,
      sha256: stored.sha256,
    });
  expectExit(await cluster.coordinator(['snapshot', 'verify', 'absent.snapshot.db']), 2);
  writeFileSync(join(target, 'latest'), 'not a snapshot');
  expectExit(
    await cluster.coordinator(['snapshot', 'verify', 'latest'], { cwd: target }),
    6,
    'verify ./latest',
  );
  expectExit(await cluster.coordinator(['snapshot', 'verify', './latest'], { cwd: target }), 1);
});

test('fetch works while etcd hangs, and restore latest brings the data back', async () => {
  expectExit(await cluster.etcdctl(['put', 'key', 'overwritten']), 0);
  await cluster.must(['heal', 'pause', '--for', '1h', '--reason', 'test']);
  const pid = cluster.etcdPids().etcd0!;
  process.kill(pid, 'SIGSTOP');
  try {
    expect(await fetch(3)).toMatchObject({ file });
  } finally {
    process.kill(pid, 'SIGKILL');
  }
  await cluster.must(['restore', 'latest', '--yes', '--confirm', cluster.name], { timeoutMs: 180_000 });
  expect((await cluster.etcdctl(['get', 'key'])).stdout).toContain('in the snapshot');
  expect(readdirSync(cluster.stateDir).filter((name) => name.startsWith('download-'))).toEqual([]);
});

test('if no snapshot can be taken after a restore, status is degraded, restore latest is refused and snapshot fetch warns', async () => {
  // The agent first has to find that the disk is too full.
  await expect.poll(async () => (await cluster.coordinator(['status'])).code, { timeout: 60_000 }).toBe(3);
  expect(await json(['status'], 3)).toMatchObject({
    snapshots: { newest: null, overdue: true, noneSinceRestore: true },
  });
  expectExit(
    await cluster.coordinator(['restore', 'latest', '--dry-run']),
    6,
    `restore etcd0:${stored.name}`,
  );
  expect(await fetch(3)).toMatchObject({ predatesRestore: true });
  schedule('1h', '0');
  await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge']);
  await waitFor(
    'the first snapshot',
    async () => !(await cluster.coordinator(['status', '-o', 'json'])).stdout.includes('noneSinceRestore'),
    120_000,
    3_000,
  );
  await json(['status']);
  expect(await fetch(0)).toMatchObject({ copied: true, predatesRestore: false });
});

test('verifying a copy of a scheduled snapshot logs no refusal, and status is healthy right after its restore', async () => {
  const copy = String((await fetch(0)).file);
  await cluster.must(['snapshot', 'verify', copy]);
  expect((await cluster.must(['events'])).stdout).not.toContain('snapshot.forget');
  await cluster.must(['restore', copy, '--yes', '--confirm', cluster.name], { timeoutMs: 180_000 });
  expect(await json(['status'])).toMatchObject({ snapshots: { overdue: false } });
});

test('restore undo rejects options that apply only to a restore, and with --resume does nothing if no undo was interrupted', async () => {
  const undo = (...more: string[]) =>
    cluster.coordinator(['restore', 'undo', ...more, '--yes', '--confirm', cluster.name]);
  const { bootstrapId } = cluster.record()!;
  expectExit(
    await undo('--bump-revision', '5', '--skip-hash-check'),
    2,
    '--bump-revision, --skip-hash-check',
  );
  expectExit(await undo('--resume'), 0);
  expect(cluster.record()!.bootstrapId).toBe(bootstrapId);
});

test('if an agent is hung, restore undo advises checking the agent service instead of reporting its host as down', async () => {
  cluster.nodes[0]!.pauseAgent();
  const outcome = await cluster.coordinator(['restore', 'undo', '--dry-run']);
  cluster.nodes[0]!.resumeAgent();
  expectExit(outcome, 6, 'slow or hung', 'on etcd0: systemctl status etcd-agent');
  expect(outcome.stderr).not.toContain('bring etcd0 back');
});

/**
 * A full cluster restore and its undo. etcd 3.4.23 cannot raise the revision, so undo moves the previous data
 * directories back. restore-away.test.ts covers the versions that can. The tests run in order.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { describeOutcome, expectExit, foreignSnapshot, kill, type Running } from '../support/index.js';
import { rotating, rotatingSample } from '../support/rotation.js';
import { flipInWal } from '../worlds/loopback/faults.js';
import { RestoreWorld, restorePhases } from '../worlds/loopback/restore-world.js';

const undoPhases = [
  'Pause the agents',
  'Put the previous data back',
  'Start etcd',
  'Wait until all members are healthy',
  'Resume the agents',
];

const snapshotKeys = 'changed\nof the snapshot\nkept/a\nof the snapshot\n';
const latestKeys = 'changed\nlater\nkept/a\nof the snapshot\nlater/b\nlater\n';

const version = '3.4.23';
const lastCase = rotating(['early undo', 'killed agents', 'corrupt data']);
let world: RestoreWorld;

beforeAll(async () => {
  world = await RestoreWorld.start(version);
  return () => world.healing.close();
});

test('restore refuses a corrupt, missing or newer-version snapshot without changing the cluster record', async () => {
  const { dir } = world.cluster;
  const intact = readFileSync(world.file);
  const flipped = Buffer.from(intact);
  flipped[intact.length >> 1]! ^= 1;
  const files: readonly (readonly [string, Buffer | undefined, number, RegExp])[] = [
    ['flipped.db', flipped, 1, /is not a valid snapshot[\s\S]*checksum does not match/],
    ['cut.db', intact.subarray(0, intact.length - 4096), 1, /is not a valid snapshot/],
    ['empty.db', Buffer.alloc(0), 1, /is not a valid snapshot/],
    ['text.db', Buffer.from('not a database\n'.repeat(5_000)), 1, /is not a valid snapshot/],
    ['absent.db', undefined, 2, /no such file: [\s\S]*coordinator --state \S+ snapshot list/],
  ];
  const before = readFileSync(join(world.cluster.stateDir, 'bootstrap.json'), 'utf8');
  for (const [name, bytes, code, words] of files) {
    const file = join(dir, name);
    if (bytes !== undefined) writeFileSync(file, bytes);
    const outcome = await world.restoreOf(file);
    expect(outcome.code, `${name}: ${describeOutcome(outcome)}`).toBe(code);
    expect(outcome.stderr).toMatch(words);
    expect(outcome.stderr).not.toContain('Inspect the nodes');
  }
  const newer = await world.restoreOf(await foreignSnapshot('3.5.30', dir, { a: 'b' }));
  expectExit(newer, 6, `etcd 3.5 cluster, but this cluster runs ${version}`);
  expect(readFileSync(join(world.cluster.stateDir, 'bootstrap.json'), 'utf8')).toBe(before);
});

test('restore replaces all data with the snapshot under a new cluster ID, and keeps the previous data', async () => {
  const before = world.cluster.record()!;
  const outcome = await world.restore();
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
  expect(outcome.stderr).toMatch(
    /the snapshot has 2 keys at revision \d+\n.*the 2 newest revisions will be lost/,
  );
  expect(outcome.stderr).toContain('from this cluster: etcd0 had identical keys');
  await world.settled();
  expect(await world.keys()).toBe(snapshotKeys);
  expect(world.cluster.record()!.clusterId).not.toBe(before.clusterId);
  for (const node of world.nodes) expect(world.quarantinedDirs(node)).toHaveLength(1);
});

test('restore undo brings back the previous cluster, including writes made after the snapshot', async () => {
  const outcome = await world.undo();
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
  // This etcd version cannot bump the revision, so clients see some revisions twice.
  expect(outcome.stderr).toMatch(/will reuse revisions .*: stop Kubernetes API servers, Patroni/);
  expect(outcome.stderr).toMatch(/moved backward: restart Kubernetes API servers, Patroni/);
  await world.settled();
  expect(await world.keys()).toBe(latestKeys);
});

test('a killed restore blocks other changes, and --resume completes it', async () => {
  await injectFaultAtEachPhase(
    ['restore', world.file, '--yes', '--confirm', 'test'],
    sampleOf(restorePhases),
    (running) => running.kill('SIGKILL'),
  );
  await world.settled();
  expect(await world.keys()).toBe(snapshotKeys);
});

test('a killed undo is completed by --resume', async () => {
  await injectFaultAtEachPhase(
    ['restore', 'undo', '--yes', '--confirm', 'test'],
    sampleOf(undoPhases),
    (running) => running.kill('SIGKILL'),
  );
  await world.settled();
  expect(await world.keys()).toBe(latestKeys);
});

if (lastCase === 'early undo') {
  test('etcd serves while the restored data is prepared, and an undo at that point deletes the prepared data', async () => {
    const staged = () =>
      world.nodes.flatMap(({ dataDir }) =>
        readdirSync(dataDir).filter((name) => name.startsWith('.restore-')),
      );
    const running = world.cluster.startCoordinator(['restore', world.file, '--yes', '--confirm', 'test']);
    await expect.poll(staged, { interval: 1, timeout: 60_000 }).not.toEqual([]);
    running.kill('SIGKILL');
    await running.ended;
    await world.put('changed', 'later');
    const outcome = await world.undo();
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    await world.settled();
    expect(await world.keys()).toBe(latestKeys);
    expect(staged()).toEqual([]);
  });
}

if (lastCase === 'killed agents') {
  test('a restore completes with --resume after an agent, and sometimes its etcd, is killed in every phase', async () => {
    // This offset spares etcd in the phase that waits for it, where a kill would cost the whole timeout.
    let turn = 1;
    await injectFaultAtEachPhase(
      ['restore', world.file, '--yes', '--confirm', 'test'],
      restorePhases,
      async () => {
        const node = world.nodes[turn % world.nodes.length]!;
        turn += 1;
        await node.terminateAgent();
        for (const pid of turn % 2 === 0 ? node.etcdPids() : []) kill(pid, 'SIGKILL');
        await node.startAgent();
      },
    );
    await world.settled();
    expect(await world.keys()).toBe(snapshotKeys);
  });
}

if (lastCase === 'corrupt data') {
  test('undo rolls back an interrupted restore, and a member whose previous data is corrupt is repaired', async () => {
    const previousId = world.cluster.record()!.clusterId;
    const before = await world.keys();
    const file = world.file;
    const cut = await world.interruptAt(['restore', file, '--yes', '--confirm', 'test'], 'Start etcd');
    expect(cut.signal).toBe('SIGKILL');
    const status = await world.cluster.coordinator(['status']);
    expect(status.stdout).toMatch(
      /restore or recovery is in progress on etcd0, etcd1, etcd2 .*coordinator --state \S+ restore --resume/,
    );
    const damaged = world.nodes[1]!;
    flipInWal(`${damaged.dataDir}.quarantine-${world.cluster.record()!.bootstrapId}`, 'bootstrap/');
    const outcome = await world.undo('--timeout', '30s');
    expect(outcome.code, describeOutcome(outcome)).toBe(3);
    expect(outcome.stderr).toMatch(
      /etcd1 was rolled back but is not healthy: coordinator --state \S+ explain etcd1/,
    );
    expect(world.cluster.record()!.clusterId).toBe(previousId);
    await world.settled();
    expect(await world.keys()).toBe(before);
  });
}

/** Always includes the phase in which `injectFaultAtEachPhase` checks that other changes are blocked. */
function sampleOf(phases: readonly string[]): string[] {
  return phases.filter((phase) => phase === 'Start etcd' || rotatingSample(phases, 4).includes(phase));
}

/**
 * Injects a fault when the command begins the first phase, then runs `--resume` with a fault in the next phase, and
 * so on, until a final `--resume` completes it. Also asserts that other mutating commands refuse to run and name the
 * unfinished operation.
 */
async function injectFaultAtEachPhase(
  args: readonly string[],
  phases: readonly string[],
  injectFault: (running: Running) => void | Promise<void>,
): Promise<void> {
  let command = args;
  for (const phase of phases) {
    const running = world.cluster.startCoordinator(command);
    let injected: Promise<void> | undefined;
    running.onLine((line) => {
      if (line.startsWith(phase)) injected ??= Promise.resolve(injectFault(running));
    });
    const outcome = await running.ended;
    expect(injected, `phase "${phase}" started: ${describeOutcome(outcome)}`).toBeDefined();
    await injected;
    if (outcome.code === 0) break;
    if (phase === 'Start etcd') {
      const others = [
        ['bootstrap', '--yes'],
        ['member', 'remove', 'etcd1', '--yes'],
        ['apply', '-f', world.cluster.topologyFile],
      ];
      for (const other of others) {
        const refused = await world.cluster.coordinator(other);
        expect(refused.code, describeOutcome(refused)).toBe(6);
        expect(refused.stderr).toMatch(
          /has not finished: operation [0-9a-f-]{36}[\s\S]*coordinator --state \S+ restore --resume/,
        );
      }
    }
    command = ['restore', '--resume'];
  }
  const outcome = await world.cluster.coordinator(['restore', '--resume']);
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
}

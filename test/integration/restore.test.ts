/**
 * A full cluster restore and its undo. etcd 3.4.23 cannot raise the revision, so undo moves the previous data
 * directories back. restore-unreachable.test.ts covers the versions that can. The tests run in order.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { describeOutcome, expectExit, foreignSnapshot } from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import {
  injectFaultAtEachPhase,
  latestKeys,
  RestoreWorld,
  restorePhases,
  snapshotKeys,
} from '../worlds/loopback/restore-world.js';

const undoPhases = [
  'Pause the agents',
  'Put the previous data back',
  'Start etcd',
  'Wait until all members are healthy',
  'Resume the agents',
];

const version = '3.4.23';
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

test('a killed restore blocks other changes, and --resume completes it', { tags: 'extended' }, async () => {
  await injectFaultAtEachPhase(
    world,
    ['restore', world.file, '--yes', '--confirm', 'test'],
    sampleOf(restorePhases),
    (running) => running.kill('SIGKILL'),
  );
  await world.settled();
  expect(await world.keys()).toBe(snapshotKeys);
});

test('a killed undo is completed by --resume', { tags: 'extended' }, async () => {
  await injectFaultAtEachPhase(
    world,
    ['restore', 'undo', '--yes', '--confirm', 'test'],
    sampleOf(undoPhases),
    (running) => running.kill('SIGKILL'),
  );
  await world.settled();
  expect(await world.keys()).toBe(latestKeys);
});

/** Always includes the phase in which `injectFaultAtEachPhase` checks that other changes are blocked. */
function sampleOf(phases: readonly string[]): string[] {
  return phases.filter((phase) => phase === 'Start etcd' || rotatingSample(phases, 4).includes(phase));
}

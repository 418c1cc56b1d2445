/**
 * A restore on real etcd 3.5 while one node's agent is unreachable and its etcd keeps running. The node is fenced as
 * soon as its agent sees its peers, stays fenced across a restart, and rejoins once it receives the new spec. The
 * last tests undo the restore, and exclude a node without data.
 */

import { beforeAll, expect, test } from 'vitest';
import { describeOutcome, rotatingEtcdVersion, type TestNode, waitFor } from '../support/index.js';
import { eventLines, latestEventSequence, readPastRepairs } from '../worlds/loopback/agent-record.js';
import { deleteDataFiles, powerOff } from '../worlds/loopback/faults.js';
import { RestoreWorld } from '../worlds/loopback/restore-world.js';

let world: RestoreWorld;
let others: readonly TestNode[];
let skippedNode: TestNode;

beforeAll(async () => {
  world = await RestoreWorld.start(rotatingEtcdVersion('3.5.30'), { keys: ['/registry/pods/a', 'kept/a'] });
  others = world.nodes.slice(0, 2);
  skippedNode = world.nodes[2]!;
  return () => world.healing.close();
});

test('restore --without skips an unreachable node and bumps the revision for Kubernetes', async () => {
  skippedNode.pauseAgent();
  const refused = await world.restore();
  expect(refused.code, describeOutcome(refused)).toBe(6);
  expect(refused.stderr).toMatch(/the agent on etcd2 is slow or hung/);
  const outcome = await world.restore('--without', 'etcd2');
  expect(outcome.code, describeOutcome(outcome)).toBe(3);
  expect(outcome.stderr).toMatch(/raised by 10000000\d\d/);
  expect(outcome.stderr).not.toContain('run the same command again');
  await world.healing.waitUntilHealthy(120_000, others);
  const status = await world.healing.status(others[0]!);
  expect(BigInt(status!.revision)).toBeGreaterThan(1_000_000_000n);
  expect(skippedNode.etcdPid(), 'etcd has not been fenced yet').toBeDefined();
});

test('a node skipped by the restore stops its etcd once its agent reaches its peers, and keeps it stopped after an agent restart', async () => {
  let mark = latestEventSequence(skippedNode);
  skippedNode.resumeAgent();
  await world.healing.withEventsOnFailure(
    waitFor(
      'the node to be fenced',
      () => eventLines(skippedNode, mark).includes('done fence stopEtcd'),
      120_000,
    ),
  );
  expect(skippedNode.etcdPids()).toEqual([]);
  await skippedNode.terminateAgent();
  for (const node of others) node.pauseAgent();
  mark = latestEventSequence(skippedNode);
  await skippedNode.startAgent();
  const waits = /^waiting fence a peer reported .*generation \d+.*: waiting for the coordinator$/;
  await waitFor(
    'the waiting event',
    () => eventLines(skippedNode, mark).some((line) => waits.test(line)),
    120_000,
  );
  expect(skippedNode.etcdPids()).toEqual([]);
  for (const node of others) node.resumeAgent();
});

test('after restore --resume, the skipped node quarantines its old data and rejoins', async () => {
  const repairs = readPastRepairs(skippedNode).length;
  const outcome = await world.cluster.must(['restore', '--resume']);
  expect(outcome.stdout).toMatch(/etcd2 now has configuration generation/);
  await world.healing.withEventsOnFailure(
    waitFor('the repair', () => readPastRepairs(skippedNode).length > repairs, 120_000),
  );
  expect(readPastRepairs(skippedNode).at(-1)).toMatchObject({ rule: 'rejoinFormer' });
  await world.settled();
  expect(await world.keys()).toMatch(
    /^\/registry\/pods\/a\nof the snapshot\nchanged\nof the snapshot\nkept\/a\nof the snapshot\n$/,
  );
  expect(world.quarantinedDirs(skippedNode)).toHaveLength(1);
});

test('an interrupted restore undo resumes and brings back the previous data at a higher revision', async () => {
  const observed = await world.revision();
  const killedUndo = await world.interruptAt(['restore', 'undo', '--yes', '--confirm', 'test'], 'Start etcd');
  expect(killedUndo.signal).toBe('SIGKILL');
  const outcome = await world.undo();
  expect(outcome.code, describeOutcome(outcome)).toBe(0);
  expect(outcome.stderr).not.toMatch(/moved backward|to roll back/);
  await world.settled();
  expect(await world.keys()).toMatch(/changed\nlater\n.*later\/b\nlater\n$/s);
  expect(await world.revision()).toBeGreaterThan(observed);
  const rerun = await world.undo();
  expect(rerun.code, describeOutcome(rerun)).toBe(6);
  expect(rerun.stderr).toMatch(/no restore was run/);
});

test('a node that has no data when a restore excludes it joins after restore --resume', async () => {
  await powerOff(skippedNode);
  deleteDataFiles(skippedNode);
  const outcome = await world.restore('--without', 'etcd2');
  expect(outcome.code, describeOutcome(outcome)).toBe(3);
  await skippedNode.startAgent();
  await world.cluster.must(['restore', '--resume']);
  await world.healing.withEventsOnFailure(world.settled());
  expect(readPastRepairs(skippedNode).at(-1)).toMatchObject({ rule: 'rejoinDataGone' });
  expect(await world.keys()).toContain('changed\nof the snapshot\n');
});

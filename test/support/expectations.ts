/** Shared assertions on command outcomes and clusters, with diagnostic output on failure. */
import { expect } from 'vitest';
import { describeOutcome, type ProgramOutcome } from './programs.js';
import type { ClusterRecordView, TestCluster } from './test-cluster.js';
import { waitFor } from './wait.js';

/** Asserts the exit code, and that stderr matches each of `words`. */
export function expectExit(outcome: ProgramOutcome, code: number, ...words: (string | RegExp)[]): void {
  expect(outcome.code, describeOutcome(outcome)).toBe(code);
  for (const word of words) {
    if (typeof word === 'string') expect(outcome.stderr).toContain(word);
    else expect(outcome.stderr).toMatch(word);
  }
}

/**
 * Asserts that the cluster is healthy and matches its record: bootstrap exited with 0, every member is healthy and has
 * the expected ID, every node's initial cluster state is `existing`, and exactly one etcd runs per data directory.
 * Returns the record.
 */
export async function expectBootstrapped(
  cluster: TestCluster,
  outcome: ProgramOutcome,
): Promise<ClusterRecordView> {
  expectExit(outcome, 0);
  const record = cluster.record()!;
  expect(record.completedAt, 'completedAt in the cluster record').toBeDefined();
  const { stdout } = await cluster.must(['status', '-o', 'json']);
  const status = JSON.parse(stdout) as {
    cluster: { id: string };
    members: { name: string; id: string; health: string }[];
  };
  expect(status.cluster.id).toBe(record.clusterId);
  const members = status.members.map(({ name, id, health }) => `${name} ${id} ${health}`);
  const expected = record.members.map(({ name, memberId }) => `${name} ${memberId} healthy`);
  expect(members.sort()).toEqual(expected.sort());
  for (const node of cluster.nodes) {
    expect(node.confValue('ETCD_INITIAL_CLUSTER_STATE'), `etcd.conf of ${node.name}`).toBe('existing');
    // etcd can start serving just before its agent records the process.
    await waitFor(`the etcd of ${node.name} to be recorded by its agent`, () => node.etcdPid() !== undefined);
    expect(node.etcdPids(), `etcd processes on the data dir of ${node.name}`).toEqual([node.etcdPid()]);
  }
  return record;
}

/** Like `expectExit`, but the texts may be on either stream. */
export function expectPrinted(outcome: ProgramOutcome, code: number, ...texts: readonly string[]): void {
  expectExit(outcome, code);
  for (const text of texts) expect(`${outcome.stdout}\n${outcome.stderr}`).toContain(text);
}

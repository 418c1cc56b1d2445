import type { salvage } from '@etcd-agent/etcd';
import { beforeEach, expect, it } from 'vitest';
import { addArchive } from '../../recovery/lost-quorum/testing/lost-quorum.js';
import { FakeCluster } from '../../recovery/testing/fake-cluster.js';
import { salvageOnHosts } from './salvage-on-hosts.js';
import { surveyHosts } from './survey-hosts.js';

let fake: FakeCluster;
beforeEach(async () => {
  fake = await FakeCluster.create();
  for (const node of fake.nodes) addArchive(node, 100);
  fake.nodes[2].handlers['salvage.exportLog'] = () => fake.nodes[2].store('log');
});

const survey = () => surveyHosts(fake.context, fake.connections.links, 'history');
const stored = () => fake.nodes.map(({ snapshotContents }) => snapshotContents);

/** Each plan combines a snapshot of the next node with the log of etcd2. */
async function salvageTo(...lastIndexes: number[]) {
  const plans = lastIndexes.map((lastIndex, at) => ({
    lastIndex,
    base: { kind: 'snapshot', owner: `etcd${at}` },
    pieces: [{ owner: 'etcd2' }],
    witnesses: [],
  }));
  return salvageOnHosts(fake.context, await survey(), plans as unknown as salvage.SalvagePlan[]);
}

it('tries an equally complete plan after a failure, and deletes the unused copies of the log', async () => {
  fake.nodes[0].fail('salvage.run');
  await salvageTo(100, 100);
  expect(stored()).toEqual([[], ['log', 'salvage to 100'], []]);
});

it('never falls back to a plan that loses more writes', async () => {
  fake.nodes[0].fail('snapshot.pull');
  await expect(salvageTo(100, 99)).rejects.toThrow('no host could combine');
  expect(stored()).toEqual([[], [], []]);
});

it('a survey reports the highest index and the quorum that any host knows of', async () => {
  addArchive(fake.nodes[1], 120);
  fake.nodes[1].amend('salvage.survey', { hasQuorum: true });
  fake.nodes[2].fail('salvage.survey');
  expect(await survey()).toMatchObject({
    hasQuorum: true,
    sources: { knownIndex: 120 },
    skipped: [{ node: 'etcd2' }],
  });
});

it.each([
  ['uses a quarantined log that agrees with the current ones', 2, 4],
  ['ignores a quarantined log that contradicts the current ones', 3, 3],
])('a survey %s', async (_, term, logs) => {
  const { sources } = await survey();
  const log = sources.logs[0]!;
  const runs = log.runs.map((run) => ({ ...run, terms: [{ index: 100, term }] }));
  fake.nodes[0].amend('salvage.survey', {
    quarantined: [{ ...sources, logs: [{ ...log, name: 'old', runs }] }],
  });
  expect((await survey()).sources.logs).toHaveLength(logs);
});

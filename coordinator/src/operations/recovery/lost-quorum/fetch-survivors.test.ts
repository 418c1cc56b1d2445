import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { recordSurvivorSnapshots } from '../../../store/state/recovery-files.js';
import { FakeCluster } from '../testing/fake-cluster.js';
import { snapshotBytes } from '../testing/snapshot-bytes.js';
import { fetchSurvivorSnapshots } from './fetch-survivors.js';

it('keeps the list of pending snapshots across a restore, until each is either saved or no longer available', async () => {
  const { context, cluster, nodes } = await FakeCluster.create();
  const pending = nodes.map((node) => ({ node: node.nodeAddress.name, snapshot: node.store(snapshotBytes) }));
  await recordSurvivorSnapshots(cluster.state, 'id', pending);
  const restored = { bootstrapId: 'later', previous: [{ bootstrapId: 'id', clusterId: '1' }] };
  const fetch = async () =>
    (await fetchSurvivorSnapshots(context, cluster, restored)).map(({ kind }) => kind);
  nodes[1].isAgentUp = false;
  nodes[2].snapshots.clear();
  expect(await fetch()).toEqual(['saved', 'postponed', 'skipped']);

  nodes[0].isAgentUp = false;
  nodes[1].isAgentUp = true;
  expect(await fetch()).toEqual(['saved', 'saved', 'skipped']);
  expect(
    readFileSync(cluster.state.file('survivors/id/etcd1-database.snapshot.db')).equals(snapshotBytes),
  ).toBe(true);
  expect((await cluster.state.text('snapshots.json'))?.match(/etcd\d-database/g)).toHaveLength(2);
  expect(await fetch()).toEqual([]);
});

import { expect, it } from 'vitest';
import { journal, testMemberId } from '../../heal/plan/testdata/observed-states.js';
import { FakeNode, otherBootstrapId } from '../testing/fake-node.js';
import { effectiveSpec } from './effective-spec.js';

it('the member ID follows the latest repair of the current bootstrap', async () => {
  const { host, spec } = new FakeNode();
  expect(await effectiveSpec(host)).toBeUndefined();
  await host.store.saveSpec(spec);
  const member = { bootstrapId: spec.cluster.bootstrapId, memberId: testMemberId(6) };
  await host.heal.change((state) => ({ ...state, member }));
  expect((await effectiveSpec(host))?.memberId).toBe(testMemberId(6));
  await host.heal.saveJournal(journal({ newId: testMemberId(7) }));
  expect((await effectiveSpec(host))?.memberId).toBe(testMemberId(7));
  await host.store.saveSpec({ ...spec, cluster: { ...spec.cluster, bootstrapId: otherBootstrapId } });
  expect((await effectiveSpec(host))?.memberId).toBe(spec.memberId);
});

it('the last good settings apply only once a rollback has begun', async () => {
  const { host, spec } = new FakeNode();
  await host.store.saveSpec(spec);
  for (const url of ['https://10.0.0.8:2380', 'https://10.0.0.9:2380']) {
    const good = { ...spec.etcd, version: '3.4.0', initialAdvertisePeerURLs: [url] };
    const trial = { bootstrapId: spec.cluster.bootstrapId, good };
    await host.store.saveTrial({ ...trial, stage: 'pending' });
    expect(await effectiveSpec(host)).toEqual(spec);
    await host.store.saveTrial({ ...trial, stage: 'reverting' });
    expect(await effectiveSpec(host)).toMatchObject({
      etcd: { ...good, version: spec.etcd.version },
      initialCluster: [...spec.initialCluster.slice(0, 2), { peerURLs: [url] }],
    });
  }
});

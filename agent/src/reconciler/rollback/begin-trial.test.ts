import { beforeEach, expect, it } from 'vitest';
import { recordDataDir } from '../../member/data/data-dir.js';
import { selectEtcdBinary } from '../../member/install/activate-binary.js';
import { FakeNode, otherBootstrapId, restoreHold } from '../../member/testing/fake-node.js';
import { beginRestartTrial, beginSettingsTrial } from './begin-trial.js';

let node: FakeNode;
beforeEach(async () => {
  node = new FakeNode();
  node.writeData();
  await node.host.store.saveSpec(node.spec);
  await recordDataDir(node.host, node.spec, 'begun');
});
const trial = () => node.host.store.trial();
const changed = (electionTimeout: number) => ({ ...node.spec, etcd: { ...node.spec.etcd, electionTimeout } });

it('the last good settings survive further changes, a rollback and a restart', async () => {
  const pending = { good: node.spec.etcd, stage: 'pending' };
  await beginSettingsTrial(node.host, node.spec, changed(2000));
  await beginSettingsTrial(node.host, changed(2000), changed(3000));
  expect(await trial()).toMatchObject(pending);
  for (const retry of [
    () => beginSettingsTrial(node.host, changed(3000), changed(4000)),
    () => beginRestartTrial(node.host, changed(3000), undefined),
  ]) {
    await node.host.store.saveTrial({ ...(await trial())!, stage: 'rolledBack' });
    await beginSettingsTrial(node.host, changed(3000), node.spec);
    expect((await trial())?.stage).toBe('rolledBack');
    await retry();
    expect(await trial()).toMatchObject(pending);
  }
});

it('there is no trial without a change, or before etcd has run', async () => {
  await beginSettingsTrial(node.host, node.spec, {
    ...node.spec,
    etcd: { ...node.spec.etcd, version: '3.6.5' },
  });
  await beginRestartTrial(node.host, node.spec, undefined);
  await recordDataDir(
    node.host,
    { ...node.spec, cluster: { ...node.spec.cluster, bootstrapId: otherBootstrapId } },
    'retired',
  );
  await beginSettingsTrial(node.host, node.spec, changed(2000));
  expect(await trial()).toBeUndefined();
});

it('a pending upgrade keeps the original binary as its rollback target', async () => {
  const original = node.writeBinary('3.5.30');
  const next = node.writeBinary('3.6.5');
  for (const active of [original, next]) {
    await selectEtcdBinary(node.host, active);
    await beginRestartTrial(node.host, node.spec, next);
  }
  await beginSettingsTrial(node.host, node.spec, changed(2000));
  expect((await trial())?.program).toEqual({ choice: original, version: '3.5.30' });
});

it.each([
  ['a restore', 'pending', 'pending'],
  ['a restore', 'reverting', 'rolledBack'],
  ['a new bootstrap', 'pending', undefined],
] as const)('after %s, a %s trial is %s', async (event, before, stage) => {
  const { host, spec } = node;
  await host.store.saveTrial({ bootstrapId: spec.cluster.bootstrapId, good: spec.etcd, stage: before });
  const urls = { initialAdvertisePeerURLs: ['https://10.0.0.9:2380'] };
  const next = {
    ...spec,
    cluster: { ...spec.cluster, bootstrapId: otherBootstrapId },
    etcd: { ...changed(2000).etcd, ...urls },
    hold: event === 'a restore' ? restoreHold : undefined,
  };
  await beginSettingsTrial(host, spec, next);
  await host.store.saveSpec(next);
  expect(await trial()).toEqual(
    stage && { bootstrapId: otherBootstrapId, good: { ...spec.etcd, ...urls }, stage },
  );
});

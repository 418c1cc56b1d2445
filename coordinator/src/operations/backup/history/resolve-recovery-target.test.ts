import { randomUUID } from 'node:crypto';
import { historyIdOf } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { sampleOf } from '../../rebuild/testing/archived-log.js';
import { FakeCluster } from '../../recovery/testing/fake-cluster.js';
import { currentHistoryId, recoveryTargetAtTime, resolveRecoveryTarget } from './resolve-recovery-target.js';

it.each([
  [[9, 1, 5], 5],
  [[9, 5], 5],
])('if the hosts report revisions %j for a time, the target is %i', (revisions, revision) => {
  const resolutions = revisions.map((each) => ({ kind: 'resolved', sample: sampleOf(each) }) as const);
  expect(recoveryTargetAtTime(0, resolutions, []).target).toEqual({ revision, index: 50 });
});

it('corrects for a clock that is slightly behind, and ignores one that is wrong', async () => {
  const [node] = (await FakeCluster.create()).nodes;
  node.handlers['history.resolve'] = ({ atMs }) => ({ kind: 'resolved', sample: sampleOf(atMs / 1_000) });
  const resolve = (offsetMs: number) => {
    const links = [{ ...node.link, clock: { offsetMs, uncertainMs: 0 } }];
    return resolveRecoveryTarget({ links, failures: [] }, 'history', {
      kind: 'time',
      atMs: 9_000,
      typed: '',
    });
  };
  expect((await resolve(-2_000)).target).toMatchObject({ revision: 7 });
  expect((await resolve(2_000)).target).toMatchObject({ revision: 9 });
  for (const offsetMs of [-2_001, 2_001]) await expect(resolve(offsetMs)).rejects.toThrow('cannot determine');
});

it("during a rebuild, the current history is the lost cluster's", async () => {
  const fake = await FakeCluster.create();
  const lost = await fake.record();
  await fake.cluster.state.writeJson(lost, 'bootstrap.lost.json');
  await fake.updateRecord({ bootstrapId: randomUUID(), completedAt: undefined });
  expect(await currentHistoryId(fake.cluster)).toBe(historyIdOf(lost));
});

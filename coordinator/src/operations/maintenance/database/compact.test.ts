import { EtcdError } from '@etcd-agent/etcd';
import { expect, onTestFinished, test, vi } from 'vitest';
import * as members from '../../../cluster/members/observe-members.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { compactChange } from './compact.js';

test('compact allows time for a large database, and waits for a member that is still compacting', async () => {
  const compact = vi.fn();
  const client = vi.spyOn(members, 'withMaintenanceClient');
  client.mockImplementation(async (_endpoint, _credentials, use) => use({ compact } as never));
  onTestFinished(() => client.mockRestore());
  const fileBytes = 8 * 1024 ** 3;
  const stateOf = (...responses: boolean[]) => ({
    members: responses.map((responds) => ({ responds, fileBytes })),
  });
  const state = stateOf(true, true, false);
  const observe = vi
    .fn()
    .mockResolvedValueOnce(stateOf(true, false, false))
    .mockResolvedValue(state);
  const run = (_title: string, act: () => unknown) => act();
  const change = compactChange({ progress: { phase: run } } as never, { revision: '7', keep: 0 });
  const result = await change.execute('7', { observe, state } as never, { step: run } as never);
  expect(result).toEqual({ outcome: 'compacted', members: state.members });
  expect(compact.mock.calls[0]![1]).toBeGreaterThan(3_600_000);
});

test.each([
  [undefined, 10, '90'],
  ['1', 0, '1'],
  ['100', 10, '100'],
])(
  'with revision %s and %i revisions to keep, writes during the prompt leave the target at %s',
  async (revision, keep, target) => {
    const cluster = await runningCluster();
    await cluster.runWithPrompt(compactChange(cluster.context, { revision, keep }), () =>
      cluster.setAll({ revision: '500' }),
    );
    expect(cluster.history).toEqual([`compact ${target}`]);
  },
);

test.each([
  ['101', 0, 'is not between'],
  [undefined, 100, 'is not between'],
  ['50', 0, 'requires confirmation'],
])('with revision %s and %i revisions to keep, nothing is compacted: %s', async (revision, keep, message) => {
  const cluster = await runningCluster();
  await expect(cluster.run(compactChange(cluster.context, { revision, keep }), {})).rejects.toThrow(message);
  expect(cluster.history).toEqual([]);
});

test('a compaction that times out is not reported as done', async () => {
  const cluster = await runningCluster();
  cluster.etcd = { compact: () => Promise.reject(new EtcdError('deadline', 'n1', 'timeout')) };
  await expect(cluster.run(compactChange(cluster.context, { revision: '7', keep: 0 }))).rejects.toThrow(
    'cannot determine',
  );
});

import { expect, test } from 'vitest';
import { cluster, observed } from '../../heal/plan/testdata/observed-states.js';
import { fakeAgent } from '../testing/fake-agent.js';

test('an online defragmentation is not treated as a hang, starts without db.tmp and is synced afterward', async () => {
  const state = { toleratedMs: undefined, hasLeftover: true, isSynced: false };
  const expectUnresponsive = (pause?: { forMs: number }) =>
    Object.assign(state, { toleratedMs: pause?.forMs });
  const { host, call, spec } = fakeAgent({
    healer: { expectUnresponsive, assess: async () => ({ observed: observed() }) },
  });
  const database = {
    beforeOnline: async () => Object.assign(state, { hasLeftover: false }),
    afterOnline: async () => Object.assign(state, { isSynced: true }),
  };
  await Object.assign(host, { database }).store.saveSpec(spec);
  await call('defrag.announce', { by: 'ann', forMs: 60_000 });
  expect(state).toEqual({ toleratedMs: 60_000, hasLeftover: false, isSynced: false });
  await call('defrag.announce', { by: 'ann', forMs: 0 });
  expect(state).toEqual({ toleratedMs: undefined, hasLeftover: false, isSynced: true });
});

test('an online defragmentation is refused during a drain', async () => {
  const drain = { node: 'etcd0', remainingMs: 120_000 };
  const state = observed({ cluster: cluster([0, 1, 2], [0, 1, 2], { drain }) });
  const { host, call, spec } = fakeAgent({ healer: { assess: async () => ({ observed: state }) } });
  await host.store.saveSpec(spec);
  await expect(call('defrag.announce', { by: 'root', forMs: 60_000 })).rejects.toThrow('etcd0 is drained');
});

test.each([true, false])(
  'a hold blocks maintenance and reports a running defragmentation (%s)',
  async (isDefragmenting) => {
    const holds = new Map<string, number>();
    const block = (id: string, _what: string, forMs: number) => holds.set(id, forMs);
    const { call } = fakeAgent({ healer: { maintenance: { block, isDefragmenting } } });
    const response = await call('maintenance.hold', { id: 'one', what: 'a restart', forMs: 5_000 });
    expect([response.defragmenting, holds.get('one')]).toEqual([isDefragmenting, 5_000]);
  },
);

test.each([
  [undefined, 'none'],
  ['pending', 'pending'],
  ['reverting', 'pending'],
  ['rolledBack', 'rolledBack'],
])('a configuration trial in stage %s is reported to a rolling restart as %s', async (stage, state) => {
  const { call } = fakeAgent({
    host: { store: { trial: async () => stage && { stage } } },
    reconciler: { mutex: { run: async () => {} } },
  });
  expect(await call('etcd.trial', {})).toMatchObject({ state });
});

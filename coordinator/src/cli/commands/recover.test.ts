import { expect, it } from 'vitest';
import { savedSnapshots } from '../../store/state/saved-snapshots.js';
import { finishedCluster } from '../../testing/fake-agents.js';
import { listSaved } from './recover.js';

it('a state that another command changes does not hide how a recovery has ended', async () => {
  const { state } = (await finishedCluster()).cluster;
  const saved = {
    ...{ file: '/srv/n0.db', node: 'n0', at: '2026-01-02T00:00:00.000Z', revision: '7', keys: 1, bytes: 9 },
    sha256: 'a'.repeat(64),
  };
  const lock = await state.lock('coordinator heal pause');
  await listSaved(state, [saved]);
  await lock.release();
  expect(await savedSnapshots(state)).toEqual([]);
  await listSaved(state, [saved]);
  expect(await savedSnapshots(state)).toMatchObject([{ file: '/srv/n0.db', verified: null }]);
});

import { afterEach, expect, test, vi } from 'vitest';
import { observed } from '../heal/plan/testdata/observed-states.js';
import * as restart from '../reconciler/restart-etcd.js';
import * as trial from '../reconciler/rollback/begin-trial.js';
import { guardedRestart } from './guarded-restart.js';

afterEach(() => vi.restoreAllMocks());

test('a restart that fails is followed by an event with the error', async () => {
  vi.spyOn(trial, 'beginRestartTrial').mockResolvedValue();
  vi.spyOn(restart, 'restartEtcd').mockRejectedValue(new Error('no space left on device'));
  const spec = { generation: 2 };
  const stopped = { ...observed(), service: { kind: 'inactive' }, own: { kind: 'silent' } };
  const healer = {
    assess: async () => ({ spec, observed: stopped, observation: { endpoints: [] } }),
    spec: async () => spec,
    staleReason: () => undefined,
    events: { record: vi.fn() },
  };
  const request = { by: 'root', generation: 2, repair: true as const };
  await expect(guardedRestart({} as never, { healer } as never, request)).rejects.toThrow('no space left');
  expect(healer.events.record).toHaveBeenLastCalledWith(
    'failed',
    'restartEtcd',
    'the restart failed: no space left on device',
  );
});

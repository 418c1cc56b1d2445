import { expect, onTestFinished, test, vi } from 'vitest';
import * as members from '../../../cluster/members/observe-members.js';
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

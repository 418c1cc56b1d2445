import { expect, test, vi } from 'vitest';
import { createMemberClient } from './member-client.js';

const leaderChanged = new Error('14 UNAVAILABLE: etcdserver: leader changed');
const emptyReply = { message: () => ({ uint64: () => 1n, decimal: () => '1' }), messages: () => [] };

/** The calls fail with `errors` in order, and succeed for an undefined entry and afterward. */
function clientFailingWith(...errors: (Error | undefined)[]) {
  const call = vi.fn(async () => {
    const error = errors.shift();
    if (error !== undefined) throw error;
    return emptyReply;
  });
  return { client: createMemberClient({ call } as never), call };
}

test('a linearizable read that a new leader interrupts still proves the quorum', async () => {
  expect(await clientFailingWith(leaderChanged).client.linearizableRead()).toMatchObject({ permitted: true });
  expect(await clientFailingWith(undefined, leaderChanged).client.memberList({ linearizable: true })).toEqual(
    [],
  );
});

test.each([
  ['the leader changes again', leaderChanged, 2],
  ['there is no leader', new Error('14 UNAVAILABLE: etcdserver: no leader'), 1],
])('a linearizable read fails if %s', async (_, error, calls) => {
  const { client, call } = clientFailingWith(error, error, error);
  await expect(client.linearizableRead()).rejects.toBe(error);
  expect(call).toHaveBeenCalledTimes(calls);
});

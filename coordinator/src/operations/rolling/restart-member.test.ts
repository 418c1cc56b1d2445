import { expect, test } from 'vitest';
import { type RestartMemberOptions, waitUntilServing } from './restart-member.js';

const member = { node: 'n1', healthy: false, why: 'connection refused' };
const crash = { rule: 'etcdCrashes', reason: 'etcd exited once; next start in 0 s' };

/** Waits for a member whose agent keeps reporting a crash. `trialAt` returns the trial's state after that many seconds. */
async function waitForCrashingMember(trialAt: (seconds: number) => string, fileBytes = 0) {
  let ms = 0;
  const clock = {
    monotonicMs: () => ms,
    sleep: async (each: number) => {
      ms += each;
    },
  };
  const link = {
    call: async (method: string) =>
      method === 'etcd.trial' ? { state: trialAt(ms / 1_000), why: 'a bad setting' } : { waiting: [crash] },
  };
  const observe = async () => ({ members: [member] });
  const options = {
    link,
    member: { ...member, fileBytes },
    observe,
    clock,
  } as unknown as RestartMemberOptions;
  const failure = await waitUntilServing(options).catch((error) => error);
  return { message: failure.message, seconds: Math.floor(ms / 1_000) };
}

test('a rollback is reported even if slow database checks delay it', async () => {
  const { message } = await waitForCrashingMember((seconds) => (seconds < 40 ? 'pending' : 'rolledBack'));
  expect(message).toContain('n1 failed after the change and was rolled back');
});

test('the rollback of a large member is reported although two database checks take a minute each', async () => {
  const { message } = await waitForCrashingMember(
    (seconds) => (seconds < 130 ? 'pending' : 'rolledBack'),
    2e9,
  );
  expect(message).toContain('n1 failed after the change and was rolled back');
});

test.each([
  ['has nothing to roll back', 'none', 10],
  ['never rolls back', 'pending', 60],
])('a crashing member is reported if its agent %s', async (_, state, seconds) => {
  expect(await waitForCrashingMember(() => state)).toEqual({
    message: expect.stringContaining('n1 was restarted but keeps exiting'),
    seconds,
  });
});

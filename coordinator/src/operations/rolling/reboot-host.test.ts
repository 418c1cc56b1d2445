import type { Clock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import type { MemberState } from '../../cluster/members/plan/member-states.js';
import { waitForHostReboot } from './reboot-host.js';

const member = { node: 'n1', endpoint: '', healthy: false, responds: false, why: 'refused' } as MemberState;

/**
 * Simulates a host after a reboot request. `starts` pairs a time in seconds with the agent's reported start time, or
 * undefined if the agent is unreachable.
 */
async function boot(starts: readonly [number, string | undefined][], healthyAfterS = Infinity) {
  let ms = 0;
  const sleep = async (each: number) => {
    ms += each;
  };
  const clock = { monotonicMs: () => ms, sleep } as Clock;
  const observe = async () => ({
    members: [{ ...member, healthy: ms / 1_000 >= healthyAfterS }],
    ...{ listed: [], alarms: [] },
  });
  const agentStart = async () => starts.findLast(([afterS]) => ms / 1_000 >= afterS)?.[1];
  const failure = await waitForHostReboot({ member, observe, clock, agentStart, before: 'first' }).then(
    () => undefined,
    (error: Error) => error,
  );
  return { seconds: ms / 1_000, failure };
}

test('a reboot is complete when the agent has restarted and its member is healthy', async () => {
  const { seconds, failure } = await boot(
    [
      [0, 'first'],
      [20, undefined],
      [90, 'second'],
    ],
    100,
  );
  expect(failure).toBeUndefined();
  expect(seconds).toBe(100);
});

test.each([
  ['never goes down', [[0, 'first']], /did not shut down/, 182],
  [
    'never comes back',
    [
      [0, 'first'],
      [20, undefined],
    ],
    /agent is not responding/,
    1_200,
  ],
  [
    'comes back without a healthy member',
    [
      [0, undefined],
      [60, 'second'],
    ],
    /refused/,
    1_200,
  ],
] as const)('a host that %s stops the rolling restart', async (_, starts, why, seconds) => {
  const observation = await boot(starts as unknown as [number, string | undefined][]);
  expect(observation.failure).toMatchObject({
    parts: { exit: 'degraded', where: [expect.stringMatching(why)] },
  });
  expect(observation.seconds).toBe(seconds);
});

import { expect, test } from 'vitest';
import type { MemberState } from '../../cluster/members/plan/member-states.js';
import { runRollingChange } from './rolling-change.js';

test('a rolling change waits for each member to become healthy before it stops the next one', async () => {
  const { finished, stoppedAtMs } = restartFollowers(50_000);
  await finished;
  expect(stoppedAtMs).toEqual({ n1: 0, n2: 50_000 });
});

test('a rolling change stops no further member if the previous one stays unhealthy', async () => {
  const { finished, stoppedAtMs } = restartFollowers(Number.POSITIVE_INFINITY);
  await expect(finished).rejects.toThrow('members left to restart: n2');
  expect(stoppedAtMs).toEqual({ n1: 0 });
});

/** Restarts both followers of a three-member cluster. Each is then unhealthy for `downMs` on a fake clock. */
function restartFollowers(downMs: number) {
  let nowMs = 0;
  const stoppedAtMs: Record<string, number> = {};
  const memberOf = (node: string): MemberState => {
    const healthy = stoppedAtMs[node] === undefined || nowMs >= stoppedAtMs[node] + downMs;
    return {
      node,
      endpoint: node,
      memberId: node,
      responds: healthy,
      healthy,
      why: '',
      isLeader: node === 'n0',
    };
  };
  const finished = runRollingChange({
    nodes: ['n1', 'n2'],
    verb: 'restart',
    operation: { step: (_name, run) => run() },
    observe: async () => ({ members: ['n0', 'n1', 'n2'].map(memberOf), listed: [], alarms: [] }),
    connect: () => expect.unreachable('no leadership transfer is needed'),
    clock: {
      now: () => new Date(nowMs),
      monotonicMs: () => nowMs,
      async sleep(ms) {
        nowMs += ms;
      },
    },
    cancellation: { requested: false },
    async changeMember({ node }) {
      stoppedAtMs[node] = nowMs;
    },
    moreBlockers: () => [],
    resume: () => 'coordinator restart',
  });
  return { finished, stoppedAtMs };
}

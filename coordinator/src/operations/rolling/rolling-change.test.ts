import { systemClock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import type { MemberState } from '../../cluster/members/plan/member-states.js';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { type RunningCluster, runningCluster, unaudited } from '../../testing/running-cluster.js';
import { runRollingChange } from './rolling-change.js';
import { createMemberConnector } from './transfer-leadership.js';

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

async function change(cluster: RunningCluster, node: string) {
  const { observe, credentials } = await openMaintenanceContext(cluster.state.path);
  return runRollingChange({
    nodes: [node],
    verb: 'stop',
    operation: unaudited,
    observe,
    connect: createMemberConnector(credentials),
    clock: systemClock,
    cancellation: { requested: false },
    changeMember: async () => cluster.node(node).set({ isUp: false }),
    moreBlockers: () => [],
    resume: () => '',
  });
}

test('the previous leader is not stopped if another member fails during the leadership transfer', async () => {
  const cluster = await runningCluster();
  cluster.etcd = {
    async moveLeader() {
      cluster.leader = 'n1';
      cluster.node('n2').isUp = false;
    },
  };
  await expect(change(cluster, 'n0')).rejects.toThrow('failed to transfer');
  expect(cluster.node('n0').isUp).toBe(true);
});

test('a rolling change fails if the last member stays down, and the next one is refused at once', async () => {
  const cluster = await runningCluster();
  await expect(change(cluster, 'n1')).rejects.toThrow('the cluster is now unhealthy');
  const { nowMs } = cluster;
  await expect(change(cluster, 'n2')).rejects.toThrow('no member can be stopped');
  expect(cluster.nowMs).toBe(nowMs);
});

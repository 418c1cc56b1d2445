import { systemClock } from '@etcd-agent/platform';
import { LinkError } from '@etcd-agent/protocol';
import { beforeEach, describe, expect, test } from 'vitest';
import { ResponseLostError } from '../../cluster/link/dial-error.js';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { type RunningCluster, runningCluster } from '../../testing/running-cluster.js';
import { failedGuard, type RunningNode } from '../../testing/running-node.js';
import {
  type RestartMemberOptions,
  requestMemberRestart,
  restartMember,
  waitUntilServing,
} from './restart-member.js';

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

describe('a restart', () => {
  const lost = new ResponseLostError('etcd.restart', new LinkError('closed', 'reset'));
  const newAgent = { agent: { version: '0', pid: 2, startedAt: 'later', rssBytes: 1 } };
  let cluster: RunningCluster;
  let node: RunningNode;
  let options: RestartMemberOptions;

  beforeEach(async () => {
    cluster = await runningCluster();
    node = cluster.node('n1');
    const { observe } = await openMaintenanceContext(cluster.state.path);
    const { members } = await observe();
    options = {
      link: cluster.connect().links[1]!,
      member: members[1]!,
      generation: 3,
      observe,
      clock: systemClock,
      stopsService: false,
    };
  });

  function failOnce(error: Error, effect: () => unknown = () => {}) {
    node.handlers['etcd.restart'] = () => {
      node.handlers = {};
      effect();
      throw error;
    };
  }

  test.each([
    [['lock'], 30],
    [['quorum'], 8],
    [['data'], 0],
    [['lock', 'data'], 0],
  ])('that fails the checks %j is retried for %i s', async (guards, seconds) => {
    const passed = { guard: 'disk', ok: true, reason: '' };
    node.handlers['etcd.restart'] = () => ({
      restarted: false,
      guards: [passed, ...guards.map(failedGuard)],
    });
    await expect(restartMember(options)).rejects.toThrow('refused to restart');
    expect(cluster.nowMs).toBe(seconds * 1_000);
  });

  test.each(['request', 'response'])('happens exactly once if the %s is lost', async (what) => {
    failOnce(lost, () => what === 'response' && node.restart());
    await restartMember(options);
    expect(node.pid).toBe(2);
  });

  test.each([
    ['the agent restarted meanwhile', lost, newAgent],
    ['the agent reports an error', new Error('failed'), {}],
  ])('is not repeated if %s', async (_, error, observation) => {
    failOnce(error, () => node.set({ observation }));
    await expect(restartMember(options)).rejects.toThrow();
    expect(cluster.history).toEqual([]);
  });

  test('of the host is not repeated if the reboot interrupts the response', async () => {
    failOnce(lost, () => node.set({ observation: newAgent }));
    await requestMemberRestart(options, true);
    expect(cluster.history).toEqual([]);
  });

  test('is abandoned after three lost requests', async () => {
    let requests = 0;
    node.handlers['etcd.restart'] = () => Promise.reject(++requests < 9 ? lost : new Error('too many'));
    await expect(restartMember(options)).rejects.toThrow();
    expect(requests).toBe(3);
  });

  test.each<[string, Partial<RunningNode>, number]>([
    ['etcd does not serve', { isUp: false }, 122],
    [
      'the agent never verifies the settings',
      { handlers: { 'etcd.trial': () => ({ state: 'pending', why: '' }) } },
      122,
    ],
    ['the agent stops responding', { isAgentUp: false }, 22],
    ['etcd still has the old settings', { pendingRestart: { settings: [], trust: true, program: false } }, 0],
  ])('fails if %s afterward', async (_, change, seconds) => {
    node.afterRestart = () => node.set(change);
    await expect(restartMember(options)).rejects.toThrow('n1 was restarted but');
    expect(cluster.nowMs).toBe(seconds * 1_000);
  });
});

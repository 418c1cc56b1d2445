/** Tests how long a command waits for a healthy voter. */
import { expect, it } from 'vitest';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import { bootstrappedTestCluster } from '../../../testing/fake-agents.js';
import { waitForVoter } from './pick-voter.js';

/** Simulates three nodes. `healthyByPoll` lists the healthy nodes for each poll; the last entry repeats. */
async function waitWith(healthyByPoll: readonly (readonly string[])[], except = 'n2') {
  const { cluster, record } = await bootstrappedTestCluster();
  const members = record.members.map(({ name, memberId, peerURLs }) => ({
    ...{ id: memberId, name, peerURLs, clientURLs: ['https://x:2379'] },
    ...{ role: 'voter', started: true },
  }));
  let nowMs = 0;
  let polls = 0;
  const notes: string[] = [];
  const view = await waitForVoter({
    nodeAddresses: cluster.nodeAddresses,
    except,
    note: (text) => notes.push(text),
    clock: {
      now: () => new Date(nowMs),
      monotonicMs: () => nowMs,
      async sleep(ms) {
        nowMs += ms;
      },
    },
    async observe() {
      const healthy = healthyByPoll[Math.min(polls, healthyByPoll.length - 1)]!;
      polls += 1;
      const endpoints = cluster.nodeAddresses.map(({ name }) => ({
        name,
        health: healthy.includes(name) ? { kind: 'healthy', tookMs: 1 } : { kind: 'unhealthy', why: 'x' },
      }));
      return { endpoints, members } as unknown as ClusterView;
    },
  });
  const healthy = view.endpoints.filter(({ health }) => health.kind === 'healthy').map(({ name }) => name);
  return { healthy, looks: polls, nowMs, notes };
}

it('returns after one poll if a voter is healthy', async () => {
  expect(await waitWith([['n0', 'n1']])).toEqual({ healthy: ['n0', 'n1'], looks: 1, nowMs: 0, notes: [] });
});

it('waits for an election and reports the wait', async () => {
  const { healthy, looks, notes } = await waitWith([[], [], ['n1']]);
  expect([healthy, looks]).toEqual([['n1'], 3]);
  expect(notes[0]).toMatch(/no voter .* up to 10 s/);
});

it('keeps waiting if the only healthy voter is the member that is being changed', async () => {
  expect((await waitWith([['n2'], ['n2', 'n0']])).looks).toBe(2);
});

it('waits at most ten seconds if quorum is lost', async () => {
  const { healthy, nowMs } = await waitWith([[]]);
  expect([healthy, nowMs]).toEqual([[], 10_000]);
});

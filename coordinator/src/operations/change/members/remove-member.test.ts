/** Tests member removal: agent selection, the order of state updates, and the handling of failed safety checks. */
import { Fault, type GuardResultView } from '@etcd-agent/protocol';
import { describe, expect, it } from 'vitest';
import { silentContext } from '../../../base/context.js';
import { memberRemovalView } from '../../../cli/commands/change/member-remove.js';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import { readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { bootstrappedTestCluster, fakeConnections, fakeLink } from '../../../testing/fake-agents.js';
import { removeMemberChange } from './remove-change.js';
import { observeRemoval, removeMember } from './remove-member.js';

const passes: GuardResultView = {
  guard: 'quorum',
  ok: true,
  reason: '2 other voters of 3 healthy, 2 needed',
};
const fails: GuardResultView = {
  guard: 'quorum',
  ok: false,
  reason: '1 other voters of 3 healthy, 2 needed',
};

/** The member ID of n2 after it has repaired itself. */
const repairedId = '0123456789abcdef';

/** The state of n2 in one poll of the member list: original ID, new ID, absent, or no current list available. */
type ListState = 'itself' | 'repaired' | 'none' | 'unread';

/**
 * Sets up three nodes, with n2's host lost. `guards` holds the agents' responses to the dry run and to the actual
 * removal. `polls` holds the member list for each poll; the last entry repeats.
 */
async function setUp(
  guards: readonly [GuardResultView, GuardResultView | Error],
  {
    polls = ['itself'],
    unhealthy = ['n2'],
  }: { polls?: readonly ListState[]; unhealthy?: readonly string[] } = {},
) {
  const { cluster, record } = await bootstrappedTestCluster();
  const log: string[] = [];
  const links = cluster.nodeAddresses.slice(0, 2).map((nodeAddress) =>
    fakeLink(nodeAddress, {
      async 'spec.apply'({ spec }) {
        const onDisk = (await readClusterRecord(cluster.state))?.unwanted.join();
        log.push(`${nodeAddress.name} hears of ${spec.unwanted.join()} (on disk: ${onDisk})`);
        return { changed: true };
      },
      'member.remove'({ memberId, dryRun }) {
        log.push(`${nodeAddress.name} ${dryRun ? 'would remove' : 'removes'} ${memberId}`);
        const guard = guards[dryRun ? 0 : 1];
        if (guard instanceof Error) throw guard;
        return { guards: [guard], removed: !dryRun && guard.ok };
      },
    }),
  );
  const listAt = (at: ListState) =>
    record.members
      .filter(({ name }) => at !== 'none' || name !== 'n2')
      .map(({ name, memberId, peerURLs }) => ({
        id: at === 'repaired' && name === 'n2' ? repairedId : memberId,
        name,
        peerURLs,
        clientURLs: ['https://x:2379'],
        role: 'voter',
        started: true,
      }));
  let pollCount = 0;
  const poll = async () => {
    const at = polls[Math.min(pollCount, polls.length - 1)]!;
    pollCount += 1;
    const endpoints = cluster.nodeAddresses.map(({ name }) => ({
      name,
      health:
        at === 'unread' || unhealthy.includes(name)
          ? { kind: 'unhealthy', why: 'x' }
          : { kind: 'healthy', tookMs: 1 },
    }));
    return { endpoints, members: listAt(at) } as unknown as ClusterView;
  };
  const run = async () => {
    const removal = { cluster, node: 'n2', record, observe: poll };
    const connections = fakeConnections(links, [cluster.nodeAddresses[2]!]);
    return removeMember(removal, connections, await observeRemoval(removal, connections), {
      step: (_, act) => act(),
    });
  };
  const removedNodes = async () => (await readClusterRecord(cluster.state))?.unwanted;
  return { run, log, unwanted: removedNodes, id: record.members[2]!.memberId };
}

describe('member removal', () => {
  it('runs the safety checks, records the removal on disk and on the agents so the node cannot rejoin, then removes the member', async () => {
    const { run, log, id } = await setUp([passes, passes]);
    const outcome = await run();
    expect(outcome.kind).toBe('removed');
    // Both agents are notified concurrently, so their order is not deterministic.
    expect([log[0], ...log.slice(1, 3).sort(), ...log.slice(3)]).toEqual([
      `n0 would remove ${id}`,
      'n0 hears of n2 (on disk: n2)',
      'n1 hears of n2 (on disk: n2)',
      `n0 removes ${id}`,
    ]);
    expect(
      'published' in outcome && outcome.published.missed.map(({ nodeAddress }) => nodeAddress.name),
    ).toEqual(['n2']);
  });

  it('uses the agent of a healthy voter', async () => {
    const { run, log, id } = await setUp([passes, passes], { unhealthy: ['n0', 'n2'] });
    await run();
    expect(log.at(-1)).toBe(`n1 removes ${id}`);
  });
});

describe('a refused removal changes nothing', () => {
  it('if a safety check fails: the plan has no steps', async () => {
    const facts = { node: 'n2', memberId: repairedId, voter: 'n0', guards: [fails] };
    const outline = removeMemberChange(silentContext(''), 'n2').outline(facts, {
      removal: await bootstrappedTestCluster(),
    } as never);
    expect(outline).toMatchObject({ steps: [], refusal: fails.reason });
  });

  it.each([
    ['no healthy voter has a reachable agent', ['n0', 'n1'], 5],
    ['quorum is lost, regardless of unreachable agents', ['n0', 'n1', 'n2'], 4],
  ])('if %s', async (_name, unhealthy, exitCode) => {
    const { run, log, unwanted } = await setUp([passes, passes], { unhealthy });
    await expect(run()).rejects.toMatchObject({ exitCode });
    expect([log, await unwanted()]).toEqual([[], []]);
  });
});

it('if a safety check fails only at the final step, the member remains but its node stays barred from rejoining', async () => {
  const { run, unwanted } = await setUp([passes, fails]);
  expect(await run()).toMatchObject({ kind: 'stillThere', facts: { guards: [fails] } });
  expect(await unwanted()).toEqual(['n2']);
});

describe('if the removal request fails', () => {
  const broken = new Error('the link broke');

  it('the outcome is unknown while the member is listed, because the agent may still remove it', async () => {
    const { run, unwanted } = await setUp([passes, broken]);
    const outcome = await run();
    expect([outcome.kind, outcome.facts.guards.at(-1)]).toEqual([
      'unknown',
      { guard: 'agent', ok: false, reason: expect.stringMatching(/n0/) },
    ]);
    expect(await unwanted()).toEqual(['n2']);
    const { table, notes, exit } = memberRemovalView(outcome);
    expect([table?.split('\n')[0], exit]).toEqual([
      expect.stringMatching(/^cannot determine whether member .* of n2 was removed$/),
      'failed',
    ]);
    expect(String(notes?.at(-1))).toMatch(/^next: coordinator member list; .*coordinator member remove n2/);
  });

  it('the outcome is "removed" if the member is no longer listed', async () => {
    const { run, id } = await setUp([passes, broken], { polls: ['itself', 'itself', 'itself', 'none'] });
    expect(await run()).toMatchObject({ kind: 'removed', facts: { memberId: id } });
  });

  it('the outcome is unknown if the member list cannot be read', async () => {
    const { run } = await setUp([passes, broken], { polls: ['itself', 'itself', 'itself', 'unread'] });
    expect((await run()).kind).toBe('unknown');
  });

  it('the member is reported as still present if the agent refused the request', async () => {
    const { run } = await setUp([passes, new Fault('refused', 'the members cannot be read')]);
    expect((await run()).kind).toBe('stillThere');
  });
});

it('a removal that etcd did not confirm is verified against the member list', async () => {
  const etcd: GuardResultView = { guard: 'etcd', ok: false, reason: 'deadline' };
  const { run } = await setUp([passes, etcd], { polls: ['itself', 'itself', 'itself', 'none'] });
  expect((await run()).kind).toBe('removed');
});

describe("if the node's agent rejoins it under a new member ID during a removal", () => {
  it('a member that joined during the confirmation prompt is reported and not removed', async () => {
    const { run, log, unwanted } = await setUp([passes, passes], { polls: ['none', 'repaired'] });
    const outcome = await run();
    expect(outcome).toMatchObject({ kind: 'changed', facts: { memberId: null }, nowId: repairedId });
    expect([log, await unwanted()]).toEqual([[], []]);
    const { table, notes, exit } = memberRemovalView(outcome);
    expect([table, exit]).toEqual([expect.stringContaining(repairedId), 'refused']);
    expect(notes?.join()).toContain('coordinator member remove n2');
  });

  it('a member whose ID differs from the confirmed ID is not removed', async () => {
    const { run, unwanted } = await setUp([passes, passes], { polls: ['itself', 'repaired'] });
    expect(await run()).toMatchObject({ kind: 'changed', nowId: repairedId });
    expect(await unwanted()).toEqual([]);
  });

  it('a member that joined before its agent learned of the removal is removed if the safety checks pass', async () => {
    const { run, log } = await setUp([passes, passes], { polls: ['none', 'none', 'repaired'] });
    expect(await run()).toMatchObject({ kind: 'removed', facts: { memberId: repairedId, guards: [passes] } });
    expect(log.at(-1)).toBe(`n0 removes ${repairedId}`);
    const refused = await setUp([passes, fails], { polls: ['none', 'none', 'repaired'] });
    expect(await refused.run()).toMatchObject({ kind: 'stillThere', facts: { memberId: repairedId } });
  });

  it('the outcome is unknown if the member list cannot be read after the node is barred from rejoining', async () => {
    const { run, unwanted } = await setUp([passes, passes], { polls: ['none', 'none', 'unread'] });
    expect([(await run()).kind, await unwanted()]).toEqual(['unknown', ['n2']]);
  });
});

it('removing a node that is no longer an etcd member only bars it from rejoining', async () => {
  const { run, log, unwanted } = await setUp([passes, passes], { polls: ['none'] });
  expect(await run()).toMatchObject({ kind: 'removed', facts: { memberId: null } });
  expect(log.sort()).toEqual(['n0 hears of n2 (on disk: n2)', 'n1 hears of n2 (on disk: n2)']);
  expect(await unwanted()).toEqual(['n2']);
});

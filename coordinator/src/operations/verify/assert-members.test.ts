/**
 * The cluster must match its record: by member ID on first start, and by name and peer URL once members may have been
 * repaired.
 */
import type { Member } from '@etcd-agent/etcd';
import { describe, expect, it } from 'vitest';
import type { ClusterView } from '../../cluster/members/probe-members.js';
import { clusterRecordOf, nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { assertMembers } from './assert-members.js';

const three = nodeAddresses(3);
const record = clusterRecordOf(three, true);
const first = clusterRecordOf(three, false);

function view(change: (members: Member[]) => Member[], clusterId = record.clusterId): ClusterView {
  const members = record.members.map(
    ({ memberId, name, peerURLs }) =>
      ({
        id: memberId,
        name,
        peerURLs,
        clientURLs: ['https://x:2379'],
        role: 'voter',
        started: true,
      }) as unknown as Member,
  );
  const endpoints = three.map(({ name, clientURL }) => ({
    name,
    endpoint: clientURL,
    health: { kind: 'healthy', tookMs: 1 },
    status: { clusterId },
  }));
  return { endpoints, members: change(members) } as unknown as ClusterView;
}
const repaired = (members: Member[]) =>
  members.map((member) =>
    member.name === 'n1' ? { ...member, id: 'ab'.repeat(8) as unknown as Member['id'] } : member,
  );

describe('member list verification', () => {
  it('accepts the recorded members, during and after the bootstrap', () => {
    for (const expected of [first, record])
      expect(() =>
        assertMembers(
          view((all) => all),
          expected,
        ),
      ).not.toThrow();
  });

  it('accepts a changed member ID after the bootstrap, but not on first start', () => {
    expect(() => assertMembers(view(repaired), record)).not.toThrow();
    expect(() => assertMembers(view(repaired), first)).toThrow(
      expect.objectContaining({
        parts: expect.objectContaining({
          exit: 'failed',
          where: expect.arrayContaining([expect.stringContaining(first.clusterId)]),
        }),
      }),
    );
  });

  it.each<[string, (members: Member[]) => Member[], RegExp]>([
    ['one is missing', (all) => all.slice(1), /found members: n1 /],
    ['one is a learner', (all) => [{ ...all[0]!, role: 'learner' }, ...all.slice(1)], /n0 \S+ \(learner\)/],
    [
      'one has not started',
      (all) => [{ ...all[0]!, name: '', started: false }, ...all.slice(1)],
      /unnamed https:\/\/10\.0\.0\.10:2380 \(unstarted\)/,
    ],
    [
      'one has other peer URLs',
      (all) => [{ ...all[0]!, peerURLs: ['https://10.9.9.9:2380'] }, ...all.slice(1)],
      /10\.9\.9\.9/,
    ],
  ])('fails and lists the members if %s', (_name, change, line) => {
    expect(() => assertMembers(view(change), record)).toThrow(
      expect.objectContaining({
        parts: expect.objectContaining({ where: expect.arrayContaining([expect.stringMatching(line)]) }),
      }),
    );
  });

  it('fails for another cluster ID, even if the member names match', () => {
    expect(() =>
      assertMembers(
        view((all) => all, 'cd'.repeat(8) as never),
        record,
      ),
    ).toThrow();
  });

  it('accepts a list with or without a node that an operator removed', () => {
    const without = { ...record, unwanted: ['n2'] };
    expect(() =>
      assertMembers(
        view((all) => all.slice(0, 2)),
        without,
      ),
    ).not.toThrow();
    expect(() =>
      assertMembers(
        view((all) => all),
        without,
      ),
    ).not.toThrow();
    expect(() =>
      assertMembers(
        view((all) => all.slice(1)),
        without,
      ),
    ).toThrow();
  });
});

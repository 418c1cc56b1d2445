import { defragMsMax, EtcdError, memberId } from '@etcd-agent/etcd';
import type { MemberLatency } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import type { ClusterState, MemberState } from '../../../../cluster/members/plan/member-states.js';
import { parseQuotaMetric } from '../../../../cluster/members/running-quota.js';
import {
  corruptDisarmBlockers,
  noSpaceDisarmBlockers,
  noSpaceRemedy,
} from '../../../rolling/plan/disarm-rules.js';
import { disruptionBlockers, nextMember, withoutNodes } from '../../../rolling/plan/next-member.js';
import { defragVersionBlockers, freeSpaceBlocker } from './defrag-rules.js';

const mebibyte = 1024 * 1024;
const idOf = (node: string) => memberId(node.slice(-1));

function member(node: string, change: Partial<MemberState> = {}): MemberState {
  return {
    node,
    endpoint: '',
    responds: true,
    healthy: true,
    why: '',
    memberId: idOf(node),
    version: '3.5.30',
    isLeader: node === 'etcd0',
    fileBytes: 100 * mebibyte,
    usedBytes: 40 * mebibyte,
    quotaBytes: 2048 * mebibyte,
    appliedIndex: '100000',
    ...change,
  };
}

function clusterOf(members: readonly MemberState[], change: Partial<ClusterState> = {}): ClusterState {
  const listed = members.map(({ node }) => ({
    id: idOf(node),
    name: node,
    peerURLs: [],
    clientURLs: [],
    role: 'voter' as const,
    started: true,
  }));
  return { members, listed, alarms: [], ...change };
}

const three = [member('etcd0'), member('etcd1'), member('etcd2')];
const healthyCluster = clusterOf(three);

it('maintenance is allowed with three healthy members, even with a NOSPACE alarm', () => {
  expect(disruptionBlockers(healthyCluster)).toEqual([]);
  expect(
    disruptionBlockers(clusterOf(three, { alarms: [{ memberId: idOf('etcd1'), type: 'NOSPACE' }] })),
  ).toEqual([]);
});

it.each<[string, ClusterState, RegExp]>([
  [
    'a member is down',
    clusterOf([three[0]!, three[1]!, member('etcd2', { healthy: false, why: 'refused' })]),
    /etcd2 is not healthy: refused/,
  ],
  [
    'a member is joining',
    clusterOf(three, {
      listed: [...healthyCluster.listed.slice(0, 2), { ...healthyCluster.listed[2]!, role: 'learner' }],
    }),
    /etcd2 is still joining/,
  ],
  [
    'a member has not started',
    clusterOf(three, {
      listed: [...healthyCluster.listed, { ...healthyCluster.listed[0]!, id: memberId('9'), started: false }],
    }),
    /has not started/,
  ],
  [
    'a member is not in the topology',
    clusterOf(three, {
      listed: [...healthyCluster.listed, { ...healthyCluster.listed[0]!, id: memberId('9') }],
    }),
    /not in the topology/,
  ],
  [
    'a CORRUPT alarm is active',
    clusterOf(three, { alarms: [{ memberId: memberId('0'), type: 'CORRUPT' }] }),
    /CORRUPT/,
  ],
  ['there is no leader', clusterOf(three.map((each) => ({ ...each, isLeader: false }))), /no leader/],
  [
    'a member lags',
    clusterOf([three[0]!, three[1]!, member('etcd2', { appliedIndex: '90000' })]),
    /10000 raft entries behind/,
  ],
])('maintenance is blocked while %s', (_name, state, why) => {
  expect(disruptionBlockers(state)).toEqual([expect.stringMatching(why)]);
});

it('healthy members can be defragmented while skipped members are down or joining', () => {
  const down = member('etcd2', { healthy: false, why: 'refused' });
  const state = clusterOf([three[0]!, three[1]!, down]);
  expect(disruptionBlockers(withoutNodes(state, ['etcd2']))).toEqual([]);
  const joining = { ...state.listed[2]!, role: 'learner' as const, started: false };
  const rejoining = { ...state, listed: [...state.listed.slice(0, 2), joining] };
  expect(disruptionBlockers(withoutNodes(rejoining, ['etcd2']))).toEqual([]);
  expect(disruptionBlockers(withoutNodes(rejoining, ['etcd1']))).not.toEqual([]);
});

it('the leader transfers leadership to a slow member only if no other is left', () => {
  const slow = (node: string, latencyMs: number) => ({
    node,
    latency: { slow: { latencyMs } } as MemberLatency,
  });
  const transferee = (...latencies: ReturnType<typeof slow>[]) =>
    nextMember(healthyCluster, ['etcd0'], ['etcd1'], latencies)?.transferee?.node;
  expect(transferee(slow('etcd1', 300))).toBe('etcd2');
  expect(transferee(slow('etcd1', 300), slow('etcd2', 900))).toBe('etcd1');
});

it('followers go first, and the leader transfers leadership to a member that is done', () => {
  const all = ['etcd0', 'etcd1', 'etcd2'];
  expect(nextMember(healthyCluster, all, [])).toMatchObject({
    member: { node: 'etcd1' },
    transferee: undefined,
  });
  expect(nextMember(healthyCluster, ['etcd0', 'etcd2'], ['etcd1'])).toMatchObject({
    member: { node: 'etcd2' },
  });
  expect(nextMember(healthyCluster, ['etcd0'], ['etcd2'])).toMatchObject({
    member: { node: 'etcd0' },
    transferee: { node: 'etcd2' },
  });
  expect(nextMember(clusterOf([three[0]!]), ['etcd0'], [])).toMatchObject({ transferee: undefined });
  expect(nextMember(healthyCluster, [], all)).toBeUndefined();
});

it.each([
  ['3.5.5', false, 1],
  ['3.5.0', false, 1],
  ['3.5.5', true, 0],
  ['3.5.6', false, 0],
  ['3.4.23', false, 0],
  ['3.3.25', false, 0],
  ['what', false, 1],
])(
  'the version check for defragmenting etcd %s (force: %s) finds %d reasons to refuse',
  (version, force, count) => {
    expect(defragVersionBlockers([member('etcd1', { version })], force)).toHaveLength(count);
  },
);

it('defragmentation needs disk space for the data in use, or for the whole file if that is unknown', () => {
  expect(freeSpaceBlocker(three[0]!, 110 * mebibyte)).toBeUndefined();
  expect(freeSpaceBlocker(three[0]!, 100 * mebibyte)).toContain('104 MiB');
  expect(freeSpaceBlocker(member('etcd0', { usedBytes: undefined }), 110 * mebibyte)).toContain('164 MiB');
  expect(defragMsMax({ fileBytes: 1024 ** 3 })).toBe(120_000);
});

it.each<[string, Partial<MemberState>, number]>([
  ['is below its quota', {}, 0],
  ['is nearly full', { fileBytes: 1950 * mebibyte }, 1],
  ['does not report its quota', { quotaBytes: undefined }, 1],
  ['does not respond', { responds: false }, 1],
])(
  'disarming NOSPACE requires a member to be known to have space: a member that %s (case %#)',
  (_name, change, count) => {
    expect(noSpaceDisarmBlockers([three[0]!, member('etcd1', change)])).toHaveLength(count);
  },
);

it('NOSPACE can be disarmed with a member down, but not while a member that responds is full', () => {
  const down = member('etcd2', { responds: false });
  expect(noSpaceDisarmBlockers([three[0]!, three[1]!, down])).toEqual([]);
  expect(
    noSpaceDisarmBlockers([three[0]!, member('etcd1', { fileBytes: 2000 * mebibyte }), down]),
  ).toHaveLength(1);
});

it.each<[string, number[], number, string[], RegExp]>([
  ['every member is full', [2000, 2000, 1900], 2048, [], /^coordinator compact, then/],
  ['a member has returned with a full file', [100, 100, 2000], 2048, [], /^coordinator defrag etcd2$/],
  ['defragmentation did not help', [2000, 2000, 2000], 2048, ['etcd0'], /^coordinator quota set 4GiB /],
  ['a member has missed a larger quota', [100, 100, 2000], 4096, [], /^coordinator quota set 4294967296$/],
])(
  'the advice for a NOSPACE alarm names the right command if %s',
  (_name, files, quota, defragmented, next) => {
    const members = files.map((size, at) => member(`etcd${at}`, { fileBytes: size * mebibyte }));
    expect(noSpaceRemedy(members, quota * mebibyte, defragmented)?.next).toMatch(next);
  },
);

it('the NOSPACE check uses the configured or default quota if etcd is too old to report it', () => {
  const old = (fileBytes: number) => [
    member('etcd0', { version: '3.3.8', quotaBytes: undefined, fileBytes }),
  ];
  expect(noSpaceDisarmBlockers(old(100 * mebibyte))).toEqual([]);
  expect(noSpaceDisarmBlockers(old(2040 * mebibyte))).toHaveLength(1);
  expect(noSpaceDisarmBlockers(old(100 * mebibyte), 100 * mebibyte)).toHaveLength(1);
});

it('CORRUPT cannot be disarmed while hashes differ or one is unavailable', () => {
  const hash = (node: string, value: number | undefined, compactRevision = '5') =>
    value === undefined
      ? { node, error: new EtcdError('deadline', node, 'silent') }
      : { node, hash: value, compactRevision };
  const members = ['a', 'b', 'c'].map((node) => ({ node, version: node === 'c' ? '3.6.17' : '3.5.30' }));
  expect(corruptDisarmBlockers([hash('a', 1), hash('b', 1)], members)).toEqual([]);
  expect(corruptDisarmBlockers([hash('a', 1), hash('b', 2)], members)).toEqual([
    expect.stringContaining('differ'),
  ]);
  expect(corruptDisarmBlockers([hash('a', 1), hash('b', 1, '6')], members)).toEqual([
    expect.stringContaining('differ'),
  ]);
  expect(corruptDisarmBlockers([hash('a', 1), hash('b', undefined)], members)).toEqual([
    expect.stringContaining('cannot get the keyspace hash from b'),
  ]);
  // Mixed versions, as during an upgrade.
  const newer = (value: number) => hash('c', value);
  expect(corruptDisarmBlockers([hash('a', 1), hash('b', 1), newer(1)], members)).toEqual([]);
  expect(corruptDisarmBlockers([hash('a', 1), hash('b', 1), newer(3)], members)).toEqual([
    expect.stringContaining('run etcd 3.5.30 and 3.6.17'),
  ]);
  expect(corruptDisarmBlockers([hash('a', 1), hash('b', 2), newer(3)], members)).toEqual([
    expect.stringContaining('hashes differ'),
  ]);
});

it("the quota metric is parsed in Go's exponent notation", () => {
  expect(parseQuotaMetric('a 1\netcd_server_quota_backend_bytes 2.147483648e+09\nb 2')).toBe(2_147_483_648);
  expect(parseQuotaMetric('# HELP etcd_server_quota_backend_bytes x')).toBeUndefined();
});

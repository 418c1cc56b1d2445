import { memberId, parseEtcdVersion } from '@etcd-agent/etcd';
import { describe, expect, it } from 'vitest';
import { Failure } from '../../../../base/failure.js';
import { describeUpgradeStep, planUpgrade } from './plan-upgrade.js';
import type { MemberUpgradeFacts, UpgradeFacts } from './upgrade-facts.js';

const GiB = 1024 ** 3;
const listed = [0, 1, 2].map((at) => ({
  id: memberId(`a${at}`),
  name: `n${at}`,
  peerURLs: [`https://n${at}:2380`],
  clientURLs: [],
  role: 'voter' as const,
  started: true,
}));

/** `from` is one version for all three members, or one for each; a trailing `!` marks a member that is down. */
function cluster(from: string, to: string, change: Partial<MemberUpgradeFacts> = {}): UpgradeFacts {
  const members = listed.map(({ name }, at): MemberUpgradeFacts => {
    const text = from.split(' ')[at] ?? from;
    return {
      node: name,
      running: parseEtcdVersion(text.replace('!', ''))!,
      isDown: text.endsWith('!'),
      fileBytes: GiB,
      freeBytes: 10 * GiB,
      storedMembers: { kind: 'read', rows: listed },
      v2Keys: 0,
      v2Requests: 0,
      ...(at === 0 ? change : {}),
    };
  });
  const hasQuorum = members.filter(({ isDown }) => isDown).length < 2;
  const states = members.map(({ node, isDown }, at) => ({
    node,
    endpoint: '',
    responds: !isDown,
    healthy: hasQuorum && !isDown,
    why: '',
    memberId: listed[at]!.id,
    isLeader: hasQuorum && at === 0,
  }));
  return {
    target: { version: parseEtcdVersion(to)!, sha256: undefined },
    state: { members: states, listed, alarms: [] },
    members,
    archivesLog: false,
    quotaBytes: 2 * GiB,
    authEnabled: false,
    downgradeTarget: undefined,
    recorded: to,
    snapshotExists: false,
  };
}

const kinds = (facts: UpgradeFacts) =>
  planUpgrade(facts, undefined)
    .steps.map(({ kind }) => kind)
    .join(' ');

function refusal(facts: UpgradeFacts): string {
  try {
    return `accepted: ${kinds(facts)}`;
  } catch (error) {
    if (!(error instanceof Failure) || error.parts.exit !== 'refused') throw error;
    return JSON.stringify(error.parts);
  }
}

it.each([
  ['3.3.25', '3.4.23', 'snapshot restart record'],
  ['3.4.23', '3.5.36', 'snapshot restart record'],
  ['3.5.32', '3.6.4', 'snapshot restart record'],
  ['3.6.11', '3.7.4', 'snapshot restart record'],
  ['3.6.0', '3.6.2', 'snapshot restart record'],
  ['3.5.36', '3.5.30', 'snapshot restart record'],
  ['3.7.4', '3.6.11', 'enableDowngrade snapshot restart record'],
  ['3.6.17', '3.5.32', 'enableDowngrade snapshot restart record'],
  ['3.4.23 3.3.25 3.3.25', '3.3.25', 'snapshot restart record'],
  ['3.6.17 3.5.16 3.5.16', '3.5.16', 'enableDowngrade snapshot restart record'],
  ['3.5.36 3.4.23! 3.4.23', '3.5.36', 'snapshot start restart record'],
  ['3.4.23 3.5.36! 3.4.23', '3.4.23', 'snapshot start record'],
  ['3.6.17', '3.6.17', ''],
])('changing etcd from %s to %s has the steps: %s', (from, to, steps) => {
  expect(kinds(cluster(from, to))).toBe(steps);
});

it('an upgrade that would stop the log archive is refused, unless it has started', () => {
  const archiving = (from: string, to: string) => refusal({ ...cluster(from, to), archivesLog: true });
  expect(archiving('3.7.5', '3.8.0')).toContain('the log archive would stop');
  expect(archiving('3.8.0 3.7.5 3.7.5', '3.8.0')).toMatch(/^accepted/);
  expect(archiving('3.6.17', '3.7.5')).toMatch(/^accepted/);
  expect(refusal(cluster('3.7.5', '3.8.0'))).toMatch(/^accepted/);
});

const stored = (rows: object[]) => ({ storedMembers: { kind: 'read', rows } }) as Partial<MemberUpgradeFacts>;

it.each<[string, string, string, Partial<MemberUpgradeFacts>?]>([
  ['3.4.23', '3.6.17', 'to 3.5 first'],
  ['3.5.36 3.4.23 3.5.36', '3.6.17', 'to 3.5 first'],
  ['3.5.36', '3.4.23', 'cannot downgrade from etcd 3.5.36 to 3.4'],
  ['3.7.4', '3.5.36', 'cannot downgrade from etcd 3.7.4 to 3.5'],
  ['3.5.30', '3.6.17', 'upgrade to 3.5.32'],
  ['3.6.10', '3.7.4', 'upgrade to 3.6.11'],
  ['3.4.23', '3.5.2', 'install 3.5.3'],
  ['3.5.16', '3.5.2', 'install 3.5.3'],
  ['3.6.17', '3.5.1', 'install 3.5.3'],
  ['3.6.17', '3.5.30', 'use 3.5.32'],
  ['3.7.4', '3.6.0', 'use 3.6.11'],
  ['3.5.36', '3.6.0', 'use 3.6.4'],
  ['3.6.17', '3.6.3', 'use 3.6.4'],
  ['3.6.17', '3.7.3', 'use 3.7.4'],
  ['3.7.4', '4.0.0', 'major version'],
  ['3.4.23 3.4.23! 3.4.23', '3.5.36', 'requires a healthy cluster'],
  ['3.5.36 3.5.36! 3.4.23!', '3.4.23', 'requires a healthy cluster'],
  ['3.5.36', '3.5.37', '1.00 GiB free, 2.00 GiB required', { freeBytes: GiB }],
  ['3.3.25', '3.4.23', 'found 3 keys', { v2Keys: 3 }],
  ['3.3.25', '3.4.23', 'cannot count the keys', { v2Keys: null }],
  ['3.5.36', '3.6.17', 'found 1 key in the etcd v2 API', { v2Keys: 1 }],
  ['3.5.36', '3.6.17', 'cannot read the member list', { storedMembers: { kind: 'unknown', why: 'EIO' } }],
  ['3.5.36', '3.6.17', 'database is wrong', stored(listed.map((row) => ({ ...row, role: 'learner' })))],
  ['3.5.36', '3.6.17', 'database is wrong', stored(listed.map((row) => ({ ...row, peerURLs: ['old'] })))],
  ['3.5.36', '3.6.17', 'database is wrong', stored([...listed, { ...listed[0], id: 'ff' }])],
])(
  'changing etcd from %s to %s is refused with a message that contains "%s"',
  (from, to, why, change = {}) => {
    expect(refusal(cluster(from, to, change))).toContain(why);
  },
);

it('refuses a canary that is not a member', () => {
  expect(() => planUpgrade(cluster('3.5.16', '3.5.36'), { node: 'n9', soakMs: 0 })).toThrow(
    expect.objectContaining({
      parts: expect.objectContaining({ exit: 'usage', what: expect.stringContaining('--canary n9') }),
    }),
  );
});

it.each([
  ['3.4.23', '3.5.36', true],
  ['3.5.16', '3.5.36', false],
  ['3.5.36', '3.6.17', false],
])('upgrading etcd from %s to %s is marked irreversible: %s', (from, to, marked) => {
  const facts = cluster(from, to);
  const steps = planUpgrade(facts, undefined).steps.map((step) => describeUpgradeStep(step, facts.target));
  expect(steps.join().includes('IRREVERSIBLE')).toBe(marked);
});

it.each([3, null])(
  'an upgrade to etcd 3.6 first shortens raft logs that may contain v2 requests (count: %s)',
  (v2Requests) => {
    expect(kinds(cluster('3.5.36', '3.6.17', { v2Requests }))).toContain('shortenLogs');
    expect(kinds(cluster('3.6.17', '3.7.4', { v2Requests }))).not.toContain('shortenLogs');
  },
);

describe('upgrading etcd from 3.4 to 3.5', () => {
  it('with authentication enabled, refuses 3.5.5, whose data can become inconsistent', () => {
    expect(refusal({ ...cluster('3.5.4', '3.5.5'), authEnabled: true })).toContain('becomes inconsistent');
    expect(kinds(cluster('3.5.4', '3.5.5'))).toContain('restart');
  });

  it.each([true, undefined])(
    'cannot begin if authentication is enabled or unknown (%s), but can continue once a member is upgraded',
    (authEnabled) => {
      expect(refusal({ ...cluster('3.4.23', '3.5.36'), authEnabled })).toContain('auth disable');
      expect(kinds({ ...cluster('3.5.36 3.4.23 3.4.23', '3.5.36'), authEnabled })).toContain('restart');
    },
  );

  it('without a quorum, starts the members that are down on the new version', () => {
    const facts = cluster('3.5.36 3.4.23! 3.4.23!', '3.5.36');
    expect(planUpgrade(facts, undefined).steps[0]).toEqual({
      kind: 'start',
      nodes: ['n1', 'n2'],
      irreversible: true,
    });
  });
});

describe('an interrupted upgrade or downgrade', () => {
  it('continues with the remaining members and keeps its snapshot', () => {
    const facts = { ...cluster('3.6.17 3.5.36 3.5.36', '3.6.17', { freeBytes: 0 }), snapshotExists: true };
    expect(planUpgrade(facts, undefined).steps[0]).toMatchObject({ kind: 'restart', nodes: ['n1', 'n2'] });
  });

  it('cancels a leftover downgrade or records the new version, even if no member still needs a restart', () => {
    expect(kinds({ ...cluster('3.7.4', '3.7.4'), downgradeTarget: '3.6' })).toBe('cancelDowngrade');
    expect(kinds({ ...cluster('3.7.4', '3.7.4'), recorded: '3.6.17' })).toBe('record');
    expect(kinds({ ...cluster('3.7.4', '3.7.4'), hasUndeliveredSpec: true })).toBe('record');
  });
});

it('an existing snapshot file does not replace the snapshot of a new upgrade', () => {
  expect(kinds({ ...cluster('3.5.32', '3.6.4'), snapshotExists: true })).toBe('snapshot restart record');
});

it.each([
  ['a database exceeds the quota', '3.5.32', { fileBytes: 3 * GiB }, 'cannot be restarted'],
  [
    'the cluster only appears to have lost quorum',
    '3.6.4 3.5.32! 3.5.32!',
    { commits: true },
    'still has a quorum',
  ],
])('an upgrade is refused if %s', (_, from, change, message) => {
  const facts = cluster(from, '3.6.4');
  const members = facts.state.members.map((member) => ({ ...member, ...change }));
  expect(refusal({ ...facts, state: { ...facts.state, members } })).toContain(message);
});

it('a failed member is not started with the new version during an alarm, or with v2 requests in its log', () => {
  const facts = cluster('3.6.4 3.6.4 3.5.32!', '3.6.4');
  const alarms = [{ type: 'CORRUPT', memberId: listed[0]!.id }];
  expect(refusal({ ...facts, state: { ...facts.state, alarms } })).toContain('requires a healthy cluster');
  expect(refusal(cluster('3.5.32! 3.6.4 3.6.4', '3.6.4', { v2Requests: 1 }))).toContain(
    'requires a healthy cluster',
  );
});

it('a release that is too old to upgrade from is refused even if another member is already upgraded', () => {
  expect(refusal(cluster('3.6.4 3.5.16 3.5.16', '3.6.4'))).toContain('is too old');
});

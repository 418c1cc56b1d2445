/** Members that wait before their start, or that are kept from starting. */
import { describe, expect, test } from 'vitest';
import { type StagedNode, waitOf } from '../../testing/status-facts.js';
import {
  diagnosisOf,
  everyNode,
  failed,
  listOf,
  lost,
  paused,
  type Staged,
  stepsOf,
  survivor,
  watch,
} from './testing/staged.js';

const override = 'echo >/run/etcd-agent/cleared && systemctl start --no-block etcd';
test.each(['timeout', 'noRoute'] as const)(
  'a firewall is named if the agent ports fail with %s and the client ports refuse connections',
  (failure) => {
    const health = { kind: 'unhealthy', why: 'connect ECONNREFUSED 10.0.0.10:2379' };
    const blocked: StagedNode = { etcd: 'silent', failure, endpoint: { health } };
    expect(listOf(everyNode(blocked))).toEqual(['agentPortBlocked n0 n1 n2']);
    expect(stepsOf(everyNode(blocked))).toMatch(/^on n0, n1, n2, open port 2400/);
    expect(listOf({ ...everyNode(blocked), n2: lost })).toEqual(['hostDown n2', 'agentPortBlocked n0 n1']);
  },
);

test.each([{}, paused, watch])('a wait shows its reason, and how to skip it at what risk (%#)', (healing) => {
  const waits = [waitOf('startEtcd/askingOthers', { override: 'OVERRIDE' })];
  const waiting: StagedNode = { etcd: 'silent', waits, healing, misses: ['n2'] };
  const { problems } = diagnosisOf({ n0: waiting, n1: waiting, n2: lost });
  expect(problems.find(({ id }) => id === 'etcdStopped')).toMatchObject({
    detail: 'reason for startEtcd',
    action: { kind: 'none' },
    alternatives: [
      {
        condition: expect.stringContaining('lose acknowledged writes'),
        hosts: ['n0', 'n1'],
        command: 'OVERRIDE',
      },
    ],
  });
});

test.each([{}, paused, watch])(
  "the unit's slow checks need no action, even without healing (%#)",
  (healing) => {
    const waits = [waitOf('startEtcd', { check: 'unit' })];
    const { problems } = diagnosisOf({ n0: { etcd: 'silent', waits, healing } });
    expect(problems.find(({ id }) => id === 'etcdStopped')).toMatchObject({
      detail: 'reason for startEtcd',
      action: { kind: 'none', text: expect.stringContaining('systemd starts etcd after these checks') },
    });
  },
);

test('a slow WAL check shows how to skip it at what risk', () => {
  const waits = [waitOf('startEtcd', { check: 'wal', override: 'OVERRIDE' })];
  const { problems } = diagnosisOf({ n0: { etcd: 'silent', waits } });
  expect(problems.find(({ id }) => id === 'etcdStopped')).toMatchObject({
    action: { text: expect.stringContaining('read the WAL') },
    alternatives: [{ condition: expect.stringContaining('lose acknowledged writes'), command: 'OVERRIDE' }],
  });
});

test('the override remains an alternative while the quorum needs the rolled-back member, and no longer', () => {
  const n1: StagedNode = { etcd: 'silent', waits: [waitOf('rejoinRolledBack/diskBehind', { override })] };
  const alternativesWith = (n2: StagedNode) =>
    diagnosisOf({ n0: survivor, n1, n2 }).problems.find(({ id }) => id === 'diskRolledBack')?.alternatives;
  expect(alternativesWith(lost)).toMatchObject([{ hosts: ['n1'] }]);
  expect(alternativesWith(survivor)).toEqual([]);
});

describe('if a majority was rolled back, recover comes first, and the alternative starts', () => {
  const view = (ids: string) => ({
    remembered: [...ids].map((memberId) => ({ memberId, term: '2', index: '1' })),
  });
  const reverted = (term: string, index: string, ids = 'abc'): StagedNode => ({
    etcd: 'silent',
    waits: [waitOf('rejoinRolledBack/diskBehind', { term, index, override })],
    view: view(ids),
  });
  const newest = { ...survivor, view: view('xcba') };

  test.each<[string, Staged, string[][]]>([
    ['only the longer log', { n0: reverted('2', '9'), n1: reverted('2', '10'), n2: newest }, [['n1']]],
    [
      'one if a copy has not recorded every member',
      { n0: reverted('2', '9', 'ab'), n1: reverted('2', '10'), n2: newest },
      [['n1']],
    ],
    ['only the later term', { n0: reverted('3', '9'), n1: reverted('2', '10'), n2: newest }, [['n0']]],
    [
      'the two newest of three',
      { n0: reverted('2', '7'), n1: reverted('2', '5'), n2: reverted('2', '6') },
      [['n0', 'n2']],
    ],
    [
      'none if the memberships differ',
      { n0: reverted('2', '9', 'xbc'), n1: reverted('2', '10'), n2: newest },
      [],
    ],
  ])('%s', (_, staged, hosts) => {
    const [problem] = diagnosisOf(staged).problems;
    expect(problem).toMatchObject({ id: 'diskRolledBack', action: { command: 'coordinator recover' } });
    expect(problem!.alternatives.map((each) => each.hosts)).toEqual(hosts);
  });
});

test.each(['startEtcd', 'rejoinDataGone'])(
  'while %s waits after a manual stop, the member can be started, or replaced if there is a quorum',
  (rule) => {
    const n1 = failed(`${rule}/stoppedByHand`);
    const [withQuorum, without] = [{ n1 }, { n0: survivor, n1, n2: lost }].map((staged) =>
      diagnosisOf(staged)
        .problems.flatMap(({ action, alternatives }) => [action, ...alternatives])
        .map(({ command }) => command),
    );
    for (const commands of [withQuorum, without])
      expect(commands).toContain('systemctl start --no-block etcd');
    expect(withQuorum).toContain('coordinator member replace n1');
    expect(without).not.toContain('coordinator member replace n1');
  },
);

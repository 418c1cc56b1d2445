/** The states in which the usual verdict would be false, or the usual step would refuse or lose data. */
import { actionTexts } from '@etcd-agent/protocol';
import { describe, expect, test } from 'vitest';
import { type StagedNode, statusFactsOf, waitOf } from '../../testing/status-facts.js';
import { diagnose } from './diagnose.js';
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
  twoLost,
  wiped,
  withoutN2,
} from './testing/staged.js';

const { record } = statusFactsOf();
const resume = 'coordinator restore --resume';
const restoring = {
  record: { ...record, underWay: { kind: 'restore', nodes: ['n0', 'n1', 'n2'] } },
  operation: { id: '1', nodes: ['n0', 'n1', 'n2'], title: 'a restore', resume, canUndo: true },
  unfinished: { action: 'restore', next: resume },
};
const removed: StagedNode = { isRemoved: true };

describe('a step that can lose data', () => {
  test.each<[string, Staged, object]>([
    ['during a restore', twoLost, restoring],
    ['if no host responds', everyNode({ ...lost, failure: 'refused' }), {}],
    ['if no agent could perform it', { ...twoLost, n0: { ...survivor, failure: 'refused' } }, {}],
    [
      'if the remaining members can form a quorum',
      { ...twoLost, n1: { ...failed('startEtcd/masked'), misses: ['n2'] } },
      {},
    ],
    [
      'during an adoption',
      { ...withoutN2, n2: lost },
      { record: { ...record, adoption: { stage: 'taken' } } },
    ],
    ['for a learner that is catching up', { n1: failed('resumeRepair'), n2: removed }, {}],
    ['for a serving member whose agent is not enrolled', { n2: { failure: 'notEnrolled' } }, {}],
  ])('is not suggested %s', (_, staged, change) => {
    const { problems } = diagnosisOf(staged, change);
    expect(problems).not.toEqual([]);
    expect(JSON.stringify(problems)).not.toMatch(
      /coordinator (recover|member remove|restore \w+\.db)|--replace/,
    );
  });

  test.each<[string, StagedNode]>([
    ['wiped', { ...wiped, misses: ['n2'] }],
    ['reinstalled', { ...lost, failure: 'notEnrolled' }],
  ])('is only conditional if one host is %s, and an offline host could restore the quorum', (_, n1) => {
    const { problems } = diagnosisOf({ n0: { ...survivor, misses: ['n2'] }, n1, n2: lost });
    const recoveries = problems
      .flatMap((problem) => actionTexts(problem))
      .filter((text) => text.includes('coordinator recover'));
    expect(recoveries).not.toEqual([]);
    for (const text of recoveries) expect(text).toMatch(/^if the hosts? (is|are) lost: /);
  });

  test('is suggested if a majority of the hosts was reinstalled', () => {
    const reinstalled: StagedNode = { ...lost, failure: 'notEnrolled' };
    expect(stepsOf({ n0: survivor, n1: reinstalled, n2: reinstalled })).toMatch(
      /^coordinator recover --without n1 n2 /,
    );
  });

  test.each<[string, Staged, string]>([
    [
      'an etcd that still has its deleted files open',
      { n0: { waits: wiped.waits! }, n1: removed },
      'snapshot save rescued.db --from n0 ',
    ],
    [
      'the undamaged member',
      { n0: { waits: [waitOf('rejoinCorrupt/quorum')] } },
      'snapshot save rescued.db --from n1 ',
    ],
    [
      'a backup if the only copy is damaged',
      { n0: { waits: [waitOf('rejoinCorrupt/quorum')] }, n1: removed },
      'restore latest ',
    ],
  ])('takes the data of a small cluster from %s', (_, staged, step) => {
    expect(stepsOf({ ...staged, n2: removed })).toContain(step);
  });
});

describe('an interrupted change', () => {
  test.each<[string, Staged, string]>([
    ['one lost host', { n2: lost }, 'restoreUnfinished'],
    ['two lost hosts', twoLost, 'hostDown n1 n2'],
    ['a full disk', { n2: failed('etcdCrashes/diskFull') }, 'diskFull n2'],
  ])('of the data is resumed first only if it can finish: %s', (_, staged, first) => {
    expect(listOf({ ...everyNode(failed('operation')), ...staged }, restoring)[0]).toContain(first);
  });

  test.each<[string, Staged, string]>([
    ['a crash', { n2: failed('etcdCrashes/startsFail') }, 'changeUnfinished'],
    ['a full disk', { n2: failed('etcdCrashes/diskFull') }, 'diskFull n2'],
    ['a repair', { n2: failed('resumeRepair') }, 'memberJoining n2'],
    ['a stopped agent', { n1: { failure: 'refused' }, n2: failed('etcdCrashes/startsFail') }, 'agentDown n1'],
  ])('of the version is resumed first only if it explains every fault: %s', (_, staged, first) => {
    const unfinished = { action: 'upgrade', next: 'coordinator upgrade' };
    expect(listOf({ n0: { status: { version: '3.6.1' } }, ...staged }, { unfinished })[0]).toBe(first);
  });
});

describe('the verdict', () => {
  const writeError = { kind: 'tooLarge', reason: 'request is too large' };

  test.each<[string, Staged, string, string[]]>([
    [
      'reads time out, but writes commit',
      everyNode({
        ...survivor,
        endpoint: { commits: true },
        waits: [waitOf('quorumLost'), waitOf('unhang')],
      }),
      'degraded',
      ['readsTimeOut'],
    ],
    [
      "only an agent's reads time out",
      { n0: { waits: [waitOf('readsTimeOut', { commits: true })] } },
      'degraded',
      ['readsTimeOut'],
    ],
    [
      'the report of a timeout predates the loss of quorum',
      { ...twoLost, n0: { ...twoLost.n0, waits: [waitOf('readsTimeOut', { commits: true })] } },
      'down',
      ['hostDown'],
    ],
    [
      'every member rejects the test write',
      everyNode({ endpoint: { writeError } }),
      'rejectingWrites',
      ['writesFail'],
    ],
    ['one member rejects it', { n0: { endpoint: { writeError } } }, 'degraded', ['writesFail']],
    ['no host has a route', everyNode({ ...lost, failure: 'noRoute' }), 'unknown', ['clusterUnreachable']],
    [
      'only a leaderless etcd responds',
      { ...twoLost, n0: { ...survivor, failure: 'refused' } },
      'down',
      ['hostDown', 'agentDown'],
    ],
    [
      "a member's data explains a CORRUPT alarm",
      { n0: { status: { errors: ['alarm:CORRUPT '] }, waits: [waitOf('rejoinHashDiffers')] } },
      'rejectingWrites',
      ['dataDiffers'],
    ],
    [
      'an agent has lost its configuration',
      { n2: { ...wiped, view: { generation: 0 } } },
      'degraded',
      ['nodeUnconfigured'],
    ],
    [
      'names do not resolve',
      { n2: { ...failed('dnsFailure'), misses: ['n0', 'n1'] } },
      'degraded',
      ['dnsFailure'],
    ],
    ['an agent rejects the coordinator', { n2: { failure: 'other' } }, 'degraded', ['agentRejected']],
  ])('is right if %s', (_, staged, verdict, ids) => {
    expect(diagnosisOf(staged)).toMatchObject({ verdict, problems: ids.map((id) => ({ id })) });
  });
});

test('a pending restart is not suggested while another member is down', () => {
  const n0 = { observation: { pendingRestart: { settings: [], trust: true, program: false } } };
  expect(listOf({ n0 })).toEqual(['restartPending n0']);
  expect(listOf({ n0, n2: wiped })).toEqual(['dataMissing n2']);
});

test('a member that is defragmenting is not called hung', () => {
  const n2: StagedNode = {
    ...failed(),
    healing: { seen: [{ what: 'unresponsive', text: '' }] },
    view: { maintenance: 'defragmenting' },
  };
  expect(listOf({ n2 })).not.toContain('etcdHung n2');
});

test('no command is suggested while another holds the lock', () => {
  const n2 = { ...failed('unhang/notPaused'), healing: paused };
  expect(stepsOf({ n2 }, { runningCommand: 'defrag' })).toMatch(/^wait: .*\nif it fails.* restart n2/);
});

test.each<[string, object, string[]]>([
  ['by hand', {}, ['unknownMember', 'peerUrlWrong']],
  ['by an unfinished command', { unfinished: { action: 'apply', next: 'coordinator apply' } }, []],
])('etcdctl is suggested for a member list only if no command changed it: %s', (_, change, expected) => {
  const facts = statusFactsOf({}, change);
  const members = ['n0', 'n1', 'n2', ''].map((name, at) => ({
    id: `id-${name}`,
    name,
    role: 'voter',
    peerURLs: [at < 2 ? facts.desired[at]!.peerURL : `https://10.0.9.${at}:2380`],
    clientURLs: [],
  }));
  Object.assign(facts.observed!, { members });
  const edits = diagnose(facts).problems.filter(({ action }) => action.text.includes('etcdctl'));
  expect(edits.map(({ id }) => id)).toEqual(expected);
});

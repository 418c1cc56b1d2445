import { expect, it } from 'vitest';
import type { HealAssessment } from './assessment.js';
import { ObservationHistory } from './observe/cluster/observation-history.js';
import { journal, observed } from './plan/testdata/observed-states.js';
import { healStatus, type LocalMemberState, nextLocalMemberState, peerView } from './views.js';

type Etcd = 'serves' | 'answers' | 'silent' | 'stopped';

function assessment(etcd: Etcd, upMs: number, hasServed = true): HealAssessment {
  const status = etcd === 'serves' || etcd === 'answers' ? {} : undefined;
  return {
    observation: { endpoints: [{ node: 'etcd0', status, list: etcd === 'serves' ? [] : undefined }] },
    spec: { generation: 1, cluster: { bootstrapId: 'b', clusterId: 'c' }, unwanted: [], agents: [] },
    observed: {
      localNode: { node: 'etcd0', memberId: 'a' },
      own: { kind: status === undefined ? 'silent' : 'answers' },
      service: { kind: etcd === 'stopped' ? 'failed' : 'active', upMs, hasServed },
    },
    plan: { intent: 'none', waiting: [] },
  } as unknown as HealAssessment;
}

/** Observes the states one minute apart, after 30 minutes of uptime, and reports 5 s after the last one. */
function report(...states: Etcd[]) {
  const timeOf = (at: number) => (30 + at) * 60_000;
  const all = states.map((etcd, at) => assessment(etcd, timeOf(at)));
  const ownState = all.reduce<LocalMemberState | undefined>(
    (previous, assessment, at) => nextLocalMemberState(previous, assessment, timeOf(at)),
    undefined,
  );
  const { etcd, etcdForMs } = peerView('etcd0', {
    observationHistory: new ObservationHistory([]),
    nowMs: timeOf(all.length - 1) + 5_000,
    maintenance: { published: () => undefined },
    ownState,
    lastAssessment: () => all.at(-1),
  });
  return [ownState?.etcd, etcd, etcdForMs];
}

it('the age of a failure counts from its first observation, not from the start of etcd', () => {
  expect(report('serves', 'answers', 'answers')).toEqual(['unhealthy', 'unhealthy', 65_000]);
  expect(report('serves', 'silent', 'answers')).toEqual(['unhealthy', 'unhealthy', 5_000]);
  expect(report('serves', 'stopped')).toEqual(['down', 'down', 5_000]);
});

it('a hung etcd is unresponsive, but peers count it as a process that may still vote', () => {
  expect(report('serves', 'silent')).toEqual(['unresponsive', 'starting', 5_000]);
  expect(nextLocalMemberState(undefined, assessment('silent', 9_000, false), 0).etcd).toBe('starting');
});

it('peers receive the uptime of a healthy etcd, so that a slow period triggers no hash comparison', () => {
  expect(report('answers', 'serves')).toEqual(['healthy', 'healthy', 31 * 60_000]);
});

it('a restart between two observations resets the age', () => {
  const next = nextLocalMemberState({ etcd: 'healthy', sinceMs: 0 }, assessment('serves', 2_000), 60_000);
  expect(next.sinceMs).toBe(58_000);
});

function statusAfterPoll(nowMs: number, state = observed(), stored = {}, repair?: object) {
  const host = {
    clock: { now: () => new Date('2027-01-01T12:00:00Z') },
    heal: { read: async () => ({ history: [], ...stored }), journal: async () => repair },
    store: { spec: async () => repair && { cluster: { bootstrapId: 'current' } } },
  };
  return healStatus('etcd0', host as never, {
    observationHistory: new ObservationHistory([]),
    nowMs,
    maintenance: { published: () => undefined },
    ownState: undefined,
    lastAssessment: () => ({ ...assessment('serves', 0), atMs: 0, observed: state }),
  });
}

async function reportLines(nowMs: number, state = observed()) {
  return (await statusAfterPoll(nowMs, state)).seen.map(({ text }) => text);
}

it('a repair that a restore has overtaken is not reported', async () => {
  const repairOf = async (bootstrapId: string) =>
    (await statusAfterPoll(0, observed(), {}, { ...journal(), bootstrapId })).repair;
  expect(await repairOf('current')).not.toBeNull();
  expect(await repairOf('previous')).toBeNull();
});

it('a report starts with its age if the agent has stopped polling', async () => {
  expect((await reportLines(5_000))[0]).toContain('etcd.service is active');
  expect((await reportLines(45_000))[0]).toBe('this report may be outdated: the agent last polled 45 s ago');
});

it('exits during a repair are not reported as repeated crashes', async () => {
  const crashes = { ...observed().crashes, recent: 2 };
  const line = 'etcd crashed 2 times in the last 10 min';
  expect(await reportLines(0, observed({ crashes }))).toContain(line);
  expect(await reportLines(0, observed({ crashes, journal: journal() }))).not.toContain(line);
});

it('a pause is reported until it expires or healing is resumed, whatever the last poll saw', async () => {
  const pause = { until: '2027-01-01T13:00:00.000Z', by: 'root', reason: 'maintenance' };
  const expired = { ...pause, until: '2027-01-01T11:00:00.000Z' };
  expect((await statusAfterPoll(0, observed(), { pause })).pause).toEqual(pause);
  expect((await statusAfterPoll(0, observed(), { pause: expired })).pause).toBeNull();
  expect((await statusAfterPoll(0, observed({ pause }))).pause).toBeNull();
});

import { agentEventSchema, type OutageReport, startDelaysMax } from '@etcd-agent/protocol';
import { describe, expect, test } from 'vitest';
import type { ObservedState } from '../../../heal/plan/observed-state.js';
import { planHeal } from '../../../heal/plan/plan-heal.js';
import {
  observed,
  peer,
  stoppedState,
  unreachablePeer,
} from '../../../heal/plan/testdata/observed-states.js';
import { dataDirFacts } from '../../../heal/plan/testdata/plan-assertions.js';
import { evidenceOfReport, reportOfEvidence } from './outage-evidence.js';
import { StartDelays } from './start-delays.js';

type Service = Partial<ObservedState['service']>;
type Polls = readonly (readonly [second: number, state: ObservedState])[];

const noQuorum = { kind: 'unknown', why: 'no leader', responding: 0 } as const;
const disk = {
  kind: 'checked',
  position: { term: '3', index: '100' },
  why: 'ends at 100',
  remembered: undefined,
  behind: false,
  forMs: 10,
} as const;

const stopped = (service: Service, change: Partial<ObservedState> = {}) =>
  observed({ ...stoppedState({ kind: 'conditionFailed', ...service }), disk, ...change });
const running = (service: Service = {}) => observed({ service: { ...observed().service, ...service } });
const inScript = (service: Service = {}) =>
  stopped({ kind: 'activating', isInStartChecks: true, ...service });
const awaitingPeer = (service: Service = {}) =>
  stopped(service, { cluster: noQuorum, peers: [peer(0), unreachablePeer(1)] });

function recorded(polls: Polls, delays = new StartDelays()): string[] {
  for (const [second, state] of polls) delays.add(state, planHeal(state), second * 1_000);
  return delays
    .since(0)
    .map(({ kind, fromMs, untilMs, detail }) =>
      `${kind} ${fromMs / 1_000}-${untilMs / 1_000} ${detail}`.trim(),
    );
}

test('a boot records the wait for its own agent, for an unreachable one and for the checks, until etcd runs', () => {
  expect(
    recorded([
      [10, awaitingPeer({ startRequestAgeMs: 4_000 })],
      [40, awaitingPeer({ startRequestAgeMs: 34_000 })],
      [70, stopped({ startRequestAgeMs: 64_000 })],
      [73, running({ upMs: 2_000, startRequestAgeMs: 67_000 })],
      [78, running({ upMs: 7_000, startRequestAgeMs: 72_000 })],
    ]),
  ).toEqual(['agent 6-10', 'peers 10-70 etcd1', 'checks 70-71']);
});

test("the unit's checks are timed by systemd, whether or not a poll sees them", () => {
  const started = [170, running({ upMs: 3_000, startRequestAgeMs: 68_000 })] as const;
  const checking = [105, inScript({ startRequestAgeMs: 3_000 })] as const;
  expect(recorded([[100, running()], checking, [168, inScript()], started])).toEqual(['checks 102-167']);
  expect(recorded([[100, running()], started])).toEqual(['checks 102-167']);
});

test('an agent that starts after etcd records how long the unit waited for it', () => {
  expect(recorded([[200, running({ upMs: 70_000, startRequestAgeMs: 190_000 })]])).toEqual(['agent 10-130']);
});

test('a restarted agent continues the delays of the previous process', () => {
  const inherited = new StartDelays([{ kind: 'peers', detail: 'etcd1', fromMs: 10_000, untilMs: 30_000 }]);
  const state = awaitingPeer({ startRequestAgeMs: 22_000 });
  expect(
    recorded(
      [
        [32, state],
        [70, state],
      ],
      inherited,
    ),
  ).toEqual(['peers 10-30 etcd1', 'agent 30-32', 'peers 32-70 etcd1']);
});

describe('twenty seconds without etcd', () => {
  const during = (state: ObservedState) =>
    recorded([
      [100, state],
      [120, state],
    ]);
  const manualStop = { kind: 'inactive', stoppedCleanly: true } as const;

  test.each<[string, string, ObservedState]>([
    ['checks 100-120', 'the database check', stopped({}, { database: { kind: 'checking' } })],
    ['checks 100-120', 'reading the WAL', stopped({}, { disk: { kind: 'notChecked', isReading: true } })],
    ['backoff 100-120', 'failed starts', stopped({ kind: 'failed', failedStarts: 6, forMs: 0 })],
    [
      'refusal 100-120 rejoinRolledBack',
      'a rolled-back disk',
      stopped({}, { cluster: noQuorum, disk: { ...disk, behind: true } }),
    ],
  ])('are recorded as "%s" for %s', (expected, _, state) => {
    expect(during(state)).toEqual([expected]);
  });

  test.each<[string, ObservedState]>([
    ['a manual stop', stopped({ ...manualStop, forMs: 0 })],
    [
      'a manual stop in watch mode',
      stopped({ ...manualStop, forMs: 0 }, { policy: { ...observed().policy, mode: 'watch' } }),
    ],
    ['a masked unit', stopped({ kind: 'masked' })],
    ['lost data', stopped({}, { cluster: noQuorum, data: dataDirFacts({ wal: { kind: 'none' } }) })],
  ])('are no delay after %s', (_, state) => {
    expect(during(state)).toEqual([]);
  });
});

test('a start that waits during a repair is not taken for a check', () => {
  const wiped = (startRequestAgeMs: number) =>
    stopped({ startRequestAgeMs }, { data: dataDirFacts({ wal: { kind: 'none' } }) });
  expect(
    recorded([
      [100, running()],
      [101, wiped(500)],
      [110, wiped(9_500)],
      [130, wiped(29_500)],
    ]),
  ).toEqual(['checks 100.5-101']);
});

test('a crash loop keeps only its last backoff, and the longest of the other delays', () => {
  const backingOff = stopped({ kind: 'failed', failedStarts: 9, forMs: 0 });
  const attempts = Array.from(
    { length: 20 },
    (_, at): Polls => [
      [100 + at * 61, backingOff],
      [160 + at * 61, stopped({})],
    ],
  );
  const delays = recorded([[40, awaitingPeer()], ...attempts.flat()]);
  expect(delays.length).toBeLessThanOrEqual(startDelaysMax);
  expect(delays.filter((each) => !each.startsWith('checks'))).toEqual([
    'peers 40-100 etcd1',
    'backoff 1259-1319',
  ]);
});

test('a report keeps its delays in an event, whose schema has not changed', () => {
  const bounds = { servedMs: 1, downMs: 2, stillDownMs: 8, backMs: 9 };
  const plain: OutageReport = {
    ...bounds,
    member: 'a',
    basis: 'own',
    cause: 'reboot',
    detail: '',
    voters: 3,
  };
  const delays: OutageReport['delays'] = [
    { kind: 'peers', detail: 'b, c', fromMs: 3, untilMs: 6 },
    { kind: 'checks', detail: '', fromMs: 6, untilMs: 7 },
  ];
  for (const report of [plain, { ...plain, delays }])
    expect(reportOfEvidence(agentEventSchema.shape.evidence.parse(evidenceOfReport(report)))).toEqual(report);
  expect(reportOfEvidence({ ...evidenceOfReport(plain), delay0: 'futureKind 3 6' })).toEqual({
    ...plain,
    delays: [],
  });
});

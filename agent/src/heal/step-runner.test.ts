import { beforeEach, describe, expect, it } from 'vitest';
import { fakeGate, testPermit } from '../member/testing/fake-gate.js';
import type { HealAssessment } from './assessment.js';
import { type HealStepContext, healExecutors } from './execute/execute-heal.js';
import type { OfflineDefrag } from './execute/offline-defrag.js';
import { defaultHealerDependencies } from './healer-dependencies.js';
import type { Observer } from './observe/observer.js';
import { type StopClaim, stopClaimMsMin } from './plan/guards/precedence.js';
import type { HealStep } from './plan/step.js';
import { peer, testMemberId } from './plan/testdata/observed-states.js';
import { isStale } from './staleness.js';
import { StepRunner } from './step-runner.js';
import { discardedEvents, StepFixture } from './testing/step-fixture.js';

let node: StepFixture;
let runner: StepRunner;
let step: HealStep;
let reassess: () => Promise<HealAssessment | undefined>;
/** Replaces every executor. By default, it stops etcd. */
let execute: (context: HealStepContext) => unknown;

beforeEach(() => {
  node = new StepFixture();
  node.blockingSleepMs = 0;
  step = { kind: 'stopVoter' };
  reassess = () => node.assess(step);
  execute = () => node.host.services.stop(0);
  const executors = new Proxy(healExecutors, { get: () => execute });
  const observer = { maintenance: node.maintenance, noteStep() {} } as unknown as Observer;
  runner = new StepRunner(node.host, observer, {
    parts: { ...defaultHealerDependencies, executors },
    events: discardedEvents,
    gate: fakeGate(),
    offline: {} as OfflineDefrag,
    reassess: () => reassess(),
    isStale: async (assessment) => isStale(node.host, assessment, node.spec),
    wake() {},
    onStart() {},
  });
});
const run = async () => runner.run(await node.assess(step));

it.each([
  'stopVoter',
  'removeMember',
  'addMember',
  'promote',
  'takeBack',
  'removeOrphan',
  'restartEtcd',
  'disarm',
  'writeRow',
  'handOver',
  'defragment',
])('%s waits while another agent holds the lock', async (kind) => {
  step = { kind } as HealStep;
  node.etcd.lockOwner = 'etcd1';
  await run();
  expect(node.service).toBe('active');
});

it('a step holds the lock through another voter until it has finished', async () => {
  node.etcd.leader = testMemberId(2);
  node.etcd.failOn('lock', 'deadline', [2]);
  let owner: string | undefined;
  node.beforeChange = () => {
    owner = node.etcd.lockOwner;
  };
  await run();
  expect([owner, node.etcd.lockOwner]).toEqual(['etcd2', undefined]);
});

it.each([
  ['startEtcd', {}],
  ['restartEtcd', { cluster: { kind: 'unknown', why: 'no quorum', responding: 0 } }],
] as const)('%s with facts %j needs a fresh assessment, but no lock', async (kind, facts) => {
  step = { kind, permit: testPermit('boot') };
  node.facts = facts;
  node.etcd.lockOwner = 'etcd1';
  await runner.run({ ...(await node.assess(step)), atMs: -5_000 });
  expect(node.service).toBe('active');
  await run();
  expect(node.service).toBe('inactive');
});

it.each<[string, typeof reassess]>([
  ['is missing', async () => undefined],
  ['has no step', () => node.assess()],
  ['has another step', () => node.assess({ kind: 'restartEtcd' })],
  ['is stale', async () => ({ ...(await node.assess(step)), atMs: -5_000 })],
])('a step is skipped if the assessment under the lock %s', async (_, underLock) => {
  reassess = underLock;
  await run();
  expect(node.service).toBe('active');
});

it.each([
  [4_500, 'inactive'],
  [4_501, 'active'],
])(
  'if a stop is delayed until %i ms after the assessment under the lock, etcd is %s',
  async (delayMs, service) => {
    node.etcd.beforeRequest = () => {
      node.nowMs += 5_000;
    };
    execute = ({ stillFresh }) => {
      node.nowMs += delayMs;
      stillFresh();
      node.service = 'inactive';
    };
    await run();
    expect(node.service).toBe(service);
  },
);

it('a defragmentation is announced before the peers are observed again, and withdrawn after a failure', async () => {
  step = { kind: 'defragment' };
  let published: string | undefined;
  reassess = async () => {
    published = node.maintenance.published();
    throw new Error('failed');
  };
  await run();
  expect([published, node.maintenance.published()]).toEqual(['defragmenting', undefined]);
});

describe('if a peer also intends to stop its member', () => {
  const competing = { peers: [peer(0), peer(1, { intent: 'repairing' })] };
  const report = async (claim: StopClaim) => runner.trackPrecedence((await node.assess()).observed, claim);
  const raiseAlarm = () => {
    node.etcd.alarms = [{ type: 'CORRUPT', memberId: testMemberId(1) }];
  };
  beforeEach(() => {
    node.facts = competing;
  });

  it('the holder of the lock stops its voter', async () => {
    await report('ofServing');
    await run();
    expect(node.service).toBe('inactive');
  });

  it('a voter is not stopped without the lock, even if the intent appears only in the second observation', async () => {
    node.etcd.failOn('lock', 'alarmed');
    const planned = await node.assess(step);
    await runner.run({ ...planned, observed: { ...planned.observed, peers: [peer(0), peer(1)] } });
    expect(node.service).toBe('active');
  });

  it('the lock is not trusted until 10 s after an alarm', async () => {
    raiseAlarm();
    await report('ofServing');
    node.nowMs += stopClaimMsMin;
    await run();
    expect(node.service).toBe('active');
    node.nowMs += 1;
    await run();
    expect(node.service).toBe('inactive');
  });

  it.each(['the alarm', 'its priority'])(
    'the agent with precedence waits 10 s after %s was raised',
    async (latest) => {
      if (latest === 'its priority') raiseAlarm();
      await report(latest === 'its priority' ? 'ofServing' : 'ofSilent');
      raiseAlarm();
      for (const [afterMs, service] of [
        [5_000, 'active'],
        [stopClaimMsMin - 1, 'active'],
        [1, 'inactive'],
      ] as const) {
        node.nowMs += afterMs;
        await report('ofSilent');
        await run();
        expect(node.service).toBe(service);
      }
    },
  );
});

/** Tests that each refused operator request produces an event with the requester, the failed guard and its details. */

import { expect, it } from 'vitest';
import type { ObservedState } from '../heal/plan/observed-state.js';
import { cluster, observed } from '../heal/plan/testdata/observed-states.js';
import { Mutex } from '../host/mutex.js';
import { fakeGate } from '../member/testing/fake-gate.js';
import type { RpcCallContext } from './call-context.js';
import { rpcHandlers } from './handlers.js';

type Method = keyof typeof rpcHandlers;

/**
 * Calls a method on an agent with the given observed state and no member spec. Returns the response and the recorded
 * events. A function gives the state at each time since the call.
 */
async function call(
  method: Method,
  params: object,
  state: ObservedState | undefined | ((nowMs: number) => ObservedState),
) {
  let nowMs = 0;
  const clock = {
    now: () => new Date('2026-01-01T00:00:00.000Z'),
    monotonicMs: () => nowMs,
    async sleep(ms: number) {
      nowMs += ms;
    },
  };
  const events: unknown[][] = [];
  const healer = {
    assess: async () =>
      state === undefined ? undefined : { observed: typeof state === 'function' ? state(nowMs) : state },
    spec: async () => undefined,
    gate: fakeGate(),
    events: { record: async (...event: unknown[]) => void events.push(event) },
    wake() {},
  };
  const mutex = new Mutex();
  const store = {
    trial: async () => undefined,
    spec: async () => undefined,
    dataDirRecord: async () => undefined,
  };
  const heal = { read: async () => ({}), journal: async () => undefined, change: async () => {} };
  const context = {
    host: { store, heal, clock },
    caller: { role: 'coordinator', name: 'coordinator' },
    reconciler: { mutex, healer },
    outages: { expect() {} },
    preflight: { end: async () => {} },
    onFirstStart() {},
  } as unknown as RpcCallContext;
  const handle = rpcHandlers[method] as (params: object, context: RpcCallContext) => Promise<unknown>;
  const response = await handle(params, context).catch((error: unknown) => error);
  return { answer: response, events, waitedMs: nowMs };
}

it.each([
  [false, 'not replaced'],
  [true, 'would not be replaced'],
])(
  'a member replacement refused by the quorum check is recorded as an event with the reason (dry run: %s)',
  async (dryRun, what) => {
    const state = observed({ cluster: cluster([0, 1, 2], [0]) });
    const { answer, events } = await call('member.replace', { dryRun, by: 'ann' }, state);
    expect(answer).toMatchObject({ accepted: false });
    expect(events).toEqual([
      [
        'operator',
        'replaceMember',
        expect.stringContaining(
          `${what} (requested by ann): quorum: without this member, 1 of 3 voters would be healthy, and a quorum needs 2`,
        ),
        expect.objectContaining({
          by: 'ann',
          quorum: 'without this member, 1 of 3 voters would be healthy, and a quorum needs 2',
        }),
      ],
    ]);
  },
);

it('an accepted member replacement records one event, and its dry run records none', async () => {
  const state = observed({ cluster: cluster([0, 1, 2], [0, 1, 2]) });
  expect((await call('member.replace', { dryRun: true, by: 'ann' }, state)).events).toEqual([]);
  const { events } = await call('member.replace', { dryRun: false, by: 'ann' }, state);
  expect(events).toEqual([['operator', 'replaceMember', 'requested by ann']]);
});

it.each<[string, (nowMs: number) => ObservedState]>([
  [
    'the agent has only just begun to monitor the cluster',
    (nowMs) => observed({ cluster: cluster([0, 1, 2], [0, 1, 2]), watchedMs: nowMs }),
  ],
  [
    'another member is still restarting',
    (nowMs) => observed({ cluster: cluster([0, 1, 2], nowMs < 3_000 ? [0, 2] : [0, 1, 2]) }),
  ],
])('a member replacement waits and is then accepted if %s', async (_, stateAt) => {
  const { answer, events, waitedMs } = await call('member.replace', { dryRun: false, by: 'ann' }, stateAt);
  expect(answer).toMatchObject({ accepted: true });
  expect(waitedMs).toBeGreaterThan(0);
  expect(events).toEqual([['operator', 'replaceMember', 'requested by ann']]);
});

it('a member replacement is refused at once if a failed check needs an operator', async () => {
  const pause = { until: '2026-01-02T00:00:00.000Z', by: 'ann', reason: 'maintenance' };
  const state = observed({ pause, watchedMs: 0 });
  expect(await call('member.replace', { dryRun: false, by: 'ann' }, state)).toMatchObject({
    answer: { accepted: false },
    waitedMs: 0,
  });
});

it.each<[Method, object, string, string]>([
  [
    'member.replace',
    { dryRun: false, by: 'ann' },
    'replaceMember',
    'refused a request from ann: this node has not been configured yet',
  ],
  [
    'member.remove',
    { memberId: 'a'.repeat(16), dryRun: false, by: 'ann' },
    'removeMember',
    'refused a request from ann: ',
  ],
  [
    'disk.accept',
    { by: 'ann' },
    'acceptDisk',
    'refused a request from ann: this node has not been configured yet',
  ],
  [
    'heal.pause',
    { until: '2025-01-01T00:00:00.000Z', by: 'ann', reason: 'r' },
    'pause',
    'refused a request from ann: cannot pause until 2025-01-01T00:00:00.000Z',
  ],
  [
    'etcd.start',
    { bootstrapId: 'x' },
    'etcd.start',
    'refused a request from coordinator: this node has not received its configuration for bootstrap x',
  ],
])('a refused %s call is recorded with the requester', async (method, params, rule, text) => {
  const { answer, events } = await call(method, params, undefined);
  expect(answer).toMatchObject({ kind: 'refused' });
  expect(events).toEqual([
    ['operator', rule, expect.stringContaining(text), { by: 'by' in params ? params.by : 'coordinator' }],
  ]);
});

it('a call that fails is not recorded as a refusal', async () => {
  const { events } = await call('etcd.quarantine', { bootstrapId: 'x' }, undefined);
  expect(events).toEqual([]);
});

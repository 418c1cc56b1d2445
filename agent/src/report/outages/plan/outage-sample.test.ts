import type { MemberStatus } from '@etcd-agent/etcd';
import { assert, expect, test } from 'vitest';
import type { EndpointObservation } from '../../../heal/observe/cluster/observe-cluster.js';
import type { ObservedState } from '../../../heal/plan/observed-state.js';
import { observed, stoppedState } from '../../../heal/plan/testdata/observed-states.js';
import { localNode } from '../../../heal/plan/testdata/plan-assertions.js';
import { ownSample, voterCount } from './outage-sample.js';
import { OwnOutages } from './own-outages.js';

const status = { leader: 'none', errors: [], revision: '7' } as unknown as MemberStatus;
const noResponse = { admin: undefined, status: undefined, list: undefined, local: undefined };

/** Returns what the agent records if its requests time out in the polls at `seconds`. */
function recorded(
  state: ObservedState,
  seconds: readonly number[],
  change: Partial<EndpointObservation> = {},
) {
  const outages = new OwnOutages('etcd2', undefined);
  const poll = (second: number, result: Partial<EndpointObservation>) => {
    const fromMs = second * 1_000;
    const times = { fromMs, untilMs: fromMs + (result.timedOut ? 2_000 : 5) };
    const own = { ...noResponse, node: 'etcd2', permitted: undefined, why: '', ...times, ...result };
    const sample = ownSample(own, { light: false, endpoints: [own], peers: [] }, state);
    return outages.add(sample, { pid: 1, exits: [], work: undefined, isBlocking: false });
  };
  poll(100, { status, list: [] });
  for (const second of seconds) poll(second, { timedOut: true, ...change });
  return poll(140, { status, list: [] });
}

const polls = [105, 110, 115, 120, 125, 130, 135];
const readdressed = observed({ localNode: localNode({ addressHere: false }) });

test('a suspended etcd is recorded as unresponsive, unlike one that responds or is not running', () => {
  expect(recorded(observed(), polls)).toMatchObject({ cause: 'unresponsive' });
  expect(recorded(observed(), polls, { status })).toMatchObject({ cause: 'unknown' });
  expect(recorded(observed(stoppedState()), polls, { timedOut: false })).toMatchObject({ cause: 'unknown' });
});

test("the unit's start checks are not recorded as an unresponsive etcd", () => {
  const checking = observed(stoppedState({ kind: 'activating', isInStartChecks: true }));
  expect(recorded(checking, polls, { timedOut: false })).toMatchObject({ cause: 'unknown' });
});

test('a host whose address has changed records that, whether or not its etcd responds locally', () => {
  expect(recorded(readdressed, polls)).toMatchObject({ cause: 'wrongAddress' });
  expect(recorded(readdressed, polls, { status })).toMatchObject({ cause: 'wrongAddress' });
});

test('a single failed poll is still no outage', () => {
  expect(recorded(observed(), [135])).toBeUndefined();
  expect(recorded(readdressed, [135])).toBeUndefined();
});

test('a member that has just been removed does not take the others for the whole cluster', () => {
  const state = observed();
  assert(state.cluster.kind === 'known');
  const members = state.cluster.members.filter(({ id }) => id !== state.localNode.memberId);
  expect(members).toHaveLength(2);
  expect(voterCount(state)).toBe(3);
  expect(voterCount({ ...state, cluster: { ...state.cluster, members } })).toBeUndefined();
});

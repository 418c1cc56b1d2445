import { expect, test } from 'vitest';
import {
  observed,
  peer,
  testMemberId,
  unreachablePeer,
} from '../../../heal/plan/testdata/observed-states.js';
import { countOutages, noOutages } from './count-outages.js';

type State = 'up' | 'linkDown' | 'off' | 'etcdDown' | 'agentDown' | 'leaderless' | 'observerCutOff';

const healthy = observed();

/** etcd2 observes etcd1 once a second. */
class Observer {
  history = noOutages;
  isPlanned = false;
  own = healthy.own;
  memberId = testMemberId(1);
  private nowMs = 0;
  private startedMs = 0;

  observe(state: State, seconds: number): boolean {
    const isHostSilent = ['linkDown', 'off', 'observerCutOff'].includes(state);
    const responding =
      isHostSilent || state === 'etcdDown' ? [] : [{ node: 'etcd1', hasLeader: state !== 'leaderless' }];
    for (let second = 0; second < seconds; second += 1) {
      this.nowMs += 1_000;
      const { nowMs, isPlanned, memberId } = this;
      if (state === 'off' || state === 'etcdDown') this.startedMs = nowMs;
      const reached = peer(1, {
        memberId,
        etcd: state === 'etcdDown' ? 'down' : 'healthy',
        etcdForMs: nowMs - this.startedMs,
      });
      const subject = isHostSilent || state === 'agentDown' ? unreachablePeer(1) : reached;
      const peers = [state === 'observerCutOff' ? unreachablePeer(0) : peer(0), subject];
      this.history = countOutages(this.history, subject, {
        observed: { ...healthy, peers, own: this.own },
        responding,
        isPlanned,
        nowMs,
      });
    }
    return this.history.isRepeated;
  }

  flap(state: State, times: number, downSeconds = 10, upSeconds = 10): boolean {
    for (let time = 0; time < times; time += 1) {
      this.observe('up', upSeconds);
      this.observe(state, downSeconds);
    }
    return this.observe('up', 1);
  }
}

test.each(['linkDown', 'leaderless'] as const)(
  'the fourth outage (%s) is reported until two quiet minutes have passed',
  (state) => {
    const observer = new Observer();
    expect(observer.flap(state, 3)).toBe(false);
    expect(observer.flap(state, 1)).toBe(true);
    expect(observer.observe('up', 100)).toBe(true);
    expect(observer.observe('up', 20)).toBe(false);
    expect(observer.flap(state, 1)).toBe(false);
  },
);

test('outages every ten minutes are reported without interruption, and rare ones are not', () => {
  const observer = new Observer();
  observer.flap('linkDown', 4, 10, 590);
  expect(observer.observe('up', 1_700)).toBe(true);
  expect(observer.observe('up', 100)).toBe(false);
  expect(new Observer().flap('linkDown', 5, 10, 1_300)).toBe(false);
});

test.each([
  ['etcdDown', 10],
  ['agentDown', 10],
  ['observerCutOff', 10],
  ['leaderless', 3],
] as const)('%s for %d s is not an outage', (state, seconds) => {
  const observer = new Observer();
  observer.flap(state, 5, seconds);
  expect(observer.history.outagesMs).toEqual([]);
});

test('reboots are reported only if they continue for 20 minutes', () => {
  const observer = new Observer();
  expect(observer.flap('off', 19, 30, 30)).toBe(false);
  expect(observer.flap('off', 2, 30, 30)).toBe(true);
});

test('outages during planned work do not count', () => {
  const observer = new Observer();
  observer.isPlanned = true;
  expect(observer.flap('linkDown', 5)).toBe(false);
});

test('an agent whose own member does not serve blames no peer', () => {
  const observer = new Observer();
  observer.own = { kind: 'silent', why: '' };
  expect(observer.flap('linkDown', 5)).toBe(false);
});

test('a new member does not inherit the outages', () => {
  const observer = new Observer();
  observer.flap('linkDown', 4);
  observer.memberId = testMemberId(7);
  expect(observer.observe('up', 1)).toBe(false);
});

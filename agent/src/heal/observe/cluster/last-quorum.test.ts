import { expect, it } from 'vitest';
import { peer, unreachablePeer } from '../../plan/testdata/observed-states.js';
import { StepFixture } from '../../testing/step-fixture.js';
import { LastQuorumTracker } from './last-quorum.js';

// Each poll has a letter for etcd0, etcd1 and the local etcd2: serves (s), has no quorum (n), or is off (-).
it.each([
  ['was down before the other peer went silent', '-ss -ss --n', ['etcd0']],
  ['went silent together with the other peer', 'sss sss --n', []],
  ['went silent during the last poll that had a quorum', 'sss -ss --n', []],
  ['has responded since', '-ss -ss n-n --n', []],
  ['was never seen, and neither was a quorum', '-nn -nn', undefined],
])('if etcd0 %s (%s), the absent nodes are %j', (_, polls, absent) => {
  const { spec, etcd } = new StepFixture();
  const tracker = new LastQuorumTracker();
  for (const [ms, poll] of polls.split(' ').entries()) {
    const endpoints = etcd.observation().endpoints.map((each, at) => ({
      ...each,
      ...(poll[at] !== 's' && { list: undefined }),
      ...(poll[at] === '-' && { status: undefined }),
    }));
    const peers = [0, 1].map((at) => (poll[at] === '-' ? unreachablePeer(at) : peer(at)));
    tracker.add(spec, { light: false, endpoints, peers }, ms, ms);
  }
  expect(tracker.report(10)?.absent).toEqual(absent);
  expect(tracker.report(10)?.ageMs).toBe(absent && 9);
});

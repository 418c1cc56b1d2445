import { expect, it } from 'vitest';
import type { StoredIdentity } from '../../../host/state/store.js';
import { observed, stoppedState, unreachablePeer } from '../../plan/testdata/observed-states.js';
import { StepFixture } from '../../testing/step-fixture.js';
import { PeerWait } from './peer-wait.js';

const facts = observed({
  ...stoppedState(),
  cluster: { kind: 'unknown', why: '', responding: 0 },
  peers: [unreachablePeer(0), unreachablePeer(1)],
});

it.each([
  ['continues after a restart of the agent', 10_000, 30_000],
  ['starts over if the agent was down for a minute, because etcd may have served', 60_000, 0],
])('the wait for other agents %s', async (_, downMs, forMs) => {
  const node = new StepFixture();
  const observe = (wait: PeerWait) => wait.observe(node.spec, {} as StoredIdentity, facts);
  const first = new PeerWait(node.host);
  await observe(first);
  node.nowMs += 20_000;
  await observe(first);
  node.nowMs += downMs;
  expect(await observe(new PeerWait(node.host))).toMatchObject({ forMs });
});

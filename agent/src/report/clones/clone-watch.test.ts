import { expect, test, vi } from 'vitest';
import { ActiveConditions } from '../../heal/active-conditions.js';
import type { HealAssessment } from '../../heal/assessment.js';
import type { AgentHost } from '../../host/agent-host.js';
import { CloneWatch } from './clone-watch.js';

/** `reach` returns the agent at the node's address, and `agent` is its state according to a peer. */
function host(addressHere: boolean, reach: () => CloneWatch = () => expect.fail('it dialed'), agent = 'up') {
  const time = { nowMs: 0 };
  const clock = { monotonicMs: () => time.nowMs };
  const conditions = new ActiveConditions(clock);
  const localNode = { node: 'etcd0', addressHere };
  const assessment = {
    spec: { node: 'etcd0', agents: [{ name: 'etcd0' }] },
    observed: { localNode, peers: [{ kind: 'up', view: { sights: [{ node: 'etcd0', agent }] } }] },
  } as unknown as HealAssessment;
  const events = { record: vi.fn(), read: vi.fn(), damagedLines: vi.fn() };
  const watch = new CloneWatch(
    { clock } as unknown as AgentHost,
    { conditions, events, lastAssessment: () => assessment },
    async () => reach().receiveReport('etcd0', '10.0.0.9'),
  );
  return { watch, events, time, localNode, reasons: () => conditions.waiting().map(({ reason }) => reason) };
}

test("the original reports a clone's address until the clone stops", async () => {
  const original = host(true);
  await host(false, () => original.watch).watch.poll();
  original.time.nowMs = 29_000;
  await original.watch.poll();
  expect(original.reasons()).toEqual(['a clone of etcd0 is connecting from 10.0.0.9']);
  original.time.nowMs = 30_000;
  await original.watch.poll();
  expect(original.reasons()).toEqual([]);
});

test('a clone that keeps connecting is one event', async () => {
  const original = host(true);
  const clone = host(false, () => original.watch);
  await clone.watch.poll();
  await clone.watch.poll();
  expect(original.events.record.mock.calls).toEqual([
    ['waiting', 'hostCloned', 'a clone of etcd0 is connecting from 10.0.0.9', { address: '10.0.0.9' }],
  ]);
});

test("a host counts as a clone until it gets the node's address", async () => {
  const { watch, localNode } = host(false, () => host(true).watch);
  await watch.poll();
  expect(watch.isClone).toBe(true);
  localNode.addressHere = true;
  await watch.poll();
  expect(watch.isClone).toBe(false);
});

test('a host behind NAT, a host with a new address and another node are not clones', async () => {
  const translated: ReturnType<typeof host> = host(false, () => translated.watch);
  for (const { watch, reasons } of [translated, host(false, undefined, 'silent')]) {
    await watch.poll();
    expect(watch.isClone).toBe(false);
    expect(reasons()).toEqual([]);
  }
  expect(host(true).watch.receiveReport('etcd1', '10.0.0.9')).toBe(false);
});

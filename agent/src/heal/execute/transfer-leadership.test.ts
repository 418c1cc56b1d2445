import { beforeEach, expect, it } from 'vitest';
import { TransferHistory } from '../observe/transfer-history.js';
import type { ObservedState } from '../plan/observed-state.js';
import { testMemberId } from '../plan/testdata/observed-states.js';
import { StepFixture } from '../testing/step-fixture.js';

let node: StepFixture;
/** The term that each reachable agent has granted. */
let granted: Record<string, string>;
beforeEach(() => {
  node = new StepFixture();
  node.etcd.leader = testMemberId(2);
  node.facts = {
    latency: { peers: [{ node: 'etcd0' }, { node: 'etcd1' }] } as unknown as ObservedState['latency'],
  };
  granted = { etcd0: '5' };
  node.host.peers.claimTransfer = async ({ name }) => {
    const term = granted[name];
    if (term === undefined) throw new Error('timeout');
    return { term, agoMs: 0 };
  };
});
const transfer = () =>
  node.run({ kind: 'transferLeadership', to: testMemberId(0), node: 'etcd0', term: '5' });

it('leadership moves if a majority of the agents grant the claim', async () => {
  await transfer();
  expect(node.etcd.leader).toBe(testMemberId(0));
});

it.each<[string, () => unknown, string]>([
  [
    'no other agent responds',
    () => {
      granted = {};
    },
    'only 1 agents',
  ],
  [
    'one peer granted an earlier term',
    () => {
      granted.etcd1 = '4';
    },
    'already moved',
  ],
  ['this agent granted an earlier term', () => node.transfers.claim('4'), 'already moved'],
  ['a command is running', () => node.maintenance.block('id', 'an upgrade', 60_000), 'canceled'],
  [
    'the observation is stale',
    () => {
      node.isStale = true;
    },
    'stale',
  ],
  ['etcd refuses', () => node.etcd.failOn('moveLeader', 'notLeader'), 'injected'],
  ['the target never takes over', () => node.etcd.failOn('moveLeader', 'deadline'), 'did not become'],
])('leadership stays, and the attempt is counted, if %s', async (_, arrange, message) => {
  await arrange();
  await expect(transfer()).rejects.toThrow(message);
  expect(node.etcd.leader).toBe(testMemberId(2));
  const { failures } = await node.transfers.facts(node.spec, node.etcd.observation(), undefined);
  expect(failures).toMatchObject({ term: '5', count: 1 });
});

it("a peer's earlier claim is stored", async () => {
  granted.etcd1 = '4';
  await transfer().catch(() => {});
  expect((await new TransferHistory(node.host).claim('5')).term).toBe('4');
});

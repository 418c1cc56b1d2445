import { LinkError } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import { Failure } from '../../base/failure.js';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import type { AgentConnections } from '../link/connect.js';
import type { NodeConnectOptions } from '../link/connect-node.js';
import type { NodeLink } from '../link/dial-node.js';
import { AgentLinkPool } from './agent-links.js';
import { liveStatusLimits } from './limits.js';

const [node] = nodeAddresses(1);

function setUp() {
  const world = { nowMs: 0, generation: 1, open: 0, error: undefined as Error | undefined };
  const connected = (): AgentConnections => {
    world.open += 1;
    const call = async () => {
      if (world.error !== undefined) throw world.error;
      return { now: new Date().toISOString(), generation: world.generation };
    };
    const link = {
      nodeAddress: node,
      hello: { generation: world.generation },
      call,
      close: () => world.open--,
    };
    return { links: [link as unknown as NodeLink], failures: [] };
  };
  const dial = vi.fn(async () => connected());
  const links = new AgentLinkPool(dial, () => world.nowMs);
  const connect = (certificate = 'first', nodeAddress = node!) =>
    links.connectToNodes([nodeAddress], {
      state: { json: async () => undefined },
      credentials: { certificate },
    } as unknown as NodeConnectOptions);
  return { world, dial, links, connect, connected };
}

test("a connection to an agent is reused after its caller closes it, and reports the agent's current configuration generation", async () => {
  const { world, dial, connect } = setUp();
  (await connect()).links[0]!.close();
  world.generation = 2;
  expect((await connect()).links[0]!.hello.generation).toBe(2);
  expect([dial.mock.calls.length, world.open]).toEqual([1, 1]);
});

test('a connection to an agent is replaced when it is old, the agent closes it, or the certificate or address changes', async () => {
  const { world, dial, links, connect } = setUp();
  await connect();
  world.nowMs += liveStatusLimits.reuseMs;
  await connect();
  await connect('renewed');
  await connect('renewed', { ...node!, agentPort: 2401 });
  world.error = new LinkError('closed', 'restarted');
  expect((await connect('renewed', { ...node!, agentPort: 2401 })).failures).toEqual([]);
  expect([dial.mock.calls.length, world.open]).toEqual([5, 1]);
  links.closeExcept([]);
  expect(world.open).toBe(0);
});

test('a hung agent is reported as unreachable while a single connection attempt continues in the background', async () => {
  const { world, dial, connect, connected } = setUp();
  await connect();
  world.error = new LinkError('timeout', 'timed out');
  let finish = (_: AgentConnections) => {};
  dial.mockReturnValue(
    new Promise((resolve) => {
      finish = resolve;
    }),
  );
  for (const result of [await connect(), await connect()])
    expect(result.failures.map(({ failure }) => failure.parts.exit)).toEqual(['unreachable']);
  world.error = undefined;
  finish(connected());
  expect((await connect()).links).toHaveLength(1);
  expect([dial.mock.calls.length, world.open]).toEqual([2, 1]);
});

test('a connection that completes after the node was dropped is closed', async () => {
  const { world, dial, links, connect, connected } = setUp();
  dial.mockImplementation(async () => {
    links.closeExcept([]);
    return connected();
  });
  await connect();
  expect(world.open).toBe(0);
});

test('an agent that rejects the coordinator is not dialled in every observation', async () => {
  const { world, dial, connect } = setUp();
  const failure = new Failure({ exit: 'identity', what: 'rejected' });
  dial.mockResolvedValueOnce({ links: [], failures: [{ nodeAddress: node!, failure }] });
  await connect();
  expect((await connect()).failures).toHaveLength(1);
  world.nowMs += liveStatusLimits.rejectedMs;
  expect((await connect()).links).toHaveLength(1);
});

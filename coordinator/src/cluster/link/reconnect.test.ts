import { DialError } from '@etcd-agent/platform';
import { Fault, LinkError } from '@etcd-agent/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { setNoticeListener } from '../../base/notices.js';
import { system } from '../../base/system.js';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { fakeLink } from '../../testing/fake-agents.js';
import { withProbeListeners } from './connect.js';
import { ResponseLostError, SlowCallError } from './dial-error.js';
import { type AgentConnection, ReconnectingClient, type ReconnectPolicy } from './reconnect.js';

const reset = new LinkError('closed', 'read ECONNRESET', 1006);
const noRoute = new DialError('connect', 'no route', undefined, 'EHOSTUNREACH');
const busy = new Fault('busy', 'this agent is verifying a snapshot');
const restart = { generation: 3, by: 'operator' };
let nowMs: number;
let notices: string[];

beforeEach(() => {
  nowMs = 0;
  notices = [];
  setNoticeListener((text) => notices.push(text));
  vi.spyOn(system.clock, 'monotonicMs').mockImplementation(() => nowMs);
  vi.spyOn(system.clock, 'sleep').mockImplementation(async (ms) => {
    nowMs += ms;
  });
});
afterEach(() => void vi.restoreAllMocks());

/** Fails its first calls with `errors`, and then responds with each call's parameters. */
function connection(...errors: Error[]) {
  let isOpen = true;
  return {
    generation: 3,
    isOpen: () => isOpen,
    close() {
      isOpen = false;
    },
    call: vi.fn(async (_method: string, params: unknown) => {
      await Promise.resolve();
      const error = isOpen ? errors.shift() : reset;
      if (error === reset) isOpen = false;
      if (error !== undefined) throw error;
      return params as never;
    }),
  };
}

function setUp(first = connection(reset), next = connection(), policy: ReconnectPolicy = 'persistent') {
  const dial = vi.fn(async (): Promise<AgentConnection> => next);
  return { first, next, dial, client: new ReconnectingClient('n0', first, dial, policy) };
}

test('pipelined chunks are repeated in order on one new connection, and the operator is notified', async () => {
  const { client, dial, next } = setUp();
  dial.mockRejectedValueOnce(noRoute);
  const chunks = [0, 1, 2].map((offset) => ({ sha256: '', offset }));
  expect(await Promise.all(chunks.map((chunk) => client.call('snapshot.readBinary', chunk)))).toEqual(chunks);
  expect(next.call.mock.calls.map(([, params]) => params)).toEqual(chunks);
  expect(client.reconnections).toBe(1);
  expect(notices).toEqual([
    expect.stringContaining('lost the connection to n0; reconnecting'),
    'reconnected to n0',
  ]);
});

test('an interrupted restart is not repeated, but the next call reconnects', async () => {
  const { client, next } = setUp();
  await expect(client.call('etcd.restart', restart)).rejects.toBeInstanceOf(ResponseLostError);
  await client.call('etcd.trial', {});
  expect(next.call.mock.calls.map(([method]) => method)).toEqual(['etcd.trial']);
});

test('a connection that broke while idle is replaced silently, even for a restart', async () => {
  const { client, first } = setUp();
  first.close();
  expect(await client.call('etcd.restart', restart)).toBe(restart);
  expect(notices).toEqual([]);
});

test('only a repeated call waits for a busy agent, and only until its timeout', async () => {
  await setUp(connection(reset), connection(busy, busy)).client.call('snapshot.ofWal', {});
  await expect(setUp(connection(busy)).client.call('snapshot.ofWal', {})).rejects.toBe(busy);
  const { client } = setUp(connection(reset), connection(busy, busy));
  await expect(client.call('snapshot.ofWal', {}, 100)).rejects.toBe(busy);
});

test.each([
  ['the network is down', noRoute, 'persistent', 60_000],
  [
    'the agent is stopped',
    new DialError('connect', 'refused', undefined, 'ECONNREFUSED'),
    'persistent',
    10_000,
  ],
  ['another server responds', new DialError('identity', 'wrong certificate'), 'persistent', 0],
  ['status cannot reach the agent', noRoute, 'once', 0],
] as const)('if %s, the link waits for a bounded time, and only once', async (_, error, policy, waitedMs) => {
  const { client, dial } = setUp(connection(reset), connection(), policy);
  dial.mockRejectedValue(error);
  for (const method of ['spec.get', 'preflight.end'] as const)
    await expect(client.call(method, {})).rejects.toThrow(`cannot reconnect: ${error.message}`);
  expect(nowMs).toBe(waitedMs);
});

test('a call that breaks every connection fails', async () => {
  const { client, dial } = setUp();
  dial.mockImplementation(async () => connection(reset));
  await expect(client.call('spec.get', {})).rejects.toBe(reset);
  expect(dial).toHaveBeenCalledTimes(5);
});

test('a call survives dropped packets, but is not repeated on a slow agent', async () => {
  await setUp(connection(new LinkError('timeout', 'timed out'), reset)).client.call('spec.get', {});
  const slow = new SlowCallError('timeout', 'timed out');
  await expect(setUp(connection(slow)).client.call('spec.get', {})).rejects.toBe(slow);
});

test('an agent that returns without its spec gets no requests', async () => {
  const { client, next } = setUp(connection(reset), { ...connection(), generation: 0 });
  await expect(client.call('spec.get', {})).rejects.toThrow('has lost configuration');
  expect(next.call).not.toHaveBeenCalled();
});

test('closing the link during a dial fails its calls at once, and closes the late connection', async () => {
  const { client, dial, first, next } = setUp();
  let finishDial = () => {};
  dial.mockReturnValue(
    new Promise((resolve) => {
      finishDial = () => resolve(next);
    }),
  );
  first.close();
  const call = client.call('spec.get', {});
  client.close();
  await expect(call).rejects.toBeInstanceOf(LinkError);
  finishDial();
  await expect.poll(next.isOpen).toBe(false);
});

test('a connectivity check starts over if a reset has closed the listeners', async () => {
  const { client, first } = setUp(connection());
  const link = {
    ...fakeLink(nodeAddresses(1)[0]!, {}),
    call: client.call,
    reconnections: () => client.reconnections,
  };
  const check = vi
    .fn(async () => 'reachable')
    .mockImplementationOnce(async () => {
      first.close();
      return 'blocked';
    });
  expect(await withProbeListeners([link], check)).toBe('reachable');
});

test('a refusal of a repeated call is final', async () => {
  const refusal = new Fault('refused', 'no');
  await expect(setUp(connection(reset), connection(refusal)).client.call('spec.get', {})).rejects.toBe(
    refusal,
  );
});

test('an agent may return without its spec after adopt undo', async () => {
  const { client } = setUp(connection(reset), { ...connection(), generation: 0 });
  expect(await client.call('adopt.undo', {})).toEqual({});
});

/** Tests the RPC client and server over an in-memory channel pair with manual timers. */
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import * as z from 'zod';
import type { CallerRole } from '../enrolment/identity.js';
import { agentMethods } from '../methods.js';
import { channelPair } from '../testing/channel-pair.js';
import { encodeMessage } from './codec.js';
import { Fault, LinkError, rpcFaultCodes } from './faults.js';
import { closeCodes, rpcLimits } from './limits.js';
import { defineMethods, type RpcHandlers } from './method-table.js';
import { type RpcServerEvents, type RpcTimers, rpcClient, serveRpc } from './rpc.js';

const table = defineMethods({
  'echo.text': {
    roles: ['coordinator', 'peer'],
    params: z.strictObject({ text: z.string() }),
    result: z.strictObject({ text: z.string() }),
  },
  'etcd.stop': { roles: ['coordinator'], params: z.strictObject({}), result: z.strictObject({}) },
});
type Table = typeof table;

/** Timers that the test fires manually. */
class ManualTimers implements RpcTimers {
  private readonly waiting = new Set<{ ms: number; fire: () => void }>();
  start(ms: number, fire: () => void) {
    const timer = { ms, fire };
    this.waiting.add(timer);
    return { cancel: () => void this.waiting.delete(timer) };
  }
  get count(): number {
    return this.waiting.size;
  }
  advance(ms: number): void {
    for (const timer of [...this.waiting].filter((each) => each.ms <= ms)) {
      this.waiting.delete(timer);
      timer.fire();
    }
  }
}

interface Setup {
  readonly role?: CallerRole;
  readonly handlers?: Partial<RpcHandlers<Table, undefined>>;
  readonly events?: RpcServerEvents;
}

function link({ role = 'coordinator', handlers = {}, events = {} }: Setup = {}) {
  const [near, far] = channelPair();
  const timers = new ManualTimers();
  const stop = vi.fn(async () => ({}));
  const caller = rpcClient(near, table, timers);
  const own: RpcHandlers<Table, undefined> = {
    'echo.text': async ({ text }) => ({ text }),
    'etcd.stop': stop,
  };
  serveRpc(far, table, role, { ...own, ...handlers }, undefined, events);
  return { near, far, timers, stop, caller };
}

/** Waits for all pending microtasks. */
const settled = () => new Promise<void>((resolve) => setImmediate(resolve));
const never = () => new Promise<never>(() => {});

describe('a call', () => {
  it('resolves with its response', async () => {
    await expect(link().caller.call('echo.text', { text: 'é' })).resolves.toEqual({ text: 'é' });
  });

  it('gets its own response if responses arrive out of order', async () => {
    const release: (() => void)[] = [];
    const { caller } = link({
      handlers: {
        'echo.text': ({ text }) => new Promise((resolve) => release.push(() => resolve({ text }))),
      },
    });
    const calls = ['a', 'b', 'c'].map((text) => caller.call('echo.text', { text }));
    await settled();
    for (const respond of release.reverse()) respond();
    await expect(Promise.all(calls)).resolves.toEqual([{ text: 'a' }, { text: 'b' }, { text: 'c' }]);
  });

  it('receives a fault with its kind, message and hint', async () => {
    const fault = new Fault('refused', 'data dir is not empty', 'Move it aside.');
    const { caller } = link({ handlers: { 'etcd.stop': () => Promise.reject(fault) } });
    await expect(caller.call('etcd.stop', {})).rejects.toMatchObject({
      name: 'Fault',
      kind: 'refused',
      message: 'data dir is not empty',
      hint: 'Move it aside.',
    });
  });

  it('receives an oversized fault message truncated, and the link stays open', async () => {
    const oversized = 'x'.repeat(100_000);
    const { caller, near } = link({
      handlers: { 'etcd.stop': () => Promise.reject(new Fault('failed', oversized, oversized)) },
    });
    await expect(caller.call('etcd.stop', {})).rejects.toMatchObject({
      kind: 'failed',
      message: 'x'.repeat(rpcLimits.messageCharsMax),
    });
    expect(near.closed).toBeUndefined();
  });

  it('treats an unknown fault code from a newer version as internal', async () => {
    const { caller, near, far } = link({ handlers: { 'etcd.stop': never } });
    const call = caller.call('etcd.stop', {});
    await settled();
    expect(near.sent).toHaveLength(1);
    far.send(encodeMessage({ kind: 'failure', id: 1, error: { code: 4999, message: 'new' } }));
    await expect(call).rejects.toMatchObject({ kind: 'internal', message: 'new' });
  });

  it('with invalid parameters is not sent', async () => {
    const { caller, near } = link();
    await expect(caller.call('echo.text', { text: 1 } as never)).rejects.toThrow();
    expect(near.sent).toEqual([]);
  });

  it('larger than a frame is not sent and leaks no timer', async () => {
    const { caller, near, timers } = link();
    await expect(caller.call('echo.text', { text: 'x'.repeat(rpcLimits.frameBytesMax) })).rejects.toThrow(
      RangeError,
    );
    expect(near.sent).toEqual([]);
    expect(timers.count).toBe(0);
    await expect(caller.call('echo.text', { text: 'small' })).resolves.toEqual({ text: 'small' });
  });

  it('with an invalid response fails without quoting the response', async () => {
    const { caller, far } = link({ handlers: { 'echo.text': never } });
    const call = caller.call('echo.text', { text: '' });
    far.send(encodeMessage({ kind: 'result', id: 1, result: { text: ['secret value'] } }));
    const error = await call.catch((each: unknown) => each as Fault);
    expect(error).toMatchObject({
      kind: 'internal',
      message: expect.stringContaining('invalid response to'),
    });
    expect((error as Fault).message).not.toContain('secret value');
  });

  it('times out without a response, and the late response is ignored', async () => {
    let respond = () => {};
    const { caller, timers, near } = link({
      handlers: { 'etcd.stop': () => new Promise((resolve) => (respond = () => resolve({}))) },
    });
    const call = caller.call('etcd.stop', {}, 1_000);
    await settled();
    timers.advance(999);
    timers.advance(1_000);
    await expect(call).rejects.toMatchObject({ name: 'LinkError', kind: 'timeout' });
    respond();
    await settled();
    expect(near.closed).toBeUndefined();
    await expect(caller.call('echo.text', { text: 'next' })).resolves.toEqual({ text: 'next' });
  });

  it('cancels its timer when the response arrives', async () => {
    const { caller, timers } = link();
    await caller.call('echo.text', { text: 'a' });
    expect(timers.count).toBe(0);
  });

  it('rejects when the link closes, as do all later calls', async () => {
    const { caller, far, timers } = link({ handlers: { 'etcd.stop': never } });
    const calls = [caller.call('etcd.stop', {}), caller.call('etcd.stop', {})];
    await settled();
    far.close(closeCodes.goingAway, 'stopping');
    for (const outcome of await Promise.allSettled(calls)) {
      expect(outcome).toMatchObject({ reason: { kind: 'closed', message: 'stopping', closeCode: 1001 } });
    }
    await expect(caller.call('echo.text', { text: 'a' })).rejects.toBeInstanceOf(LinkError);
    expect(timers.count).toBe(0);
  });

  it('above the in-flight limit is not sent, and calls succeed again once others finish', async () => {
    const release: (() => void)[] = [];
    const { caller, near } = link({
      handlers: { 'etcd.stop': () => new Promise((resolve) => release.push(() => resolve({}))) },
    });
    const calls = Array.from({ length: rpcLimits.requestsInFlightMax }, () => caller.call('etcd.stop', {}));
    await expect(caller.call('etcd.stop', {})).rejects.toMatchObject({ kind: 'overloaded' });
    await settled();
    expect(near.sent).toHaveLength(rpcLimits.requestsInFlightMax);
    for (const respond of release) respond();
    await Promise.all(calls);
    await expect(caller.call('echo.text', { text: 'a' })).resolves.toEqual({ text: 'a' });
  });

  it.each(['', 'hello', '[]', 'null', '{"jsonrpc":"2.0","id":1,"method":"etcd.stop","params":{}}'])(
    'rejects immediately and closes the link with 4400 if it receives %j as a response',
    async (frame) => {
      const { caller, near, far } = link({ handlers: { 'etcd.stop': never } });
      const call = caller.call('etcd.stop', {});
      far.send(frame);
      await expect(call).rejects.toMatchObject({ kind: 'closed', closeCode: closeCodes.malformed });
      await settled();
      expect(near.closed?.code).toBe(4400);
    },
  );

  it('settles on any text or JSON response and never returns an invalid result', async () => {
    const frames = fc.oneof(
      fc.string(),
      fc.json(),
      fc.json().map((body) => `{"jsonrpc":"2.0","id":1,"result":${body}}`),
    );
    await fc.assert(
      fc.property(frames, async (frame) => {
        const { caller, far } = link({ handlers: { 'etcd.stop': never } });
        const call = caller.call('etcd.stop', {});
        far.send(frame);
        const outcome = await Promise.allSettled([call]);
        if (outcome[0].status === 'fulfilled') expect(outcome[0].value).toEqual({});
      }),
    );
  });
});

describe('the RPC server', () => {
  it('rejects an unauthorised role before it validates the parameters', async () => {
    const onRefused = vi.fn();
    const { caller, near, stop } = link({ role: 'peer', events: { onRefused } });
    await expect(caller.call('etcd.stop', {})).rejects.toMatchObject({ kind: 'unauthorised' });
    near.send('{"jsonrpc":"2.0","id":9,"method":"etcd.stop","params":{"odd":1}}');
    await settled();
    expect(stop).not.toHaveBeenCalled();
    expect(onRefused.mock.calls).toEqual([
      ['etcd.stop', 'unauthorised'],
      ['etcd.stop', 'unauthorised'],
    ]);
    await expect(caller.call('echo.text', { text: 'a' })).resolves.toEqual({ text: 'a' });
  });

  it.each([
    'etcd.start',
    'Echo.text',
    'echo.text ',
    '__proto__',
    'constructor',
    'toString',
    'hasOwnProperty',
    'valueOf',
  ])('rejects the unknown method %j', async (method) => {
    const onRefused = vi.fn();
    const { near, far } = link({ events: { onRefused } });
    near.send(JSON.stringify({ jsonrpc: '2.0', id: 1, method, params: {} }));
    await settled();
    expect(JSON.parse(far.sent[0]!)).toMatchObject({ id: 1, error: { code: rpcFaultCodes.unknownMethod } });
    expect(onRefused).toHaveBeenCalledWith(method, 'unknownMethod');
    expect(far.closed).toBeUndefined();
  });

  it('reports invalid parameters by name without quoting their values', async () => {
    const { near, far, stop } = link();
    near.send('{"jsonrpc":"2.0","id":1,"method":"echo.text","params":{"text":31337,"extra":"hunter2"}}');
    near.send('{"jsonrpc":"2.0","id":2,"method":"etcd.stop","params":{"__proto__":{"a":1},"force":true}}');
    await settled();
    const [first, second] = far.sent.map((frame) => JSON.parse(frame));
    expect(first.error).toMatchObject({
      code: rpcFaultCodes.invalidParams,
      message: expect.stringContaining('text:'),
    });
    expect(first.error.message).toContain('extra');
    expect(far.sent.join()).not.toMatch(/31337|hunter2/);
    expect(second.error.code).toBe(rpcFaultCodes.invalidParams);
    expect(stop).not.toHaveBeenCalled();
  });

  it.each([
    ['throws', () => Promise.reject(new Error('/root/key.pem: -----BEGIN EC PRIVATE KEY-----'))],
    ['throws a non-Error value', () => Promise.reject('-----BEGIN EC PRIVATE KEY-----')],
    [
      'throws synchronously',
      () => {
        throw new TypeError('-----BEGIN EC PRIVATE KEY-----');
      },
    ],
    ['returns an invalid result', async () => ({ key: '-----BEGIN EC PRIVATE KEY-----' }) as never],
    ['returns undefined', async () => undefined as never],
  ])('passes the error details to onError, not to the caller, if a handler %s', async (_how, handler) => {
    const onError = vi.fn();
    const { caller, far } = link({ handlers: { 'etcd.stop': handler }, events: { onError } });
    await expect(caller.call('etcd.stop', {})).rejects.toMatchObject({ kind: 'internal' });
    expect(onError).toHaveBeenCalledOnce();
    expect(far.sent.join()).not.toContain('PRIVATE KEY');
    await expect(caller.call('echo.text', { text: 'a' })).resolves.toEqual({ text: 'a' });
  });

  it('returns an internal fault if a result is larger than a frame', async () => {
    const onError = vi.fn();
    const { caller } = link({
      handlers: { 'echo.text': async () => ({ text: 'x'.repeat(rpcLimits.frameBytesMax) }) },
      events: { onError },
    });
    await expect(caller.call('echo.text', { text: '' })).rejects.toMatchObject({ kind: 'internal' });
    expect(onError).toHaveBeenCalledWith('echo.text', expect.any(RangeError));
  });

  it('responds with busy above the in-flight limit until handlers finish', async () => {
    const onRefused = vi.fn();
    const release: (() => void)[] = [];
    const { near, far } = link({
      handlers: { 'etcd.stop': () => new Promise((resolve) => release.push(() => resolve({}))) },
      events: { onRefused },
    });
    const sendRequest = (id: number) =>
      near.send(encodeMessage({ kind: 'request', id, method: 'etcd.stop', params: {} }));
    for (let id = 0; id < rpcLimits.requestsInFlightMax + 2; id += 1) sendRequest(id);
    await settled();
    expect(far.sent.map((frame) => JSON.parse(frame).error.code)).toEqual([
      rpcFaultCodes.busy,
      rpcFaultCodes.busy,
    ]);
    expect(release).toHaveLength(rpcLimits.requestsInFlightMax);
    expect(onRefused).toHaveBeenCalledTimes(2);
    for (const respond of release.splice(0)) respond();
    await settled();
    sendRequest(99);
    await settled();
    expect(release).toHaveLength(1);
  });

  it('closes the link with 4400 on a frame that is not a request, and ignores later frames', async () => {
    for (const frame of ['', '{', '[]', '{"jsonrpc":"2.0","id":1,"result":{}}']) {
      const onRefused = vi.fn();
      const { near, far, stop } = link({ events: { onRefused } });
      near.send(frame);
      near.send(encodeMessage({ kind: 'request', id: 2, method: 'etcd.stop', params: {} }));
      await settled();
      expect(far.closed?.code).toBe(4400);
      expect(near.closed?.code).toBe(4400);
      expect(stop).not.toHaveBeenCalled();
      expect(onRefused.mock.calls).toEqual([['?', 'malformed']]);
    }
  });

  it('sends no response if the link closed while the handler was running', async () => {
    let respond = () => {};
    const { near, far, caller } = link({
      handlers: { 'etcd.stop': () => new Promise((resolve) => (respond = () => resolve({}))) },
    });
    const call = caller.call('etcd.stop', {}).catch(() => {});
    await settled();
    near.close(closeCodes.normal, '');
    await call;
    respond();
    await settled();
    expect(far.sent).toEqual([]);
  });

  it("with the agent's methods handles any frame and runs no handler for an unauthorised role", async () => {
    const run = vi.fn(async () => ({}) as never);
    const handlers = Object.fromEntries(Object.keys(agentMethods).map((name) => [name, run])) as never;
    const allowed = (role: CallerRole) =>
      Object.entries(agentMethods).flatMap(([name, { roles }]) =>
        (roles as readonly CallerRole[]).includes(role) ? [name] : [],
      );
    const method = fc.oneof(
      fc.constantFrom(...Object.keys(agentMethods), '__proto__', 'constructor', 'toString'),
      fc.string(),
    );
    const params = fc.oneof(fc.jsonValue(), fc.object(), fc.constant({}));
    const frames = fc.oneof(
      fc.string({ unit: 'binary' }),
      fc.json(),
      fc
        .record({ jsonrpc: fc.constant('2.0'), id: fc.nat(), method, params })
        .map((body) => JSON.stringify(body)),
    );
    await fc.assert(
      fc.property(frames, fc.constantFrom<CallerRole>('coordinator', 'peer'), async (frame, role) => {
        run.mockClear();
        const onError = vi.fn();
        const [near, far] = channelPair();
        serveRpc(far, agentMethods, role, handlers, undefined, { onError });
        near.send(frame);
        await settled();
        // Each frame either gets exactly one response or closes the link.
        expect(far.sent.length + (far.closed?.code === 4400 ? 1 : 0)).toBe(1);
        if (run.mock.calls.length > 0) expect(allowed(role)).toContain(JSON.parse(frame).method);
      }),
      { numRuns: 300 },
    );
  });
});

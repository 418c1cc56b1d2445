import { randomUUID } from 'node:crypto';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { KeptReplays, replayName } from './kept-replays.js';

function setUp() {
  const stored = new Set<StoredSnapshot>();
  const spec: { etcd: object; hold?: object } = { etcd: {} };
  const node = { etcdVersion: '3.5.30', isIntact: true };
  const store = {
    hasIntact: async () => node.isIntact,
    remove: async (each: StoredSnapshot) => stored.delete(each),
  };
  const started: AbortSignal[] = [];
  const gate = { opened: Promise.resolve() };
  const replays = new KeptReplays(
    {
      store: { spec: async () => spec },
      installedEtcd: async () => node.etcdVersion,
      chance: { uuid: randomUUID },
    } as never,
    {
      finder: { list: async () => [...stored].map((snapshot) => ({ store, snapshot })) },
    } as never,
    async (request, id, signal) => {
      started.push(signal);
      await gate.opened;
      const snapshot = { name: replayName(request, 7, id), sha256: randomUUID() } as StoredSnapshot;
      stored.add(snapshot);
      return { snapshot, revision: 7 };
    },
  );
  const request = { sha256: 'a', target: { revision: 7, index: 0 }, reuse: true };
  const keep = (more = {}, caller = AbortSignal.abort()) =>
    replays.keep({ ...request, requestId: randomUUID(), ...more }, caller);
  return { stored, spec, started, gate, keep, node, replays, request };
}

test.each([
  ['a revision', 1, {}],
  ['the end of the log', 2, { target: 'end' }],
  ['the end of the log after a reconnect', 1, { target: 'end', requestId: 'same' }],
  ['a test of the archive', 2, { reuse: false }],
])('two requests for %s cause %i replays', async (_, count, request) => {
  const { keep, started } = setUp();
  await keep(request);
  expect((await keep(request)).revision).toBe(7);
  expect(started).toHaveLength(count);
});

test('a replay outlives its caller, until another one is requested', async () => {
  const { keep, started, gate } = setUp();
  gate.opened = new Promise(() => {});
  const caller = new AbortController();
  void keep({}, caller.signal);
  await expect.poll(() => started).toHaveLength(1);
  await expect(keep({ sha256: 'b' })).rejects.toMatchObject({ kind: 'busy' });
  caller.abort();
  expect(started[0]!.aborted).toBe(false);
  await expect(keep({ sha256: 'b' })).rejects.toMatchObject({ kind: 'busy' });
  expect(started[0]!.aborted).toBe(true);
});

test.each([
  ['revision', { target: { revision: 8, index: 0 } }],
  ['raft index', { target: { revision: 7, index: 9 } }],
  ['snapshot', { sha256: 'b' }],
  ['uploaded log', { uploaded: { sha256: 'c' } }],
  ['selection of keys', { keys: { prefix: 'YQ==' } }],
])('a result is not reused for another %s', async (_, request) => {
  const { keep } = setUp();
  const first = await keep();
  expect((await keep(request)).snapshot).not.toBe(first.snapshot);
});

test('a result is not reused after a change of the etcd version or the quota, or if it is damaged', async () => {
  const { keep, node, spec, started } = setUp();
  await keep();
  node.etcdVersion = '3.6.0';
  await keep();
  spec.etcd = { quotaBackendBytes: 1 };
  await keep();
  node.isIntact = false;
  await keep();
  expect(started).toHaveLength(4);
});

test('a replay that a connected caller has joined is stopped only when the agent closes', async () => {
  const { keep, started, gate, replays } = setUp();
  gate.opened = new Promise(() => {});
  void keep();
  void keep({}, new AbortController().signal);
  await expect(keep({ sha256: 'b' })).rejects.toMatchObject({ kind: 'busy' });
  await expect.poll(() => started, { interval: 1 }).toMatchObject([{ aborted: false }]);
  replays.close();
  expect(started).toMatchObject([{ aborted: true }]);
  await expect(keep()).rejects.toMatchObject({ kind: 'busy' });
});

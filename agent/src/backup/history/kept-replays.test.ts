import { randomUUID } from 'node:crypto';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { KeptReplays, replayName } from './kept-replays.js';

function setUp() {
  const stored = new Set<StoredSnapshot>();
  const spec: { etcd: object; hold?: object } = { etcd: {} };
  const store = {
    list: async () => [...stored],
    hasIntact: async () => true,
    remove: async (each: StoredSnapshot) => stored.delete(each),
  };
  const started: AbortSignal[] = [];
  const gate = { opened: Promise.resolve() };
  const replays = new KeptReplays(
    { store: { spec: async () => spec }, installedEtcd: async () => '3.5.30' } as never,
    { store: async () => store, isBeingRead: () => false } as never,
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
  return { stored, spec, started, gate, keep };
}

test.each([
  ['a revision', 1, {}],
  ['the end of the log', 2, { target: 'end' }],
  ['the end of the log after a reconnect', 1, { target: 'end', requestId: 'same' }],
  ['a test of the archive', 2, { reuse: false }],
])('two requests for %s cause %i replays, and leave one result', async (_, count, request) => {
  const { keep, started, stored } = setUp();
  await keep(request);
  expect((await keep(request)).revision).toBe(7);
  expect(started).toHaveLength(count);
  expect(stored.size).toBe(1);
});

test('a result stays while its caller is connected or a restore is unfinished', async () => {
  const { keep, stored, spec } = setUp();
  await keep({ sha256: 'a' }, new AbortController().signal);
  await keep({ sha256: 'b' });
  spec.hold = {};
  await keep({ sha256: 'c' });
  expect(stored.size).toBe(3);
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

import { Server } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { Preflight } from './preflight.js';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

function connection() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const servers = vi.spyOn(Server.prototype, 'listen').mock.contexts as Server[];
  const closeListeners: (() => void)[] = [];
  const preflight = new Preflight(
    {} as never,
    { onClose: (each: () => void) => closeListeners.push(each) } as never,
  );
  return {
    preflight,
    listen: () => preflight.listen({ host: '127.0.0.1', port: 0 }, 'nonce', false),
    disconnect: () => closeListeners[0]!(),
    openPorts: () => servers.filter(({ listening }) => listening).length,
  };
}

test.each<[string, (each: ReturnType<typeof connection>) => unknown]>([
  ['the check finishes', ({ preflight }) => preflight.end()],
  ['the coordinator disconnects', ({ disconnect }) => disconnect()],
  ['a minute has passed', () => vi.advanceTimersByTime(60_000)],
])("etcd's ports are released when %s", async (_, event) => {
  const each = connection();
  await Promise.all([each.listen(), each.listen()]);
  expect(each.openPorts()).toBe(2);
  await event(each);
  expect(each.openPorts()).toBe(0);
});

test('a port is released if the coordinator disconnects while it is being opened', async () => {
  const { listen, disconnect, openPorts } = connection();
  const opening = listen();
  disconnect();
  expect([(await opening).kind, openPorts()]).toEqual(['failed', 0]);
});

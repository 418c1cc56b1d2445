import type { Clock, NotifyDelivery } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { type NotifierOptions, startNotifier } from './notify-systemd.js';

const watchdogMs = 90_000;

/** Starts a notifier on a clock that advances one second per step, and records its messages as [second, message]. */
function startTestNotifier(change: Partial<NotifierOptions> = {}) {
  const messages: [number, Record<string, string>][] = [];
  const logged: string[] = [];
  let nowMs = 0;
  let wake = () => {};
  const clock: Clock = {
    now: () => new Date(nowMs),
    monotonicMs: () => nowMs,
    sleep: (ms, signal) =>
      new Promise((resolve, reject) => {
        expect(ms).toBeLessThanOrEqual(1_000);
        const abort = () => reject(new Error('aborted'));
        signal?.addEventListener('abort', abort, { once: true });
        wake = () => {
          signal?.removeEventListener('abort', abort);
          resolve();
        };
      }),
  };
  const state = {
    heartbeatMs: () => nowMs,
    status: 'healthy',
    disk: undefined as string | undefined,
    delivery: 'confirmed' as NotifyDelivery,
  };
  const log = (_fields: object | string, message?: string) => logged.push(message ?? '');
  const notifier = startNotifier({
    clock,
    log: { warn: log, error: log },
    notify: async (message) => {
      messages.push([nowMs / 1_000, { ...message }]);
      return state.delivery;
    },
    watchdogMs,
    heartbeats: () => [{ loop: 'healing', atMs: state.heartbeatMs() }],
    statusLine: () => state.status,
    waitingForDisk: () => state.disk,
    ...change,
  });
  const settle = () => new Promise((resolve) => setImmediate(resolve));
  return {
    notifier,
    messages,
    logged,
    state,
    async seconds(count: number) {
      for (let each = 0; each < count; each += 1) {
        await settle();
        nowMs += 1_000;
        wake();
        await settle();
      }
    },
    pings: () => messages.filter(([, message]) => message.WATCHDOG === '1').map(([second]) => second),
  };
}

test('READY is sent immediately and with every ping, three times per watchdog interval', async () => {
  const { messages, pings, seconds } = startTestNotifier();
  await seconds(100);
  expect(messages[0]).toEqual([0, { READY: '1', WATCHDOG: '1', STATUS: 'healthy' }]);
  expect(messages.every(([, message]) => message.READY === '1')).toBe(true);
  expect(pings()).toEqual([0, 30, 60, 90]);
});

test.each<[NotifyDelivery, number[]]>([
  ['lost', [0, 30, 31, 32, 33, 34, 35, 36, 66]],
  ['unknown', [0, 30, 33, 36, 66]],
])('a ping whose delivery is %s is repeated until systemd confirms one', async (delivery, expected) => {
  const { pings, seconds, state } = startTestNotifier();
  await seconds(20);
  state.delivery = delivery;
  await seconds(15);
  state.delivery = 'confirmed';
  await seconds(35);
  expect(pings()).toEqual(expected);
});

test('a status change is sent promptly, and frequent changes are throttled', async () => {
  const { messages, state, seconds } = startTestNotifier();
  await seconds(10);
  state.status = 'repairing';
  await seconds(1);
  expect(messages.at(-1)).toEqual([11, expect.objectContaining({ STATUS: 'repairing' })]);
  const before = messages.length;
  for (let at = 0; at < 30; at += 1) {
    state.status = `repairing ${at}`;
    await seconds(1);
  }
  expect(messages.length - before).toBeLessThanOrEqual(10);
});

test('a stalled loop stops the watchdog pings and is reported in the status and the log', async () => {
  const { messages, logged, state, pings, seconds } = startTestNotifier();
  await seconds(5);
  state.heartbeatMs = () => 5_000;
  await seconds(600);
  const last = pings().at(-1)!;
  expect(last).toBeGreaterThan(5 + 2 * 90);
  expect(last).toBeLessThanOrEqual(5 + 3 * 90);
  expect(messages.at(-1)![1]).toEqual({ STATUS: expect.stringContaining('watchdog will restart') });
  expect(logged).toHaveLength(1);
});

test('a clock jump, such as after a machine is suspended, is not treated as a hang', async () => {
  const { messages, logged, state, seconds } = startTestNotifier();
  await seconds(5);
  state.heartbeatMs = () => -3_600_000;
  await seconds(3);
  const before = messages.length;
  state.heartbeatMs = () => 8_000;
  await seconds(60);
  expect(logged).toEqual([]);
  expect(messages.length).toBeGreaterThan(before);
});

test('pings continue while a loop is blocked on disk I/O, because a restart would not help', async () => {
  const { messages, state, pings, seconds } = startTestNotifier();
  state.heartbeatMs = () => 0;
  state.disk = 'libuv-worker';
  await seconds(600);
  expect(pings().at(-1)).toBeGreaterThan(565);
  expect(messages.at(-1)![1].STATUS).toContain('blocked on disk I/O');
});

test('STOPPING is the last message sent', async () => {
  const { messages, notifier, seconds } = startTestNotifier();
  await seconds(3);
  await notifier.stop();
  await seconds(100);
  expect(messages.at(-1)).toEqual([3, { STOPPING: '1', STATUS: expect.any(String) }]);
});

test('a failing notification is logged once and retried', async () => {
  let tries = 0;
  const { logged, seconds } = startTestNotifier({
    notify: async () => {
      tries += 1;
      throw new Error('systemd-notify could not be started');
    },
  });
  await seconds(100);
  expect(tries).toBeGreaterThan(3);
  expect(logged).toHaveLength(1);
});

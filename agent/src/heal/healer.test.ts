import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Clock, linuxFiles, silentLogger } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import type { AgentHost } from '../host/agent-host.js';
import { Mutex } from '../host/mutex.js';
import type { WalTracker } from '../member/data/wal-tracker.js';
import { Healer } from './healer.js';

/**
 * Returns the time of the first observation when `rest` is called at startup. The fake clock advances only during
 * sleeps.
 */
async function firstPollMs(disconnects: boolean): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'healer-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  let nowMs = 0;
  const clock: Clock = {
    now: () => new Date(nowMs),
    monotonicMs: () => nowMs,
    async sleep(ms, signal) {
      await nextTurn();
      signal?.throwIfAborted();
      nowMs += ms;
    },
  };
  let onPoll = (_: number) => {};
  const first = new Promise<number>((resolve) => {
    onPoll = resolve;
  });
  const host = {
    clock,
    files: linuxFiles,
    log: silentLogger,
    paths: { events: join(directory, 'events.jsonl') },
    heal: {
      read: async () => ({}),
      journal: async () => undefined,
      remembered: async () => ({ members: [] }),
    },
    services: { onChange: () => () => {} },
    peers: { close() {} },
    store: {
      trial: async () => undefined,
      async spec() {
        onPoll(nowMs);
      },
    },
  } as unknown as AgentHost;
  const healer = await Healer.open(
    host,
    () => undefined,
    new Mutex(),
    () => {},
    {} as WalTracker,
  );
  const disconnect = healer.rest();
  healer.start();
  if (disconnects) disconnect();
  const atMs = await first;
  await healer.close();
  return atMs;
}

test('healing starts 500 ms after the coordinator that bootstrapped the node disconnects, or after 10 s if it stays connected', async () => {
  expect(await firstPollMs(true)).toBe(500);
  expect(await firstPollMs(false)).toBe(10_000);
});

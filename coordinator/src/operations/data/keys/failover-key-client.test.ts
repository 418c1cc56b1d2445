import type { Clock } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { FailoverKeyClient } from './failover-key-client.js';

test.each([
  ['is only slow', true, 'refused'],
  ['has no quorum', false, 'noQuorum'],
])('if the cluster %s, a request is retried for 30 s before it fails', async (_, commits, exit) => {
  let nowMs = 0;
  const sleep = async (ms: number) => {
    nowMs += ms;
  };
  const health = { kind: 'unhealthy', why: 'timeout' } as const;
  const endpoints = [{ name: 'etcd0', endpoint: 'https://127.0.0.1:1', health, status: undefined, commits }];
  const client = new FailoverKeyClient({
    observe: async () => ({ endpoints, members: undefined }),
    credentials: { ca: '', cert: '', key: '' },
    responseBytesMax: 1,
    clock: { monotonicMs: () => nowMs, now: () => new Date(nowMs), sleep } satisfies Clock,
  });
  await expect(client.call(async () => {})).rejects.toMatchObject({ parts: { exit } });
  expect(nowMs).toBe(30_000);
});

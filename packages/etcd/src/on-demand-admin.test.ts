import { expect, onTestFinished, test, vi } from 'vitest';
import type { EtcdAdmin } from './admin.js';
import type { EtcdConnection } from './etcd3-client.js';
import { OnDemandAdmin } from './on-demand-admin.js';

function world() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const counts = { opened: 0, open: 0, released: 0 };
  const admin = {
    lock: async () => ({ kind: 'held', release: async () => void counts.released++ }),
    close: () => void counts.open--,
  };
  const client = new OnDemandAdmin({ endpoint: 'https://127.0.0.1:1' } as EtcdConnection, async () => {
    counts.opened++;
    counts.open++;
    return admin as unknown as EtcdAdmin;
  });
  return { counts, client };
}

test('consecutive calls share a connection, which is closed afterward', async () => {
  const { counts, client } = world();
  await client.use(async () => {});
  const slow = client.use(() => new Promise((resolve) => setTimeout(resolve, 5_000)));
  await vi.advanceTimersByTimeAsync(4_000);
  expect(counts).toMatchObject({ opened: 1, open: 1 });
  await vi.advanceTimersByTimeAsync(2_000);
  await slow;
  expect(counts.open).toBe(0);
  await client.use(async () => {});
  expect(counts).toMatchObject({ opened: 2, open: 1 });
});

test('a lock keeps its connection until it is released', async () => {
  const { counts, client } = world();
  const held = await client.lock('key', 'owner', 30);
  await vi.advanceTimersByTimeAsync(29_000);
  expect(counts.open).toBe(1);
  if (held.kind === 'held') await held.release();
  await vi.advanceTimersByTimeAsync(500);
  expect(counts).toEqual({ opened: 1, open: 0, released: 1 });
});

test('a lock that is never released gives up its connection when the lease expires', async () => {
  const { counts, client } = world();
  await client.lock('key', 'owner', 30);
  await vi.advanceTimersByTimeAsync(31_000);
  expect(counts.open).toBe(0);
});

import { GrpcError } from '@etcd-agent/platform';
import { expect, test } from 'vitest';
import { liveStatusLimits } from './limits.js';
import { MemberConnections } from './member-connections.js';

function setUp() {
  const world = { nowMs: 0, opened: 0, open: 0, writes: 0, errors: [] as GrpcError[] };
  const open = () => {
    world.opened += 1;
    world.open += 1;
    return {
      async call(path: string) {
        if (path.endsWith('DeleteRange')) world.writes += 1;
        if (world.errors.length > 0) throw world.errors.shift();
        return new Uint8Array(0);
      },
      close: () => void world.open--,
    };
  };
  const connections = new MemberConnections(open, () => world.nowMs);
  const member = (cert = 'first') => {
    connections.closeExpired();
    return connections.connect({
      endpoint: 'https://127.0.0.1:2379',
      ca: 'ca',
      cert,
      key: 'key',
      deadlineMs: 5_000,
    });
  };
  return { world, connections, member };
}

test('successive status polls reuse one etcd connection and the result of one test write until the connection is old', async () => {
  const { world, connections, member } = setUp();
  for (const stepMs of [0, 2_000, 2_000, liveStatusLimits.reuseMs]) {
    world.nowMs += stepMs;
    const reader = member();
    await reader.probeWrite();
    reader.close();
  }
  expect(world).toMatchObject({ opened: 2, open: 1, writes: 2 });
  await member('renewed').status();
  expect(world.opened).toBe(3);
  connections.closeExpired(0);
  expect(world.open).toBe(0);
});

test('a member that restarted between two observations is not reported as down', async () => {
  const { world, member } = setUp();
  await member().status();
  world.errors = [new GrpcError(14, 'the connection was closed')];
  await member().status();
  member();
  expect(world).toMatchObject({ opened: 2, open: 1 });
});

test('a timeout is not retried, and the next observation uses a new connection', async () => {
  const { world, member } = setUp();
  await member().status();
  world.errors = [new GrpcError(4, 'context deadline exceeded after 5000 ms')];
  await expect(member().status()).rejects.toMatchObject({ kind: 'deadline' });
  await member().status();
  expect(world).toMatchObject({ opened: 2, open: 1 });
});

test.each([
  [new GrpcError(3, 'etcdserver: request is too large'), 2],
  [new GrpcError(7, 'etcdserver: permission denied'), 1],
])('a test write that fails with %s is sent %i times in two observations', async (error, writes) => {
  const { world, member } = setUp();
  world.errors = [error, error];
  await expect(member().probeWrite()).rejects.toThrow();
  await expect(member().probeWrite()).rejects.toThrow();
  expect(world.writes).toBe(writes);
});

import { expect, test } from 'vitest';
import { SnapshotGrants } from './snapshot-grants.js';

const peer = { name: 'etcd1', certificateSha256: 'aa' };

function setUp() {
  const time = { nowMs: 5_000 };
  const grants = new SnapshotGrants({ monotonicMs: () => time.nowMs });
  grants.set({ sha256: 'granted', peer, idleMs: 100 });
  return { time, grants };
}

test.each([
  ['snapshot', 'other', peer],
  ['node', 'granted', { ...peer, name: 'etcd2' }],
  ['certificate', 'granted', { ...peer, certificateSha256: 'bb' }],
])('a grant does not cover another %s', (_, sha256, reader) => {
  expect(() => setUp().grants.use(sha256, reader)).toThrow('no grant');
});

test('a grant lasts while it is used, and expires when it is idle', () => {
  const { time, grants } = setUp();
  for (const idleMs of [99, 99]) {
    time.nowMs += idleMs;
    grants.use('granted', peer);
  }
  time.nowMs += 100;
  expect(() => grants.use('granted', peer)).toThrow('no grant');
});

test('a grant without idle time revokes the earlier one', () => {
  const { grants } = setUp();
  grants.set({ sha256: 'granted', peer, idleMs: 0 });
  expect(() => grants.use('granted', peer)).toThrow('no grant');
});

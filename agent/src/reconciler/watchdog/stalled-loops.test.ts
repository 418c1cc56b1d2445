import { expect, test } from 'vitest';
import { findLoopStall } from './stalled-loops.js';

const heartbeats = (localMs: number, healingMs: number) => [
  { loop: 'local files', atMs: localMs },
  { loop: 'healing', atMs: healingMs },
];
const noDiskWait = () => undefined;

test('no stall is reported while the loops run, even if the disk is slow', () => {
  expect(findLoopStall(heartbeats(900, 500), 1_000, 500, () => 'libuv-worker')).toEqual({ kind: 'none' });
});

test('a single stalled loop is reported as a hang, and every stalled loop is named', () => {
  expect(findLoopStall(heartbeats(999, 400), 1_000, 500, noDiskWait)).toEqual({
    kind: 'hangs',
    why: expect.stringContaining('from the healing loop for'),
  });
  expect(findLoopStall(heartbeats(0, 0), 1_000, 500, noDiskWait)).toMatchObject({
    kind: 'hangs',
    why: expect.stringMatching(/local files.*healing/),
  });
});

test('a loop blocked on disk I/O is not reported as a hang', () => {
  expect(findLoopStall(heartbeats(0, 999), 1_000, 500, () => 'libuv-worker')).toEqual({
    kind: 'waitsForDisk',
    why: expect.stringContaining('libuv-worker'),
  });
});

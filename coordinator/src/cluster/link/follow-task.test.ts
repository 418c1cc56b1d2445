import { Fault, LinkError } from '@etcd-agent/protocol';
import { beforeEach, expect, test, vi } from 'vitest';
import { system } from '../../base/system.js';
import { followTaskProgress } from './follow-task.js';

beforeEach(() => {
  const sleep = vi.spyOn(system.clock, 'sleep').mockResolvedValue();
  return () => sleep.mockRestore();
});

function follow(error: Error, task: Promise<string>, note = vi.fn()) {
  const call = vi.fn().mockResolvedValueOnce({ task: 'copying', writtenBytes: 0 }).mockRejectedValue(error);
  return followTaskProgress({ nodeAddress: { name: 'n0' }, call } as never, { note } as never, task);
}

test('a long call shows its progress, and fails once the agent cannot read its disk', async () => {
  const note = vi.fn();
  const timeout = new LinkError('timeout', 'timed out');
  await expect(follow(timeout, new Promise(() => {}), note)).rejects.toBe(timeout);
  expect(note).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('n0: copying'));
});

test('a long call succeeds if the agent fails to report its progress', async () => {
  const task = new Promise<string>((resolve) => setImmediate(resolve, 'copied'));
  expect(await follow(new Fault('failed', 'I/O error'), task)).toBe('copied');
});

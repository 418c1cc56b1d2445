import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { PhaseReporter } from '../../base/progress.js';
import { createProgressReporter, printNotice } from './progress.js';
import * as streams from './streams.js';

let lines: string[];

beforeEach(() => {
  lines = [];
  vi.useFakeTimers();
  vi.stubEnv('TERM', 'dumb');
  vi.spyOn(streams, 'writeStderr').mockImplementation((text) => void lines.push(text.trimEnd()));
});

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

function upload(seconds: number): Promise<void> {
  return createProgressReporter().phase('Upload', async ({ note }) => {
    for (let percent = 0; percent < 100; percent++) {
      for (const host of ['etcd0', 'etcd1', 'etcd2']) note(`${host}: ${percent}%`);
      await vi.advanceTimersByTimeAsync(seconds * 10);
    }
  });
}

it('without a terminal, a short transfer to three hosts prints only its start and its end', async () => {
  await upload(4);
  await vi.runAllTimersAsync();
  expect(lines).toEqual(['Upload ...', 'Upload: done (4.0 s)']);
});

it('without a terminal, a transfer of 100 s prints its current progress four times', async () => {
  await upload(100);
  expect(lines.slice(1, -1)).toEqual(['  etcd2: 4%', '  etcd2: 14%', '  etcd2: 34%', '  etcd2: 74%']);
});

it('a wait prints its reason once, and a new reason within a minute, however long it has lasted', async () => {
  await createProgressReporter().phase('Wait', async ({ note }) => {
    for (let index = 0; index < 10; index++) {
      for (let poll = 0; poll < 60; poll++) {
        note(`waiting for etcd${index}`);
        await vi.advanceTimersByTimeAsync(1_000);
      }
      expect(lines).toHaveLength(index + 2);
      expect(lines.at(-1)).toBe(`  waiting for etcd${index}`);
    }
  });
});

it('a failed phase prints every notice, and no note after its error', async () => {
  let report: PhaseReporter | undefined;
  const failing = createProgressReporter().phase('Upload', async (reporter) => {
    report = reporter;
    reporter.note('etcd0: 10%');
    printNotice('reconnecting to etcd0');
    throw new Error('connection reset');
  });
  await expect(failing).rejects.toThrow('connection reset');
  report?.note('etcd1: 20%');
  await vi.runAllTimersAsync();
  expect(lines).toEqual(['Upload ...', '  reconnecting to etcd0']);
});

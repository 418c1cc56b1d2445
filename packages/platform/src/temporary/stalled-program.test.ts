import { expect, test } from 'vitest';
import { StallWatchdog } from '../host/process-progress.js';
import { runWithStallTimeout } from './run-temporary.js';

const run = (script: string) =>
  runWithStallTimeout(
    { serviceManager: 'process', runDir: '/nonexistent', priority: 'normal' },
    { binary: process.execPath, args: () => ['-e', script], environment: {}, timeoutMs: 3_600_000 },
    new StallWatchdog(3_000),
  );

test('a frozen program is killed long before its timeout, and a working one outlasts the stall limit', async () => {
  const results = await Promise.all([
    run('process.kill(process.pid, "SIGSTOP")'),
    run('while (performance.now() < 4500);'),
  ]);
  expect(results).toMatchObject([
    { kind: 'timedOut', isStalled: true },
    { kind: 'exited', code: 0 },
  ]);
});

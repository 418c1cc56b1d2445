import { spawn } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { processStartSeconds } from './processes-macos.js';

// This also runs on Linux, where `ps` has the same columns.
it('returns the start time of a running process and undefined for a nonexistent one', async () => {
  const beforeS = Date.now() / 1_000;
  const child = spawn('sleep', ['600']);
  const afterS = Date.now() / 1_000;
  onTestFinished(() => void child.kill());
  // `ps` rounds both the boot time and the start time to seconds.
  const roundingS = 3;
  const startedS = await processStartSeconds(child.pid!);
  expect(startedS).toBeGreaterThan(beforeS - roundingS);
  expect(startedS).toBeLessThan(afterS + roundingS);
  expect(await processStartSeconds(2 ** 22 + 1)).toBeUndefined();
});

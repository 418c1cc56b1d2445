/** Test helpers for temporary directories and for polling with a timeout. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { onTestFinished } from 'vitest';

/** Creates a directory that is removed when the test finishes. */
export function temporaryDirectory(): string {
  const path = mkdtempSync(join(realpathSync(tmpdir()), 'platform-test-'));
  onTestFinished(() => rmSync(path, { recursive: true, force: true, maxRetries: 5 }));
  return path;
}

/** Polls until `check` returns a value other than undefined or false. */
export async function eventually<T>(
  check: () => Promise<T | undefined | false>,
  limitMs = 60_000,
): Promise<T> {
  const untilMs = performance.now() + limitMs;
  for (;;) {
    const value = await check();
    if (value !== undefined && value !== false) {
      return value;
    }
    if (performance.now() > untilMs) {
      throw new Error(`the condition was not met within ${limitMs} ms`);
    }
    await delay(20);
  }
}

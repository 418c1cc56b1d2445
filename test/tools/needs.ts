import { test } from 'vitest';
import { ensurePrerequisite, type TestPrerequisite } from './tools.js';

/**
 * Declares the tools that tests need, and installs them: `describe.runIf(needs('s3'))(…)`. An unavailable tool is
 * recorded as a skipped test with the reason. The summary names it, and in CI every skip is a failure.
 * @returns whether all tools are available
 */
export function needs(...tools: TestPrerequisite[]): boolean {
  const reasons = tools.flatMap((tool) => ensurePrerequisite(tool) ?? []);
  for (const reason of reasons) test.skip(`not run here: ${reason}`);
  return reasons.length === 0;
}

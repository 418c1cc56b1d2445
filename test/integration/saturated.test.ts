/** A short run of `npm run bench -- saturated`. */
import { expect, test } from 'vitest';
import { expectExit, repoRoot, runProgram } from '../support/index.js';

test('writers that saturate the cluster, a snapshot and a defragmentation cause no leadership transfer by the slow leader rule', {
  timeout: 600_000,
}, async () => {
  const args = [`${repoRoot}/test/dist/bench/saturated.js`, '--seconds', '45', '--after', '10', '-o', 'json'];
  const outcome = await runProgram(process.execPath, args, {
    env: process.env as Record<string, string>,
    timeoutMs: 590_000,
  });
  expectExit(outcome, 0);
  expect(JSON.parse(outcome.stdout).transfers).toEqual([]);
});

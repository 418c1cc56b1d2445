/** A fixed part of the generated fault pairs. `npm run test:pairs` runs all of them. */
import { expect, test } from 'vitest';
import { describeOutcome, repoRoot, runProgram } from '../support/index.js';
import { needs } from '../tools/needs.js';
import { faultPairs } from '../worlds/pairs/tables.js';

/** Two pairs in five. An odd stride includes every condition and missing part. */
const selected = faultPairs.filter((_, index) => index % 5 === 0 || index % 5 === 2);

// The command runs a DNS outage in a private mount namespace, which a Vitest worker cannot enter.
for (const { name, condition } of selected) {
  if (['full-disk', 'dns-outage', 'slow-leader'].includes(condition) && !needs('root')) continue;
  test(`the agents, or the commands that the CLI suggests, recover the cluster from two simultaneous faults: ${name}`, async () => {
    const outcome = await runProgram(process.execPath, [`${repoRoot}/test/dist/worlds/pairs/main.js`, name], {
      env: process.env as Record<string, string>,
      timeoutMs: 590_000,
    });
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    expect(outcome.stdout).toContain(`passed ${name} `);
  });
}

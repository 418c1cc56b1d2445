/** Each rotation runs a twelfth of the generated fault pairs. pairs.test.ts runs four of them in every rotation. */
import { expect, test } from 'vitest';
import { describeOutcome, root, runProgram } from '../support/index.js';
import { rotatingSample, rotations } from '../support/rotation.js';
import { pairs } from '../worlds/pairs/tables.js';

// The command runs a DNS outage in a private mount namespace, which a Vitest worker cannot enter.
test.for(rotatingSample(pairs, rotations).map((pair) => [pair.name, pair] as const))(
  'the agents, or the commands that the CLI suggests, recover the cluster from two simultaneous faults: %s',
  async ([name, { condition }], { skip }) => {
    skip(
      ['full-disk', 'dns-outage', 'slow-leader'].includes(condition) && process.getuid?.() !== 0,
      'requires root',
    );
    const outcome = await runProgram(process.execPath, [`${root}/test/dist/worlds/pairs/main.js`, name], {
      env: process.env as Record<string, string>,
      timeoutMs: 590_000,
    });
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    expect(outcome.stdout).toContain(`passed ${name} `);
  },
);

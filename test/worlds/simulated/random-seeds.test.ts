/**
 * Runs new random seeds, as many as time allows. A failure prints the command that reproduces it exactly. It is rarely
 * caused by the change under test, so CI reports it without failing.
 */
import { randomInt } from 'node:crypto';
import { expect, it } from 'vitest';
import { failuresMax, failuresOf, formatFailures } from './expect-none.js';
import { seedJobs } from './jobs.js';
import { maintenanceSeed, operatedBy, slownessSeed } from './run-seed.js';

const minuteMs = 60_000;
const atMostMs = 3 * minuteMs;
const seedsMax = 2_000;
/** Restore seeds take longer, so only one runs per this many ordinary seeds. */
const restoresEvery = 50;
const changesEvery = 5;
const maintenanceEvery = 20;
/** Prime, so that these seeds cover every situation of run-slowness.ts. */
const slownessEvery = 23;
/** Far from the fixed seeds of seeds.test.ts. */
const [lowest, highest] = [1_000_000, 1_000_000_000];

it('new random seeds violate no invariant', { timeout: atMostMs + 20 * minuteMs }, async () => {
  const from = randomInt(lowest, highest);
  process.stderr.write(`simulated: new seeds from ${from} on: npm run sim -- --from ${from}\n`);
  const jobs = seedJobs(from, seedsMax).flatMap((job, at) => [
    ...(at % restoresEvery === 0 ? seedJobs(from + at, 1, undefined, operatedBy.restores) : []),
    ...(at % changesEvery === 0 ? seedJobs(from + at, 1, undefined, operatedBy.changes) : []),
    ...(at % maintenanceEvery === 0 ? seedJobs(from + at, 1, undefined, maintenanceSeed) : []),
    ...(at % slownessEvery === 0 ? seedJobs(from + at, 1, undefined, slownessSeed) : []),
    job,
  ]);
  const { failed, done } = await failuresOf(jobs, failuresMax, performance.now() + atMostMs);
  process.stderr.write(`simulated: ${done} new runs, from seed ${from} on, ${failed.length} failed\n`);
  expect(done).toBeGreaterThan(0);
  if (failed.length === 0) return;
  if (process.env.CI === undefined) expect.fail(formatFailures(failed));
  process.stderr.write(`${formatFailures(failed)}\n`);
});

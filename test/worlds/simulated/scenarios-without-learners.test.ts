/**
 * Runs the scenarios on an etcd that adds new members directly as voters. seeds.test.ts runs only a quarter of them
 * that way.
 */
import { it } from 'vitest';
import { expectNoFailures } from './expect-no-failures.js';
import { scenarioJobs } from './jobs.js';

it('scenarios reach their expected outcome on an etcd without learners', { timeout: 2_400_000 }, async () => {
  await expectNoFailures(scenarioJobs('withoutLearners'));
});

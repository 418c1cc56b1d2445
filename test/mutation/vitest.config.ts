/** Limits Stryker to the quick unit tests. It cannot select a project of the main configuration. */
import { defineConfig } from 'vitest/config';
import { coreTests, jobSeconds, slowTests, unitTests } from '../jobs.js';

export default defineConfig({
  test: {
    include: process.env.ETCD_AGENT_MUTATION_TESTS?.split(',') ?? unitTests,
    exclude: ['**/node_modules/**', ...Object.keys(jobSeconds), ...coreTests, ...slowTests],
    testTimeout: 600_000,
    hookTimeout: 600_000,
  },
});

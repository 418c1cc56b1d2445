import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import {
  coreTests,
  extendedTag,
  type JobProject,
  jobSeconds,
  optInTests,
  slowTests,
  unitTests,
  vitestProjectOf,
} from './test/jobs.ts';

// test/jobs.ts assigns the files to the projects.
const listed = [...Object.keys(jobSeconds), ...optInTests];
const filesOf = (project: JobProject) => listed.filter((file) => vitestProjectOf(file) === project);
const suiteExclusions = ['**/node_modules/**', ...listed, ...coreTests];

/**
 * Files share their worker's module cache, which saves a third of their CPU time. `tls` is preloaded because loading
 * one of its internal modules first leaves `tls.createSecureContext` undefined.
 */
const sharedWorkers = { isolate: false, execArgv: ['--require', 'tls'] };

/** Node.js loads the compiled workspaces directly. Transforming them would cost every job several seconds of CPU time. */
const compiledWorkspaces = {
  server: { deps: { external: [/\/dist\/.*\.js$/] } },
  fsModuleCache: true,
};

/** Stops the processes that a file has left running. */
const cleanup = { setupFiles: ['test/support/close-workspaces.ts'] };

/** A last resort: each wait in a test has its own timeout. Tests must also pass while they share the CPU. */
const timeouts = { testTimeout: 600_000, hookTimeout: 600_000 };

const tags = [{ name: extendedTag, description: 'The gate excludes this test; npm run test:all runs it.' }];

const computing = { tags, ...sharedWorkers, ...timeouts, maxWorkers: 3 };

const realProcesses = {
  tags,
  ...compiledWorkspaces,
  ...sharedWorkers,
  ...cleanup,
  ...timeouts,
  // More clusters than this on two cores cause timeouts in each other.
  maxWorkers: 4,
  sequence: { groupOrder: 1 },
};

/** Starts long files first, so that none is left running alone at the end. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const seconds = ({ moduleId }: TestSpecification) =>
      jobSeconds[moduleId.slice(this.ctx.config.root.length + 1)] ?? 0;
    return (await super.sort(files)).sort((a, b) => seconds(b) - seconds(a));
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    tags,
    projects: [
      {
        test: { name: 'unit', include: unitTests, exclude: [...suiteExclusions, ...slowTests], ...computing },
      },
      { test: { name: 'slow', include: slowTests, exclude: suiteExclusions, ...computing } },
      { test: { name: 'core', include: coreTests, ...realProcesses } },
      { test: { name: 'integration', include: filesOf('integration'), ...realProcesses } },
      {
        test: {
          name: 'compute',
          include: filesOf('compute'),
          ...computing,
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          name: 'timed',
          include: filesOf('timed'),
          ...compiledWorkspaces,
          ...cleanup,
          maxConcurrency: 8,
          maxWorkers: 1,
          sequence: { groupOrder: 3 },
        },
      },
      {
        test: {
          name: 'hosts',
          include: filesOf('hosts'),
          tags,
          ...compiledWorkspaces,
          globalSetup: ['test/hosts/lab/leftovers.ts'],
          ...timeouts,
          maxWorkers: 2,
          sequence: { groupOrder: 4 },
        },
      },
    ],
  },
});

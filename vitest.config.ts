import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { filesOf, type Patterns, type Run, type rules } from './test/runs.ts';

// Six projects: `unit` runs beside the code; `simulated` runs hundreds of simulated clusters on child processes of its own;
// `integration` starts real etcd processes. Those wait a lot, so that four of their files at a time go well on two cores; with
// more, concurrent clusters would time each other out. `hosts` boots whole machines: a lab for each of two files at a time.
// `integration-waiting` uses the CPU time that the host tests leave unused.
// `timed` compares what etcd does by the second: of what has real etcds it runs alone.
// test/runs.ts says which files `npm test` has; scripts/setup/run-whole.mjs says what runs beside what.
const run = (process.env.ETCD_AGENT_TEST_RUN || undefined) as Run | undefined;
const files = (project: keyof typeof rules, include: string[], exclude: string[] = []): Patterns =>
  filesOf(project, { include, exclude: ['**/node_modules/**', ...exclude] }, run);

const simulated =
  'test/worlds/simulated/{seeds,random-seeds,scenarios-without-learners,planted-bugs}.test.ts';
const timed = 'test/integration/model.test.ts';
/** Integration tests that spend most of their time waiting for timeouts. */
const waiting =
  'test/integration/{heal-quorum,heal-process,heal-partition,heal-data,heal-held,nospace,prometheus,resume-agents,rolling}.test.ts';

/** Beside the code, and yet no unit tests: real etcds, or what must be over in a second, take their CPU before others. */
const besideCode = [
  '{agent,packages/etcd}/src/**/real-etcd*.test.ts',
  'packages/platform/src/{files/file-lock,link/link,supervisor/services-process}.test.ts',
];

/** Excluded from `npm run test:unit`, which must finish within a minute. */
const slowUnitTests = [
  '{test,scripts,packaging}/**',
  '**/{interop*,*.properties,sealed,round-trip,bootstrap/plan/plan}.test.ts',
];
const isQuick = process.env.npm_lifecycle_event === 'test:unit';

/**
 * Files share their worker's process and what it has loaded: loading that anew for each of a hundred files took a third of
 * their CPU. Node's TLS must be whole before any of them: one that begins elsewhere in it leaves the next `tls.createSecureContext`
 * undefined.
 */
const unisolated = { isolate: false, execArgv: ['--require', 'tls'] };

/** What a file has left running ends with it. */
const closing = { setupFiles: ['test/support/close-workspaces.ts'] };

/** Begun first, so that none of them is left running alone at the end. */
const longest = [
  'integration/upgrade-command',
  'integration/company-ca-faults',
  'integration/recover',
  'integration/rollback',
  'integration/certificates',
  'integration/heal-five',
  'integration/upgrade-faults',
  'integration/former-format',
  'integration/versions',
  'integration/own-ca',
  'integration/manual',
  'integration/grow',
  'integration/careless',
  'hosts/scenarios',
  'hosts/rounds',
  'hosts/healing',
  'hosts/habits',
  'hosts/systemd',
  'hosts/data-safety',
  'hosts/packages',
];

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const place = ({ moduleId }: TestSpecification) => {
      const found = longest.findIndex((name) => moduleId.includes(`/test/${name}.`));
      return found === -1 ? longest.length : found;
    };
    return (await super.sort(files)).sort((a, b) => place(a) - place(b));
  }
}

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        test: {
          name: 'unit',
          ...files(
            'unit',
            [
              '{agent,coordinator,packages/*}/src/**/*.test.ts',
              'test/unit/**/*.test.ts',
              'test/worlds/**/*.test.ts',
              'scripts/**/*.test.mjs',
              'packaging/{compiled,contents,let-etcd-start}.test.mjs',
            ],
            [simulated, ...besideCode, ...(isQuick ? slowUnitTests : [])],
          ),
          ...unisolated,
          maxWorkers: 3,
          // They run at the lowest priority, beside whole machines that boot; strikes at every step take minutes.
          testTimeout: 600_000,
          hookTimeout: 180_000,
        },
      },
      {
        test: {
          name: 'simulated',
          ...files('simulated', [simulated]),
          maxWorkers: 1,
          sequence: { groupOrder: 2 },
        },
      },
      {
        test: {
          name: 'timed',
          maxConcurrency: 8,
          ...files('timed', [timed]),
          env: { ETCD_AGENT_TEST_PORTS: '7000' },
          ...closing,
          maxWorkers: 1,
          sequence: { groupOrder: 3 },
        },
      },
      {
        test: {
          name: 'integration',
          ...files(
            'integration',
            ['test/integration/**/*.test.ts', 'packaging/{build,npm}.test.mjs', ...besideCode],
            [timed, waiting],
          ),
          ...unisolated,
          ...closing,
          maxWorkers: 4,
          sequence: { groupOrder: 1 },
          // A last resort: each wait in a test has its own limit.
          testTimeout: 600_000,
          hookTimeout: 300_000,
        },
      },
      {
        test: {
          name: 'integration-waiting',
          ...files('integration-waiting', [waiting]),
          ...unisolated,
          ...closing,
          maxWorkers: 1,
          sequence: { groupOrder: 5 },
          testTimeout: 600_000,
          hookTimeout: 300_000,
        },
      },
      {
        test: {
          name: 'hosts',
          ...files('hosts', ['test/hosts/**/*.test.ts']),
          globalSetup: ['test/hosts/lab/leftovers.ts'],
          // Labs have as many bays.
          maxWorkers: 2,
          sequence: { groupOrder: 4 },
          // Far more than any takes: what is waited for in it has a limit of its own, and says what was missing.
          testTimeout: 600_000,
          hookTimeout: 600_000,
        },
      },
    ],
  },
});

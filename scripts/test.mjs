// npm test [-- Vitest arguments]: runs the linters and the core tests of test/jobs.ts. File filters and Vitest options select among
// all tests instead. Exits with code 0 only if the linters and every test passed.
import { runtimeOrOwn } from '../packaging/runtime.mjs';
import { runChecks } from './setup/checks.mjs';
import { runScript } from './setup/failure.mjs';
import { prepare } from './setup/prepare.mjs';
import { conclude, coreRuns, runVitest } from './setup/vitest.mjs';

/** Debian packages, so nothing is compiled: the etcd of Debian 12, and a maintained release. */
const etcds = ['bookworm', 'forky'];

await runScript(async () => {
  const startedMs = performance.now();
  const chosen = process.argv.slice(2);
  if (chosen.length === 0)
    console.log(
      'Running the linters, unit tests, simulated clusters and a real cluster: about 6 minutes on two cores.',
    );
  const { etcd, missing } = await prepare({ forTests: true, etcds });
  const env = { ...process.env, ETCD_BIN: etcd, ETCD_AGENT_TEST_SUITES: etcds.join() };
  if (chosen.length > 0)
    return conclude(['chosen'], [await runVitest('chosen', chosen, env)], { missing, isFiltered: true });
  const core = { ...env, ETCD_AGENT_TEST_CORE: '1', ETCD_AGENT_TEST_RUNTIME: await runtimeOrOwn() };
  const run = (project, options) => runVitest(project, ['--project', project], core, options);
  // The integration tests have timeouts, so the others use only the CPU time that they leave.
  const [failedChecks, ...codes] = await Promise.all([
    runChecks(),
    run('integration'),
    run('unit', { beside: true }),
    run('simulated', { beside: true }),
  ]);
  return conclude(coreRuns, codes, { missing, failedChecks, startedMs });
});

// npm test [-- Vitest arguments]: runs the linters and the core tests of test/jobs.ts. File filters and Vitest options select among
// all tests instead. Exits with code 0 only if the linters and every test passed.
import { runtimeOrOwn } from '../packaging/runtime.mjs';
import { runChecks } from './setup/checks.mjs';
import { runScript } from './setup/failure.mjs';
import { prepare } from './setup/prepare.mjs';
import { conclude, coreRuns, runVitest } from './setup/vitest.mjs';

await runScript(async () => {
  const startedMs = performance.now();
  const chosen = process.argv.slice(2);
  const { coreEtcd } = await prepare({ forTests: true, etcds: [] });
  if (chosen.length === 0)
    console.log(
      `Running the linters, unit tests, simulated clusters and a real cluster of etcd ${coreEtcd.version}: about 6 minutes on two cores.`,
    );
  const env = { ...process.env, ETCD_BIN: coreEtcd.etcd, ETCD_AGENT_TEST_BINARIES: JSON.stringify(coreEtcd) };
  if (chosen.length > 0)
    return conclude(['chosen'], [await runVitest('chosen', chosen, env)], { isFiltered: true });
  const core = { ...env, ETCD_AGENT_TEST_CORE: '1', ETCD_AGENT_TEST_RUNTIME: await runtimeOrOwn() };
  const run = (project, options) => runVitest(project, ['--project', project], core, options);
  // The integration tests have timeouts, so the others use only the CPU time that they leave.
  const [failedChecks, ...codes] = await Promise.all([
    runChecks(),
    run('integration'),
    run('unit', { beside: true }),
    run('simulated', { beside: true }),
  ]);
  return conclude(coreRuns, codes, { failedChecks, startedMs });
});

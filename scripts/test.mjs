// npm test [-- Vitest arguments]: runs Biome and the unit and core suites of test/jobs.ts. File filters and Vitest options
// select among all tests instead. Exits with code 0 only if Biome and every test passed.
import { runChecks } from './setup/checks.mjs';
import { runScript } from './setup/failure.mjs';
import { prepare } from './setup/prepare.mjs';
import { conclude, runVitest } from './setup/vitest.mjs';

await runScript(async () => {
  const startedMs = performance.now();
  const chosen = process.argv.slice(2);
  const { coreEtcd } = await prepare({ forTests: true, etcds: [] });
  if (chosen.length === 0)
    console.log(
      `Running Biome, the unit tests and a real cluster of etcd ${coreEtcd.version}: about 3 minutes on two cores.`,
    );
  const env = { ...process.env, ETCD_BIN: coreEtcd.etcd, ETCD_AGENT_TEST_BINARIES: JSON.stringify(coreEtcd) };
  if (chosen.length > 0)
    return conclude(['chosen'], [await runVitest('chosen', chosen, env)], { isFiltered: true });
  const run = (project, options) => runVitest(project, ['--project', project], env, options);
  // The core tests have timeouts, so the others use only the CPU time that they leave.
  const [failedChecks, ...codes] = await Promise.all([
    runChecks([], 'biome'),
    run('core'),
    run('unit', { beside: true }),
  ]);
  return conclude(['core', 'unit'], codes, { failedChecks, startedMs });
});

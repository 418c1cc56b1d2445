/** The entry point of `npm run test:pairs`, described in docs/dev/testing.md. */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { closeWorkspaces, createWorkspace } from '../../support/workspace.js';
import { copyBuild } from '../careless/build-copy.js';
import { hasPrivateHostsFile, rerunWithPrivateHostsFile } from './private-hosts-file.js';
import { faultPairsMatching } from './tables.js';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    etcd: { type: 'string' },
    list: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
  },
});
const unknown = positionals.find((pattern) => faultPairsMatching([pattern]).length === 0);
if (unknown !== undefined) usage(`no pair is named ${unknown}; see --list`);
const chosen = faultPairsMatching(positionals);
process.once('SIGINT', () => process.exit(130));

if (values.list) for (const { name, nodes } of chosen) console.log(`${name} (${nodes} nodes)`);
else if (chosen.some(({ condition }) => condition === 'dns-outage') && !hasPrivateHostsFile())
  process.exitCode = rerunWithPrivateHostsFile();
else process.exitCode = (await runChosen()) === 0 ? 0 : 1;

async function runChosen(): Promise<number> {
  // A rebuild does not disturb a copy. test/support reads the variable when it is imported.
  const copy = createWorkspace('build');
  process.env.ETCD_AGENT_TEST_ROOT = copy;
  const { etcdVersions } = await import('../../support/index.js');
  const { runRealFaultPair } = await import('./run-real-pair.js');
  const version =
    etcdVersions.findLast((each) => values.etcd === undefined || `${each}.`.startsWith(`${values.etcd}.`)) ??
    usage(`--etcd takes one of ${etcdVersions.join(', ')}`);
  copyBuild(resolve(import.meta.dirname, '../../../..'), copy, []);
  let failed = 0;
  for (const pair of chosen) {
    const startedMs = performance.now();
    try {
      const summary = await runRealFaultPair(pair, version, values.verbose ? console.log : undefined);
      console.log(
        `passed ${pair.name} in ${Math.round((performance.now() - startedMs) / 1000)} s; ${summary}`,
      );
    } catch (error) {
      failed += 1;
      console.log(`FAILED ${(error as Error).message}`);
    }
  }
  await closeWorkspaces();
  console.log(`${chosen.length} pairs on etcd ${version}, ${failed} failed`);
  return failed;
}

function usage(message: string): never {
  console.error(`error: ${message}`);
  process.exit(2);
}

/**
 * Measures `apply` as a pipeline runs it, with an agent package as large as the one that the coordinator's package contains.
 * The floor asks every member for its health with etcdctl.
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { testCluster } from '../support/test-cluster.js';
import { readOptions } from './support/options.js';
import { median } from './support/statistics.js';

const usage = `npm run bench -- apply [options]
  --nodes N   members (3)
  --rounds N  runs of each command (5)
`;
const packageBytes = 48 * 1024 ** 2;

const { nodes, rounds, asJson } = readOptions({ nodes: 3, rounds: 5 }, usage);
process.once('SIGINT', () => process.exit(130));
const cluster = await testCluster({ nodes });
const env = { COORDINATOR_AGENT_PACKAGE: join(cluster.dir, 'etcd-agent_0.0.1-1_amd64.deb') };
const apply = (...more: string[]): Promise<unknown> =>
  cluster.must(['apply', '-f', cluster.topologyFile, ...more], { env });
let hangSeconds = 30;
const change = (...more: string[]): Promise<unknown> => {
  const text = readFileSync(cluster.topologyFile, 'utf8').replace(/^healing:.*\n/m, '');
  cluster.writeTopology(`${text}healing: { hang: ${++hangSeconds}s }\n`);
  return apply(...more);
};
const commands: Readonly<Record<string, () => Promise<unknown>>> = {
  floor: () => cluster.etcdctl(['endpoint', 'health']),
  unchanged: () => apply(),
  changed: () => change(),
  changedWithoutConverging: () => change('--no-converge'),
};
const timesMs = new Map<string, number[]>();
try {
  writeFileSync(
    env.COORDINATOR_AGENT_PACKAGE,
    Buffer.concat([Buffer.from('!<arch>\n'), randomBytes(packageBytes)]),
  );
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  for (let round = 0; round < rounds; round++)
    for (const [name, run] of Object.entries(commands)) {
      const startedAt = performance.now();
      await run();
      timesMs.getOrInsert(name, []).push(Math.round(performance.now() - startedAt));
    }
} finally {
  await cluster.close();
}
const mediansMs = Object.fromEntries([...timesMs].map(([name, times]) => [name, median(times)]));
const lines = Object.entries(mediansMs).map(([name, ms]) => `${name}  ${ms} ms\n`);
process.stdout.write(
  asJson
    ? `${JSON.stringify({ nodes, mediansMs })}\n`
    : `${nodes} members, median of ${rounds}\n${lines.join('')}`,
);

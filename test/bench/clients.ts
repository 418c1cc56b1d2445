/**
 * Measures what clients with short leases, a watch and a writer notice of each operation on a large database. Exits with code 1 if
 * a lease is lost or the watch misses an event.
 */
import { parseArgs } from 'node:util';
import { benchmarkOperations } from './support/client-operations.js';
import { type ClientImpact, LoadedCluster, leaseCount, ttlSeconds } from './support/loaded-cluster.js';

const usage = `npm run bench -- clients [options]
  --keys N          number of 1 KB keys (600000)
  --only A,B        operations to run (all): ${Object.keys(benchmarkOperations).join(', ')}
  -o table|json     output format (table)
`;

const options = readOptions();
process.once('SIGINT', () => process.exit(130));
const loaded = await LoadedCluster.create(options.keys);
const etcd = loaded.cluster.binaries.version;
const results: (ClientImpact & { readonly name: string })[] = [];
try {
  process.stderr.write(`writing ${options.keys} keys\n`);
  await loaded.start();
  print(
    `etcd ${etcd}, three members, ${options.keys} keys of 1 KB, ${leaseCount} leases requested for ${ttlSeconds} s`,
  );
  print(row('OPERATION', 'TOOK', 'LEASES LOST', 'EVENTS MISSED', 'WRITE PAUSE', 'RENEWAL GAP'));
  for (const [name, { prepare, run }] of Object.entries(benchmarkOperations)) {
    if (!options.names.includes(name)) continue;
    await prepare?.(loaded);
    const noticed = await loaded.observe(() => run(loaded));
    results.push({ name, ...noticed });
    const { tookMs, leasesLost, eventsMissed, writePauseMs, renewalGapMs, problems } = noticed;
    print(row(name, seconds(tookMs), leasesLost, eventsMissed, seconds(writePauseMs), seconds(renewalGapMs)));
    for (const problem of problems) process.stderr.write(`${name}: ${problem}\n`);
  }
} finally {
  await loaded.cluster.close();
}
if (options.asJson)
  process.stdout.write(`${JSON.stringify({ etcd, keys: options.keys, results }, null, 2)}\n`);
if (results.some(({ leasesLost, problems }) => leasesLost + problems.length > 0)) process.exitCode = 1;

function print(line: string): void {
  (options.asJson ? process.stderr : process.stdout).write(`${line}\n`);
}

function row(name: string, ...cells: readonly (string | number)[]): string {
  return [name.padEnd(14), ...cells.map((cell) => String(cell).padStart(14))].join('');
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

function readOptions(): { readonly keys: number; readonly names: string[]; readonly asJson: boolean } {
  try {
    const { values } = parseArgs({
      options: {
        keys: { type: 'string', default: '600000' },
        only: { type: 'string', default: Object.keys(benchmarkOperations).join() },
        output: { type: 'string', short: 'o', default: 'table' },
      },
    });
    const keys = Number(values.keys);
    const names = values.only.split(',');
    if (
      Number.isInteger(keys) &&
      keys > 0 &&
      names.every((name) => Object.hasOwn(benchmarkOperations, name)) &&
      ['table', 'json'].includes(values.output)
    )
      return { keys, names, asJson: values.output === 'json' };
  } catch {
    // An unknown option gets the usage text too.
  }
  process.stderr.write(usage);
  process.exit(2);
}

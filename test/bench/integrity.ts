/**
 * Measures how the periodic data checks affect clients with 4 s leases, the shortest that the template's timings allow.
 * The floor is the idle cluster. Exits with code 1 if a check makes a lease expire. Then measures the check before a start.
 */
import { withEtcdAdmin } from '../worlds/loopback/etcd-access.js';
import { benchmarkOperations } from './support/client-operations.js';
import { type ClientImpact, LoadedCluster } from './support/loaded-cluster.js';
import { readOptions } from './support/options.js';
import { measureStartCheck, type StartCheckResult } from './support/start-check.js';

/** Three keys of 1 KB fill a page. */
const keysPerMegabyte = 725;
const cases = [
  { name: 'idle', operation: 'idle', isCheck: false },
  { name: 'members', operation: 'auto-hash', isCheck: true },
  { name: 'snapshot', operation: 'auto-snapshot', isCheck: true },
  { name: 'hashkv', operation: 'hash', isCheck: false },
];
const usage = `npm run bench -- integrity [options]
  --megabytes N     database size (2000)
  --only A,B        cases to run (all): idle (the floor), members (after a restart), snapshot, hashkv (etcd's own hash),
                    start (the database check after a crash)
`;

const options = readOptions({ megabytes: 2_000 }, usage, ['only']);
const names = options.only?.split(',') ?? [...cases.map(({ name }) => name), 'start'];
const selected = cases.filter(({ name }) => names.includes(name));
if (selected.length < names.filter((name) => name !== 'start').length) {
  process.stderr.write(usage);
  process.exit(2);
}

process.once('SIGINT', () => process.exit(130));
const loaded = await LoadedCluster.create(options.megabytes * keysPerMegabyte);
try {
  process.stderr.write(`writing ${loaded.keys} keys\n`);
  await loaded.start({ quotaBackendBytes: '8GiB' });
  const { leader } = await loaded.roles();
  const { dbSizeBytes, version } = await withEtcdAdmin(loaded.cluster, leader, (etcd) => etcd.status());
  print(`etcd ${version}, three members, ${loaded.keys} keys, ${Math.round(dbSizeBytes / 1e6)} MB`);
  const results = await measureLeases();
  const starts = names.includes('start') ? await measureStarts() : [];
  if (options.asJson)
    process.stdout.write(`${JSON.stringify({ etcd: version, dbSizeBytes, results, starts }, null, 2)}\n`);
} finally {
  await loaded.cluster.close();
}

async function measureLeases(): Promise<(ClientImpact & { readonly name: string })[]> {
  const results = [];
  print(row('CASE', 'TOOK', 'LEASES LOST', 'WRITE PAUSE', 'RENEWAL GAP'));
  for (const { name, operation, isCheck } of selected) {
    const impact = await loaded.observe(() => benchmarkOperations[operation]!.run(loaded));
    const { tookMs, leasesLost, writePauseMs, renewalGapMs, problems } = impact;
    print(row(name, seconds(tookMs), String(leasesLost), seconds(writePauseMs), seconds(renewalGapMs)));
    for (const problem of problems) process.stderr.write(`${name}: ${problem}\n`);
    if (isCheck && leasesLost + problems.length > 0) process.exitCode = 1;
    if (
      name === 'snapshot' &&
      !loaded.cluster.nodes.some((node) => node.agentLog().includes('compared the snapshot'))
    )
      throw new Error('the snapshot was not compared');
    results.push({ name, ...impact });
  }
  return results;
}

async function measureStarts(): Promise<StartCheckResult[]> {
  const { leader } = await loaded.roles();
  const follower = loaded.cluster.nodes.find((node) => node !== leader)!;
  const results: StartCheckResult[] = [];
  print(row('PAGE CACHE', 'ETCD ALONE', 'CHECK', 'BOTH', 'CHECK MEMORY'));
  for (const cache of ['warm', 'warm', 'warm', 'cold', 'cold'] as const) {
    const result = await measureStartCheck(loaded.cluster, follower, cache);
    const { floorMs, checkMs, totalMs, peakBytes } = result;
    print(row(cache, ...[floorMs, checkMs, totalMs].map(seconds), `${Math.round(peakBytes / 1e6)} MB`));
    results.push(result);
  }
  return results;
}

function print(line: string): void {
  (options.asJson ? process.stderr : process.stdout).write(`${line}\n`);
}

function row(name: string, ...cells: readonly string[]): string {
  return [name.padEnd(10), ...cells.map((cell) => cell.padStart(14))].join('');
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

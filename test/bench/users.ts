/**
 * Measures `certs client --for patroni` and `status` under authentication, on a new cluster and on one with many applications.
 * The floor creates the same user, role and grant with etcdctl, and issues no certificate.
 */
import { randomUUID } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { testCluster } from '../support/test-cluster.js';
import { registerPatroni } from '../worlds/loopback/applications.js';
import { readOptions } from './support/options.js';
import { median } from './support/statistics.js';

const usage = `npm run bench -- users [options]
  --applications N  Patroni clusters before the second measurement (100)
  --rounds N        pairs of runs (5)
`;

interface Row {
  readonly applications: number;
  readonly issueMs: number;
  readonly floorMs: number;
  readonly statusMs: number;
}

const { applications, rounds, asJson } = readOptions({ applications: 100, rounds: 5 }, usage);
process.once('SIGINT', () => process.exit(130));
const cluster = await testCluster();
const rows: Row[] = [];
let issued = 0;
try {
  appendFileSync(cluster.topologyFile, 'authentication: true\n');
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  rows.push(await measure());
  while (issued < applications) {
    await issue();
    await registerPatroni(cluster, `db${issued}`, '4.1.6');
    if (issued % 10 === 0) process.stderr.write(`${issued} of ${applications} applications\n`);
  }
  rows.push(await measure());
} finally {
  await cluster.close();
}
report();

async function measure(): Promise<Row> {
  const before = issued;
  const runs: Omit<Row, 'applications'>[] = [];
  for (let round = 0; round < rounds; round++)
    runs.push({
      floorMs: await timed(createUserWithEtcdctl),
      issueMs: await timed(issue),
      statusMs: await timed(() => cluster.coordinator(['status'])),
    });
  return {
    applications: before,
    issueMs: median(runs.map((run) => run.issueMs)),
    floorMs: median(runs.map((run) => run.floorMs)),
    statusMs: median(runs.map((run) => run.statusMs)),
  };
}

async function timed(run: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await run();
  return Math.round(performance.now() - startedAt);
}

async function issue(): Promise<void> {
  const name = `db${++issued}`;
  await cluster.must(['certs', 'client', name, '--for', 'patroni', '--out', join(cluster.dir, name)]);
}

async function createUserWithEtcdctl(): Promise<void> {
  const name = `manual${issued}`;
  for (const args of [
    ['user', 'add', `${name}:${randomUUID()}`],
    ['role', 'add', name],
    ['role', 'grant-permission', name, '--prefix', 'readwrite', `/service/${name}/`],
    ['user', 'grant-role', name, name],
  ]) {
    const { code, stderr } = await cluster.etcdctl(args);
    if (code !== 0) throw new Error(`etcdctl failed: ${stderr}`);
  }
}

function report(): void {
  const { version } = cluster.binaries;
  const lines = rows.map(
    (row) =>
      `${row.applications} applications  certs client ${row.issueMs} ms  floor ${row.floorMs} ms  status ${row.statusMs} ms\n`,
  );
  process.stdout.write(
    asJson
      ? `${JSON.stringify({ version, rows })}\n`
      : `etcd ${version}, median of ${rounds}\n${lines.join('')}`,
  );
}

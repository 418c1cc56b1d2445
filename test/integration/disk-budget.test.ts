/** A real agent whose snapshot directory is a small file system. The tests run in order. */

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { type TestCluster, testCluster, waitFor } from '../support/index.js';
import { mountSmallDisk } from '../support/small-disk.js';
import { needs } from '../tools/needs.js';
import { putKey, waitMs } from '../worlds/history/archived-cluster.js';
import { eventLines } from '../worlds/loopback/agent-record.js';

let cluster: TestCluster;
let dir: string;
const MiB = 1024 ** 2;
const metadataPaths = () =>
  readdirSync(dir).flatMap((name) => (name.endsWith('.snapshot.json') ? join(dir, name) : []));
const verified = () =>
  metadataPaths()
    .map((path) => JSON.parse(readFileSync(path, 'utf8')))
    .filter((each) => each.verified);
const taken = () =>
  eventLines(cluster.nodes[0]!).filter((line) => line.includes('a test restore took')).length;

/** Moves the dates of all snapshots while the agent is stopped, and waits for the next one. */
async function redate(days: number) {
  const node = cluster.nodes[0]!;
  await node.terminateAgent('SIGTERM');
  const at = new Date(Date.now() + days * 86_400_000).toISOString();
  for (const path of metadataPaths())
    writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), at }));
  const before = taken();
  await node.startAgent();
  await waitFor('another snapshot', () => taken() > before, waitMs);
}

describe.runIf(needs('root'))('the snapshot schedule', () => {
  beforeAll(async () => {
    cluster = await testCluster({ nodes: 1 });
    dir = join(cluster.dir, 'backups');
    const disk = mountSmallDisk(dir, '1g', expect.fail);
    return () => {
      disk.unmount();
      return cluster.close();
    };
  });

  test('continues after a snapshot that is dated a year ahead, and latest is the new one', async () => {
    await cluster.prepare();
    await cluster.must(['bootstrap', '--yes']);
    for (let at = 0; at < 10; at += 1) await putKey(cluster, `/app/${at}`, 'x'.repeat(100_000));
    cluster.writeTopology(
      `${cluster.topologyText()}snapshots: { every: 1h, minFreeBytes: 0, dir: ${dir} }\n`,
    );
    const applied = await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
    expect(applied.stderr).toContain('no timer renews the certificates');
    await waitFor('a snapshot', () => taken() > 0, waitMs);
    await redate(365);
    const { stderr } = await cluster.must(['data', 'restore', '/app/', '--from', 'latest', '--dry-run']);
    expect(stderr).toContain(`latest is etcd0:${verified()[1].name}`);
  });

  test('deletes the oldest snapshot to make space for the next, and status and check report the shortage', async () => {
    const [oldest, newest] = verified();
    const { blocks, bfree, bsize } = statfsSync(dir);
    const size = (blocks - bfree) * bsize + 256 * MiB + 2 * newest.bytes - oldest.bytes / 2;
    execFileSync('mount', ['-o', `remount,size=${Math.ceil(size)}`, dir]);
    await redate(-1);
    const { stdout } = await cluster.must(['status']);
    expect(stdout).toContain('etcd0 has disk space for 1 of 8 snapshots');
    const deletions = eventLines(cluster.nodes[0]!).filter((line) =>
      /diskBudget|a test restore took/.test(line),
    );
    expect(deletions.slice(2, 4)).toEqual([
      expect.stringContaining(oldest.name),
      expect.stringContaining('a test restore took'),
    ]);
    expect((await cluster.coordinator(['check', '--verbose'])).stdout).toMatch(
      /available for 8 snapshots; a full 2.00 GiB database needs 20/,
    );
  });

  test('tests a replay in the space that a snapshot needs', async () => {
    execFileSync('mount', ['-o', 'remount,size=286m', dir]);
    cluster.writeTopology(
      readFileSync(cluster.topologyFile, 'utf8').replace('every:', 'continuous: true, every:'),
    );
    await cluster.must(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
    const replay = () => eventLines(cluster.nodes[0]!).find((line) => line.includes('a test replay'));
    expect(await waitFor('a test replay', replay, waitMs)).toContain('reached revision');
    expect(verified()).toHaveLength(2);
  });

  test('status reports at once that no snapshot fits, also after keep is lowered', async () => {
    cluster.writeTopology(
      readFileSync(cluster.topologyFile, 'utf8').replace('minFreeBytes: 0', 'minFreeBytes: 1GiB, keep: 2'),
    );
    await cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge', '--yes']);
    const reported = async () => {
      const outcome = await cluster.coordinator(['status']);
      return outcome.stdout.includes('no disk space for the next snapshot') ? outcome : undefined;
    };
    const { code, stdout } = await waitFor('the shortage', reported, waitMs);
    expect(code).toBe(3);
    expect(stdout).toMatch(/etcd0 needs .* more in .*lower snapshots.minFreeBytes/s);
  });

  test('the list and latest name a snapshot whose metadata is damaged', async () => {
    const [older, newer] = verified();
    writeFileSync(join(dir, newer.name.replace(/db$/, 'json')), '{');
    expect((await cluster.coordinator(['snapshot', 'list'])).stderr).toContain(`${newer.name} is not listed`);
    const { stderr, code } = await cluster.coordinator([
      'data',
      'restore',
      '/app/',
      '--from',
      'latest',
      '--dry-run',
    ]);
    expect(code).toBe(6);
    expect(stderr).toContain(`etcd0:${newer.name}: its metadata is damaged`);
    expect(stderr).toContain(`--from etcd0:${older.name}`);
  });
});

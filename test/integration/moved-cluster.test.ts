/** A colleague moves the cluster to other hosts, so that a second state directory knows none of its members. */
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { clusterForTest, expectExit } from '../support/index.js';
import { mockSsh } from '../support/mock-ssh.js';

test('status calls the directory outdated, and its command brings it up to date', async (context) => {
  const cluster = await clusterForTest(context, { nodes: 2 });
  const everyNode = readFileSync(cluster.topologyFile, 'utf8').replace(
    'etcd: {',
    'etcd: { install: { from: package },',
  );
  const without = (node: string) => everyNode.replace(new RegExp(`^.*name: ${node},.*\\n`, 'm'), '');
  const env = mockSsh(cluster);
  const apply = (text: string, node: string, ...more: string[]) => {
    cluster.writeTopology(text);
    const args = ['apply', '-f', cluster.topologyFile, '--host', `${node}=${node}`, '--yes', ...more];
    return cluster.coordinator(args, { env, timeoutMs: 300_000 });
  };
  const stateDir = join(cluster.dir, 'stale');
  const inStale = (...args: string[]) => cluster.coordinator(args, { stateDir });
  await cluster.startAgents();
  expectExit(await apply(without('etcd1'), 'etcd0'), 0);
  cpSync(cluster.stateDir, stateDir, { recursive: true });

  expectExit(await apply(without('etcd1').replace('etcd: {', 'etcd: { snapshotCount: 5000,'), 'etcd0'), 0);
  expectExit(await inStale('restart', '--dry-run'), 0, 'state refresh');

  // The only member does not restart unasked for the revocation.
  expectExit(
    await apply(without('etcd0'), 'etcd1', '--remove', 'etcd0', '--disconnect-clients'),
    3,
    'restart --pending',
  );
  const { stdout } = await inStale('status');
  expect(stdout).toContain('this state directory is outdated');
  expect(stdout).not.toMatch(/NO QUORUM|recover\b|lost its configuration/);
  const [command] = /state refresh -f FILE/.exec(stdout)!;
  expectExit(await inStale(...command.replace('FILE', cluster.topologyFile).split(' ')), 0);
  expect((await inStale('status')).stdout).toContain('1 of 1 voters healthy');
});

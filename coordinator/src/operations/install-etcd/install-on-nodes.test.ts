import { expect, it, vi } from 'vitest';
import * as transfer from '../../cluster/link/send-file.js';
import { runningCluster } from '../../testing/running-cluster.js';
import { brokenConnection } from '../../testing/running-node.js';
import * as architecture from './architecture.js';
import { installEtcdOnNodes, installRefusalFailure, stageEtcdFile } from './install-on-nodes.js';
import type { InstallDecision } from './plan/plan-install.js';

const report = { note() {} };
const file = { path: '/nonexistent', sha256: 'b'.repeat(64), bytes: 4, close() {} } as never;

async function setUp() {
  const cluster = await runningCluster();
  vi.spyOn(transfer, 'sendFile').mockResolvedValue(undefined as never);
  for (const node of cluster.nodes) {
    const install = (verb: string) => {
      cluster.history.push(`${verb} ${node.name}`);
      return { version: '3.6.18', path: '/usr/bin/etcd', changed: true };
    };
    node.handlers = {
      'install.package': () => install('install'),
      'install.file': ({ forLater }) => install(forLater ? 'stage' : 'install'),
    };
  }
  return { cluster, links: cluster.connect().links };
}

it('etcd is installed only on the nodes that the plan selects', async () => {
  const { cluster, links } = await setUp();
  const decisions = ['held', 'package', 'refused'].map(
    (kind, at) => ({ node: `n${at}`, kind }) as InstallDecision,
  );
  await installEtcdOnNodes(cluster.state, links, undefined, decisions, report);
  expect(cluster.history).toEqual(['install n1']);
  expect(installRefusalFailure(decisions)?.message).toContain('installed on n2');
  expect(installRefusalFailure(decisions.slice(0, 2))).toBeUndefined();
});

it('staging leaves the active binary in place, and fails if one node fails', async () => {
  const { cluster, links } = await setUp();
  expect(await stageEtcdFile(file, links, report)).toBe('3.6.18');
  expect(cluster.history).toEqual(['stage n0', 'stage n1', 'stage n2']);
  cluster.node('n2').handlers['install.file'] = brokenConnection;
  await expect(stageEtcdFile(file, links, report)).rejects.toThrow('n2');
});

it('a binary for another architecture is neither staged nor installed', async () => {
  const { cluster, links } = await setUp();
  vi.spyOn(architecture, 'requireArchitecture').mockRejectedValue(new Error('cannot run'));
  await expect(stageEtcdFile(file, links, report)).rejects.toThrow('cannot run');
  await expect(installEtcdOnNodes(cluster.state, links, 'b'.repeat(64), [], report)).rejects.toThrow(
    'cannot run',
  );
  expect(cluster.history).toEqual([]);
});

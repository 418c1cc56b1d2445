/** A three-node cluster on loopback whose agents run as the package installs them, with the default configuration. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../support/programs.js';
import { type TestCluster, testCluster } from '../../support/test-cluster.js';

/** A program that was unpacked into a directory: the bundled Node.js runtime and the launcher. */
export interface Installed {
  readonly node: string;
  readonly command: string;
}

type Install = (directory: string, program: 'agent' | 'coordinator') => Promise<Installed>;

/** Bootstraps a cluster, runs `measure` and removes the cluster. */
export async function withPackagedCluster<T>(
  measure: (cluster: TestCluster, agent: Installed) => Promise<T>,
): Promise<T> {
  process.once('SIGINT', () => process.exit(130));
  const cluster = await testCluster();
  // On a host, the runtime directory is in memory. On a disk, the agents' writes to it would delay etcd's fsync calls.
  const run = mkdtempSync('/dev/shm/etcd-agent-bench-');
  process.once('exit', () => rmSync(run, { recursive: true, force: true }));
  try {
    const { installedCommand }: { installedCommand: Install } = await import(
      join(root, 'bench/cli/installed-command.mjs')
    );
    const agent = await installedCommand(join(cluster.dir, 'package'), 'agent');
    for (const node of cluster.nodes) {
      node.agentProgram = agent.command;
      node.configure({ logLevel: 'info', runDir: join(run, node.name) });
    }
    // Test clusters shorten etcd's timeouts.
    cluster.writeTopology(cluster.topologyText().replace(/^etcd: .*\n/m, ''));
    await cluster.prepare();
    await cluster.must(['bootstrap', '--yes']);
    await cluster.must(['status']);
    return await measure(cluster, agent);
  } finally {
    await cluster.close();
  }
}

/** A three-node cluster on loopback whose agents run as the package installs them, with the default configuration. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from '../../support/programs.js';
import { type TestCluster, testCluster } from '../../support/test-cluster.js';
import { type Checkout, workingTree } from './checkouts.js';

/** A program that was unpacked into a directory: the bundled Node.js runtime and the launcher. */
export interface InstalledProgram {
  readonly node: string;
  readonly command: string;
}

type Install = (
  directory: string,
  program: 'agent' | 'coordinator',
  checkout: Checkout,
) => Promise<InstalledProgram>;

interface PackagedOptions {
  /** The source of the agents. The coordinator always comes from the working tree. */
  readonly checkout?: Checkout;
  /** The `healing:` value, as YAML. */
  readonly healing?: string;
}

/** Bootstraps a cluster, runs `measure` and removes the cluster. */
export function withPackagedCluster<T>(measure: (cluster: TestCluster) => Promise<T>): Promise<T> {
  return withPackagedClusters([{}], ([cluster]) => measure(cluster!));
}

/** Bootstraps one cluster per variant at the same time, so that their agents are equally warmed up. */
export async function withPackagedClusters<T>(
  variants: readonly PackagedOptions[],
  measure: (clusters: readonly TestCluster[], firstAgent: InstalledProgram) => Promise<T>,
): Promise<T> {
  process.once('SIGINT', () => process.exit(130));
  const clusters: TestCluster[] = [];
  try {
    const agents: InstalledProgram[] = [];
    for (const variant of variants) {
      clusters.push(await testCluster());
      agents.push(await install(clusters.at(-1)!, variant));
    }
    await Promise.all(clusters.map(bootstrap));
    return await measure(clusters, agents[0]!);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.close()));
  }
}

async function install(
  cluster: TestCluster,
  { checkout = workingTree, healing }: PackagedOptions,
): Promise<InstalledProgram> {
  // On a host, the runtime directory is in memory. On a disk, the agents' writes to it would delay etcd's fsync calls.
  const run = mkdtempSync('/dev/shm/etcd-agent-bench-');
  process.once('exit', () => rmSync(run, { recursive: true, force: true }));
  const { installedCommand }: { installedCommand: Install } = await import(
    join(repoRoot, 'bench/cli/installed-command.mjs')
  );
  const agent = await installedCommand(join(cluster.dir, 'package'), 'agent', checkout);
  for (const node of cluster.nodes) {
    node.agentProgram = agent.command;
    node.configure({ logLevel: 'info', runDir: join(run, node.name) });
  }
  // Test clusters shorten etcd's timeouts.
  cluster.writeTopology(cluster.topologyText(undefined, healing).replace(/^etcd: .*\n/m, ''));
  return agent;
}

async function bootstrap(cluster: TestCluster): Promise<void> {
  await cluster.prepare();
  await cluster.must(['bootstrap', '--yes']);
  await cluster.must(['status']);
}

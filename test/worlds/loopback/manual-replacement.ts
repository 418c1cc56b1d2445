/** Changes the membership manually, as an operator would with etcdctl and a shell while the node's agent is stopped. */
import { existsSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { killAndWait, startProgram, type TestNode, waitFor } from '../../support/index.js';
import { changeMembers } from './etcd-access.js';
import type { HealingWorld } from './healing-world.js';

/**
 * Kills etcd, moves its data aside, removes the node's member entries and adds a new one. Then runs etcd until it is
 * healthy, and kills it so that the agent can take over. Returns the new member ID.
 */
export async function replaceManually(world: HealingWorld, node: TestNode): Promise<string> {
  const { cluster } = world;
  const others = world.nodes.filter((each) => each !== node);
  await Promise.all(node.etcdPids().map(killAndWait));
  if (existsSync(node.dataDir)) renameSync(node.dataDir, join(node.dir, `moved-by-hand-${Date.now()}`));
  const own = async () =>
    (await world.list(others))!.filter(({ peerURLs }) => peerURLs.includes(node.peerURL));
  for (const { id } of await own()) await changeMembers(cluster, others[0]!, 'remove', id);
  await changeMembers(cluster, others[0]!, 'add', node.name, `--peer-urls=${node.peerURL}`);
  const members = (await world.list(others))!;
  const initialCluster = members.map(({ name, peerURLs }) => `${name || node.name}=${peerURLs[0]}`);
  const env = {
    ...variablesIn(join(node.confDir, 'etcd.conf')),
    ETCD_INITIAL_CLUSTER: initialCluster.join(','),
    ETCD_INITIAL_CLUSTER_STATE: 'existing',
  };
  const running = startProgram(cluster.binaries.etcd, [], { env });
  await world.withEventsOnFailure(
    waitFor(
      'the manually started member to serve',
      async () => (await world.list([node])) !== undefined,
      30_000,
    ),
  );
  const id = await world.memberId(node);
  await killAndWait(running.pid);
  return id;
}

/** Starts etcd with `--force-new-cluster` on a powered-off host, and returns its PID. */
export function forceNewCluster(node: TestNode, overrides: Record<string, string> = {}): number {
  const env = { ...variablesIn(join(node.confDir, 'etcd.conf')), ...overrides };
  return startProgram(node.etcd, ['--force-new-cluster'], { env }).pid;
}

/** Parses `NAME="value"` lines. */
function variablesIn(path: string): Record<string, string> {
  const lines = readFileSync(path, 'utf8').matchAll(/^(\w+)="(.*)"$/gm);
  return Object.fromEntries([...lines].map(([, name, value]) => [name!, value!]));
}

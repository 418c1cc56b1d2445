/**
 * Nodes that leave the cluster because an edited topology is without them and the operator has typed their names. One that others
 * replace stays until these have joined, as long as it serves: the record names it until then, and `bootstrap` ends what `apply` began.
 */
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { entryOf } from '../../cluster/core/entry-of.js';
import { openCluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import { openMaintenance } from '../../cluster/core/open-maintenance.js';
import { withoutNodes } from '../../cluster/core/plan/record-nodes.js';
import { publish } from '../../cluster/core/publish-specs.js';
import { clientNotes, type MemberClient } from '../../operations/members/clients.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { withNodesOf, withoutNodesOf } from '../../store/topology/edit-nodes.js';
import { type NodeAddress, nodeAddressesOf } from '../../store/topology/node-addresses.js';
import { parseTopology, type Topology, type TopologyReading } from '../../store/topology/read.js';
import { memberRemove } from './member-remove.js';

export interface Parting {
  /** The topology that can be in force now: nodes that stay for a while are in it. */
  readonly reading: TopologyReading;
  readonly leaving: readonly string[];
  /** What applications have to know of members that have left. */
  readonly notes: readonly string[];
  /** Why a member could not be removed: nothing more is done then. */
  readonly refused?: View;
}

export interface PartingFlags {
  readonly file: string;
  readonly remove: readonly string[];
  readonly dryRun: boolean;
  readonly yes: boolean;
}

/** `check` throws where the file cannot be applied without these nodes: no member is removed for it then. */
export async function partWithNodes(
  context: CommandContext,
  given: TopologyReading,
  { file, remove, dryRun, yes }: PartingFlags,
  check: (leaving: readonly string[]) => Promise<unknown>,
): Promise<Parting> {
  const unchanged = { reading: given, leaving: [], notes: [] };
  const cluster = await openCluster(context.stateDir);
  const record = await readClusterRecord(cluster.state);
  const isRunning = record?.completedAt !== undefined && record.resetting !== true;
  // Before a bootstrap has ended there is no member to part with.
  if (!isRunning || record.underWay !== undefined) return unchanged;
  const { nodes } = given.topology;
  const isGiven = (name: string) => nodes.some((node) => node.name === name);
  const kept = remove.filter(isGiven);
  if (kept.length > 0)
    throw new Failure({
      exit: 'usage',
      what: `${kept.join(', ')} cannot be removed: ${file} still has it`,
      ...refusals.notLeftOut({ file }),
    });
  const { topology } = cluster;
  const { unwanted, leaving: former = [] } = record;
  const typed = [...remove, ...former, ...unwanted];
  const missing = cluster.nodeAddresses.filter(({ name }) => !isGiven(name) && typed.includes(name));
  if (missing.length === 0) return unchanged;
  const { members, listed } = await (await openMaintenance(context.stateDir)).observe();
  // A removal that was cut short has marked the node, and its member may vote on.
  const named = missing
    .filter((node) => !unwanted.includes(node.name) || listed.length === 0 || entryOf(node, listed))
    .map(({ name }) => name);
  await check(named);
  const isJoining = nodes.some(({ name }) => isNew(name, topology, record));
  const serving = isJoining ? members.filter(({ healthy }) => healthy).map(({ node }) => node) : [];
  const leaving = named.filter((name) => serving.includes(name));
  const staying = nodeAddressesOf(given.topology);
  const atOnce = named.filter((name) => !leaving.includes(name));
  const { notes, refused } = await removeAll(context, dryRun ? named : atOnce, staying, { dryRun, yes });
  if (refused !== undefined) return { ...unchanged, refused };
  // A plan tells of all of them as gone.
  if (dryRun) return { reading: given, leaving: named, notes };
  if (leaving.length === 0) return { reading: given, leaving, notes };
  // Their clients have to know the new members before `bootstrap` ends.
  const { notes: soon } = await removeAll(context, leaving, staying, { dryRun: true, yes });
  const text = withNodesOf(topology, leaving, given.sources.get('cluster.yaml')!);
  const reading = parseTopology(text, file, (name) => given.sources.get(name)!);
  return {
    ...{ reading, leaving },
    notes: [
      ...notes,
      ...soon,
      `${leaving.join(', ')} stays until the new nodes have joined, and leaves then`,
    ],
  };
}

/** Ends at the first that may not be removed. */
async function removeAll(
  context: CommandContext,
  names: readonly string[],
  staying: readonly NodeAddress[],
  flags: { readonly dryRun: boolean; readonly yes: boolean },
): Promise<Pick<Parting, 'notes' | 'refused'>> {
  const clients: MemberClient[] = [];
  for (const name of names) {
    const view = await memberRemove(context, name, flags);
    if ((view.exit ?? 'ok') !== 'ok') return { notes: [], refused: view };
    clients.push(...(view.document as unknown as { readonly clients: readonly MemberClient[] }).clients);
  }
  return { notes: names.length === 0 ? [] : clientNotes(clients, staying) };
}

/** It is not in force yet, or has not joined. */
function isNew(name: string, { nodes }: Topology, { replaces }: ClusterRecord): boolean {
  return nodes.every((node) => node.name !== name) || replaces.some(({ node }) => node === name);
}

/** After the new nodes have joined. Returns who has left, or why one could not. */
export async function endParting(
  context: CommandContext,
): Promise<Pick<Parting, 'notes' | 'refused'> & { readonly left: readonly string[] }> {
  const { cluster, record } = await openMaintenance(context.stateDir);
  const { leaving = [] } = record;
  if (leaving.length === 0) return { left: [], notes: [] };
  const staying = cluster.nodeAddresses.filter(({ name }) => !leaving.includes(name));
  const { notes, refused } = await removeAll(context, leaving, staying, { dryRun: false, yes: true });
  if (refused !== undefined) return { left: [], notes, refused };
  const { state } = cluster;
  await state.whileLocked('coordinator bootstrap', async () => {
    const now = await openMaintenance(context.stateDir);
    const { topology, nodeAddresses: all } = now.cluster;
    const text = withoutNodesOf(topology, leaving, (await state.text('cluster.yaml'))!);
    const nodeAddresses = all.filter(({ name }) => !leaving.includes(name));
    const { leaving: _, ...rest } = now.record;
    await withAgents(now.cluster, nodeAddresses, (reached) =>
      publish({ ...now.cluster, nodeAddresses }, withoutNodes(rest, leaving), reached, () =>
        state.write(text, 'cluster.yaml'),
      ),
    );
  });
  return { left: leaving, notes };
}

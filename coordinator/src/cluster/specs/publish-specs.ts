/**
 * Distributes member specs (each node's desired configuration) after the cluster has been bootstrapped. If the specs
 * have changed, they get a new generation number and are sent to every agent. Otherwise, they are sent only to the
 * agents that missed the last update.
 */

import type { MemberSpec } from '@etcd-agent/protocol';
import { suggestedApplyCommand } from '../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { currentEtcdVersion } from '../agents/etcd-versions.js';
import { collectAnswers } from '../agents/optional-query.js';
import { type AgentResponses, type FailedAgent, queryAgents } from '../agents/query-agents.js';
import type { AgentConnections } from '../link/connect.js';
import type { NodeLink } from '../link/dial-node.js';
import { enrolledNodes } from '../link/node-records.js';
import { desiredNodes } from '../record/bootstrapped-record.js';
import { saveClusterRecord } from '../record/cluster-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../record/open-cluster.js';
import { syncRevocations } from '../revocation/revocation.js';
import { sendMissingSecrets } from '../secrets/send-missing-secrets.js';
import { findOutdatedState } from '../state-copies/find-newer.js';
import {
  compareGeneration,
  compareSpecs,
  type MissedChange,
  noRace,
  type SpecRace,
} from './missed-changes.js';
import { memberSpecs, type SpecInputs, specDigests } from './specs.js';

export interface PublishSpecsResult {
  /** The cluster record as saved on disk. */
  readonly record: ClusterRecord;
  /** The nodes whose agents now have the latest member spec. */
  readonly updated: readonly string[];
  /** The nodes whose agents could not be updated and still have an older member spec. */
  readonly missed: readonly FailedAgent[];
}

/**
 * Saves the cluster record and sends the member specs to the agents. Also updates the record's etcd version to match
 * the running members, unless a restore or recovery is in progress. Throws before writing anything if the state
 * directory is out of date.
 *
 * Use the `keep` callback to save the topology. The callback runs before any other write, so that a rerun after an
 * interruption can detect changes that were never sent.
 */
export async function publishSpecs(
  cluster: Cluster,
  given: ClusterRecord,
  connections: AgentConnections,
  keep: () => Promise<void> = async () => {},
): Promise<PublishSpecsResult> {
  refuseStaleState(given, connections);
  await keep();
  const { state, nodeAddresses } = cluster;
  const desired = desiredNodes(nodeAddresses, given).map(({ name }) => name);
  const record =
    given.underWay === undefined
      ? { ...given, etcdVersion: await currentEtcdVersion(connections, desired, given) }
      : given;
  const unpinned = await specInputs(cluster, record);
  const isNew =
    specDigests(unpinned).specsSha256 !== record.specsSha256 ||
    (await refuseLostRace(cluster, record, connections)).rivals.length > 0;
  const inputs = isNew ? { ...unpinned, record: withKeyPins(cluster, record, connections.links) } : unpinned;
  const next = isNew
    ? { ...inputs.record, ...specDigests(inputs), generation: record.generation + 1 }
    : record;
  if (isNew) await saveClusterRecord(state, next, 'next');
  const specs = memberSpecs(inputs, next.generation);
  const responses: AgentResponses<unknown> = await queryAgents(connections, async (link) => {
    const { name } = link.nodeAddress;
    const spec = specs.find(({ node }) => node === name)!;
    if (link.hello.generation === 0) {
      if (isToJoin(name, next)) throw withoutSpec(name);
      await restoreSpec(cluster, link, spec);
    } else if (link.hello.generation < next.generation) await link.call('spec.apply', { spec });
  });
  if (responses.unreachable.some(({ failure }) => failure.parts.exit === 'refused'))
    await refuseLostRace(cluster, next, connections);
  await sendMissingSecrets(cluster, connections.links);
  return {
    record: next,
    updated: responses.responded.map(({ nodeAddress }) => nodeAddress.name),
    missed: responses.unreachable,
  };
}

/** Pins the agents' keys once all agents are connected. A host that is reverted to before a renewal then accepts its peers. */
export function withKeyPins<Pinned extends SpecInputs['record']>(
  { nodeAddresses }: Cluster,
  record: Pinned,
  links: readonly NodeLink[],
): Pinned {
  const isConnected = ({ name }: NodeAddress) => links.some(({ nodeAddress }) => nodeAddress.name === name);
  if (record.pinsKeys || record.underWay || !desiredNodes(nodeAddresses, record).every(isConnected))
    return record;
  return { ...record, pinsKeys: true };
}

/** Describes what the agents with these specs have missed. A missed restore is not included. */
export async function findMissedChanges(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  olderSpecs: readonly MemberSpec[],
): Promise<MissedChange[]> {
  if (!isSettled(record) || olderSpecs.length === 0) return [];
  const current = memberSpecs(await specInputs(cluster, record), record.generation);
  return current.flatMap((spec) => {
    const older = olderSpecs.find(({ node }) => node === spec.node);
    const isOutdated =
      older?.cluster.bootstrapId === record.bootstrapId &&
      older.generation <= record.generation &&
      older.hold === undefined;
    return isOutdated ? compareSpecs(older, spec) : [];
  });
}

/** Returns the members whose agents have lost their spec. `publishSpecs` sends it again. */
export function nodesWithLostSpec(record: ClusterRecord, { links }: AgentConnections): string[] {
  return links
    .filter(({ hello }) => hello.generation === 0)
    .map(({ nodeAddress }) => nodeAddress.name)
    .filter((name) => !isToJoin(name, record) && !record.unwanted.includes(name));
}

async function restoreSpec({ state }: Cluster, link: NodeLink, spec: MemberSpec): Promise<void> {
  await link.call('spec.restore', { spec });
  // Revocations skip an agent while it has no spec.
  const configured = { ...link, hello: { ...link.hello, generation: spec.generation } };
  const [missed] = await syncRevocations(state, [configured]);
  if (missed !== undefined) throw missed.failure;
}

/** Whether the reachable agents already have the specs that follow from the stored topology and cluster record. */
export async function areSpecsPublished(
  cluster: Cluster,
  record: ClusterRecord,
  { links }: AgentConnections,
): Promise<boolean> {
  return (
    specDigests(await specInputs(cluster, record)).specsSha256 === record.specsSha256 &&
    links.every(({ hello }) => hello.generation === 0 || hello.generation >= record.generation) &&
    (await queryRace(cluster, record, links)).rivals.length === 0
  );
}

/** Compares the agents' specs with those that this state directory has sent under the record's generation. */
export async function findRace(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  received: readonly MemberSpec[],
): Promise<SpecRace> {
  if (!isSettled(record) || record.adoption !== undefined) return noRace;
  const inputs = await specInputs(cluster, record);
  const isComplete = inputs.nodeAddresses.every(
    ({ name }) => inputs.certificates.has(name) || record.unwanted.includes(name),
  );
  // After an unsent change, the state no longer yields the specs that were sent.
  if (!isComplete || specDigests(inputs).specsSha256 !== record.specsSha256) return noRace;
  return compareGeneration(memberSpecs(inputs, record.generation), received);
}

async function queryRace(
  cluster: Cluster,
  record: ClusterRecord,
  links: readonly NodeLink[],
): Promise<SpecRace> {
  const responded = await collectAnswers(links, 'the member configuration', ({ call }) =>
    call('spec.get', {}),
  );
  return findRace(
    cluster,
    record,
    responded.flatMap(({ value }) => value.spec ?? []),
  );
}

/** Throws StaleStateFailure if the agents have received the record's generation from another state directory instead. */
export async function refuseLostRace(
  cluster: Cluster,
  record: ClusterRecord,
  { links }: AgentConnections,
): Promise<SpecRace> {
  const race = await queryRace(cluster, record, links);
  if (!race.isLost) return race;
  throw new StaleStateFailure({
    exit: 'refused',
    what: `this state directory is stale: the agents have received configuration generation ${record.generation} from another one`,
    where: race.rivals.map(({ node }) => `${node} has a different configuration`),
    ...refusalAdvice.stateStale(),
  });
}

async function specInputs({ state, topology, nodeAddresses }: Cluster, record: ClusterRecord) {
  const certificates = await enrolledNodes(
    state,
    nodeAddresses.map(({ name }) => name),
  );
  // Skip new nodes that are not enrolled yet. When `bootstrap` enrols them, it sends updated specs to all agents.
  const known = nodeAddresses.filter(({ name }) => certificates.has(name) || !isToJoin(name, record));
  return { topology, nodeAddresses: known, record, certificates };
}

/**
 * Like `publishSpecs`, but throws if any agent could not be updated. Only the first failure is reported. Returns the saved
 * cluster record.
 */
export async function publishSpecsToAll(...order: Parameters<typeof publishSpecs>): Promise<ClusterRecord> {
  const { record, missed } = await publishSpecs(...order);
  if (missed[0] !== undefined) throw missed[0].failure;
  return record;
}

/** The agents have changes that the state directory lacks. */
export class StaleStateFailure extends Failure {}

/**
 * Throws Failure if any agent has a newer configuration generation, which means that the cluster was changed from
 * another copy of the state directory.
 */
export function refuseStaleState({ generation }: ClusterRecord, { links }: AgentConnections): void {
  const ahead = links.filter(({ hello }) => hello.generation > generation);
  if (ahead.length === 0) return;
  throw new StaleStateFailure({
    exit: 'refused',
    what: `this state directory is stale: it has configuration generation ${generation}`,
    where: ahead.map(
      ({ nodeAddress, hello }) => `${nodeAddress.name} has configuration generation ${hello.generation}`,
    ),
    ...refusalAdvice.stateStale(),
  });
}

// Builds the error for a node that has never received a member spec. Only `bootstrap` may send the initial spec,
// because the node's certificates must be installed beforehand.
function withoutSpec(name: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `${name} has not been configured yet`,
    cause: 'the node has not been configured since it was re-enrolled',
    next: suggestedApplyCommand(),
  });
}

function isToJoin(name: string, { replaces }: ClusterRecord): boolean {
  return replaces.some(({ node }) => node === name);
}

/**
 * If the running etcd version has changed, saves the new version in the cluster record and notifies the agents. Returns
 * the current record, or undefined if the cluster has never been bootstrapped.
 */
export async function syncEtcdVersion(
  cluster: Cluster,
  connections: AgentConnections,
): Promise<ClusterRecord | undefined> {
  const { state, nodeAddresses } = cluster;
  const record = await readClusterRecord(state);
  if (!isSettled(record)) return record;
  const desired = desiredNodes(nodeAddresses, record).map(({ name }) => name);
  if ((await currentEtcdVersion(connections, desired, record)) === record.etcdVersion) return record;
  if ((await findOutdatedState(state)) !== undefined) return record;
  return state.whileLocked('coordinator check', async () => {
    // Now that we hold the lock, reread the cluster record and topology. Another command may have changed them.
    const now = await readClusterRecord(state);
    return isSettled(now)
      ? (await publishSpecs(await openCluster(state.path), now, connections)).record
      : now;
  });
}

function isSettled(record: ClusterRecord | undefined): record is ClusterRecord {
  return record?.completedAt !== undefined && record.underWay === undefined && record.resetting === undefined;
}

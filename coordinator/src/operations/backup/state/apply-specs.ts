/** Updates a stale state directory from the agents' member specs. The cluster itself is not modified. */

import { isDeepStrictEqual } from 'node:util';
import { ignoreErrors } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import type { FailedAgent } from '../../../cluster/agents/query-agents.js';
import { deleteJoinToken } from '../../../cluster/link/join-tokens.js';
import { enrolledNodes, readNodeRecord, saveNodeRecord } from '../../../cluster/link/node-records.js';
import { saveClusterRecord } from '../../../cluster/record/cluster-record.js';
import {
  type Cluster,
  openCluster,
  parseStoredTopology,
  readClusterRecord,
} from '../../../cluster/record/open-cluster.js';
import { memberSpecs, specDigests } from '../../../cluster/specs/specs.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { loginFile } from '../../../store/ca/etcd-login-file.js';
import type { RevocationListName } from '../../../store/ca/ledger/ledger.js';
import { addRevocations } from '../../../store/ca/ledger/ledger.js';
import { readStateDigest } from '../../../store/state/backup-receipt.js';
import { DamagedStateFailure } from '../../../store/state/damaged-file.js';
import type { ClusterRecord, NodeRecord } from '../../../store/state/records.js';
import { extendVersions, isNewerCopy, readStateVersions } from '../../../store/state/state-versions.js';
import { diffTopologies, formatDifference } from '../../../store/topology/changes/differences.js';
import { topologyFromSpecs } from '../../../store/topology/from-specs.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { readTopology } from '../../../store/topology/read.js';
import { runChange } from '../../runner/run-change.js';
import {
  adoptionInProgress,
  clusterRecordFromSpecs,
  type MemberSpecFacts,
  unknownSpecDigest,
} from './plan/record-from-specs.js';
import { type AgentSpecs, isPinnedCertificate, readAgentSpecs } from './read-specs.js';
import type { AgentCopy } from './send-copies.js';

export interface StateRefreshRequest {
  /**
   * A topology file with the agents' current addresses, for reaching the agents when all stored addresses are out of
   * date.
   */
  readonly file?: string | undefined;
  readonly dryRun?: boolean;
}

export interface StateRefreshResult {
  readonly generation: number;
  /** Whether the agents had newer information than the state directory. */
  readonly newer: boolean;
  readonly changes: readonly string[];
  readonly responded: number;
  readonly silent: readonly FailedAgent[];
  readonly newerCopies: readonly AgentCopy[];
  readonly notes: readonly string[];
}

interface Update extends MemberSpecFacts {
  readonly text: string;
  /** Agent identities that are missing from the state directory. */
  readonly enrolled: readonly NodeRecord[];
}

export async function refreshState(
  context: CommandContext,
  { file, dryRun = false }: StateRefreshRequest,
): Promise<StateRefreshResult> {
  const { observed, plan, steps, notes } = await runChange(
    context,
    {
      action: loggedActions.stateRefresh,
      interruptsMembers: false,
      excludesMaintenance: false,
      duringAdoption: 'allowed',
      observe: () =>
        context.progress.phase('Read the cluster configuration from the agents', () =>
          observe(context.stateDir, file),
        ),
      plan: ({ update }) => update && clusterRecordFromSpecs(update),
      outline: (_, { cluster, update, revoked, login }) => ({
        steps: [
          ...(update === undefined ? [] : changesOf(cluster, update)),
          ...(login === undefined ? [] : ['etcd login: copied from the agents']),
          ...[...new Set([...revoked.etcd, ...revoked.peer])].map(
            (serial) => `certificate ${serial}: revoked`,
          ),
        ],
      }),
      execute: (record, { cluster, update, revoked, login }, { step }) =>
        step('update the state directory', async () => {
          await addRevocations(cluster.state, revoked);
          if (login !== undefined) await cluster.state.write(login, ...loginFile);
          if (update !== undefined) await store(cluster, update, record!);
        }),
    },
    { dryRun },
  );
  const { responses, unreachable } = observed.agents;
  return {
    generation: (plan ?? observed.stored)?.generation ?? 0,
    newer: steps.length > 0,
    changes: steps,
    responded: responses.size,
    silent: unreachable,
    newerCopies: observed.newerCopies,
    notes,
  };
}

async function observe(stateDir: string, file: string | undefined) {
  const cluster = await openCluster(stateDir);
  const stored = await readClusterRecord(cluster.state);
  const start = file === undefined ? cluster.nodeAddresses : nodeAddressesOf(readTopology(file).topology);
  const agents = await readAgentSpecs(cluster, start);
  // Call `addRevocations` on an in-memory draft, because it writes to the state directory when it migrates from version
  // 2 of the state format.
  const known = await addRevocations(cluster.state.draft());
  const missing = (list: RevocationListName) =>
    [...agents.responses.values()]
      .flatMap(({ revoked }) => revoked?.[list] ?? [])
      .filter((serial) => !known[list].includes(serial));
  const revoked = { etcd: missing('etcd'), peer: missing('peer') };
  const login = await missingLogin(cluster, agents);
  const newerCopies = await findNewerCopies(cluster, agents);
  return {
    cluster,
    stored,
    agents,
    revoked,
    login,
    newerCopies,
    update: await updateOf(cluster, stored, agents),
  };
}

/** Returns the newest first. The specs do not reveal them, because many changes keep the generation. */
async function findNewerCopies({ state }: Cluster, { responses }: AgentSpecs): Promise<AgentCopy[]> {
  const recorded = (await readStateVersions(state).catch(ignoreErrors(DamagedStateFailure))) ?? [];
  const versions = extendVersions(recorded, await readStateDigest(state));
  return [...responses.values()]
    .flatMap(({ nodeAddress, stateCopy }) =>
      stateCopy?.version ? [{ nodeAddress, path: stateCopy.path, version: stateCopy.version }] : [],
    )
    .filter(({ version }) => isNewerCopy(version, versions))
    .sort(
      (a, b) => b.version.counter - a.version.counter || a.nodeAddress.name.localeCompare(b.nodeAddress.name),
    )
    .map(({ nodeAddress, path }) => ({ kind: 'newer', nodeAddress, path }));
}

/** Returns the login of an agent that has the newest spec, unless the state directory has the same login. */
async function missingLogin(
  { state }: Cluster,
  { newest, responses }: AgentSpecs,
): Promise<string | undefined> {
  const login = [...responses.values()].find(
    (response) => response.login !== undefined && response.spec?.generation === newest?.generation,
  )?.login;
  return login === (await state.text(...loginFile)) ? undefined : login;
}

/** Computes the changes that the state directory needs, or returns undefined if it is up to date. */
async function updateOf(
  { state, topology }: Cluster,
  stored: ClusterRecord | undefined,
  { newest, responses }: AgentSpecs,
): Promise<Update | undefined> {
  if (newest === undefined || newest.generation < (stored?.generation ?? 0)) return undefined;
  if (newest.generation === stored?.generation && stored.specsSha256 !== unknownSpecDigest) return undefined;
  const now = new Date().toISOString();
  const enrolled: NodeRecord[] = [];
  const unidentified: string[] = [];
  for (const agent of newest.agents) {
    const { name, certificateSha256 } = agent;
    if ((await readNodeRecord(state, name))?.certificateSha256 === certificateSha256) continue;
    const certificate = responses.get(name)?.certificate;
    if (isPinnedCertificate(certificate, agent))
      enrolled.push({ name, certificate, certificateSha256, enrolledAt: now });
    else unidentified.push(name);
  }
  const specs = newest.agents.flatMap(({ name }) => responses.get(name)?.spec ?? []);
  const before = stored?.readdressing?.topology ?? (await state.text('cluster.yaml'))!;
  const stages = [...responses.values()].map(({ adoptionStage }) => adoptionStage);
  const adoption = adoptionInProgress(stored, newest, stages);
  // The topology cannot change during an adoption, and the specs may describe only some of its nodes.
  const text = adoption === undefined ? topologyFromSpecs(before, topology, newest, specs) : before;
  return {
    ...{ stored, newest, specs, enrolled, unidentified, now, text, adoption },
    topology: await parseStoredTopology(state, text),
    hasData: [...responses.values()].some(({ hasData }) => hasData),
  };
}

function changesOf(cluster: Cluster, { stored, newest, topology, enrolled, unidentified }: Update): string[] {
  const { clusterId } = newest.cluster;
  return [
    `generation: ${stored?.generation ?? 0} -> ${newest.generation}`,
    ...(stored?.clusterId === clusterId
      ? []
      : [`cluster ID: ${stored?.clusterId ?? 'none'} -> ${clusterId}`]),
    ...diffTopologies(cluster.topology, topology).map(formatDifference),
    ...enrolled.map(({ name }) => `${name}: new agent certificate`),
    ...unidentified.map((name) => `${name}: agent certificate unknown until the agent is reachable`),
  ];
}

/**
 * Writes the update to the state directory. The cluster record is written last, so that a partially updated directory
 * is still detected as stale.
 */
async function store({ state }: Cluster, update: Update, record: ClusterRecord): Promise<void> {
  for (const node of update.enrolled) {
    await deleteJoinToken(state, node.name);
    await saveNodeRecord(state, node);
  }
  // Delete outdated agent certificates, so that they are not sent to the other agents and trusted again.
  for (const name of update.unidentified) await state.remove('nodes', `${name}.json`);
  await state.write(update.text, 'cluster.yaml');
  await saveClusterRecord(state, record, update.stored?.bootstrapId === record.bootstrapId ? 'next' : 'new');
  await storeDigests(await openCluster(state.path), record, update.specs);
}

/**
 * Regenerates the member specs from the refreshed state. If they match the specs that the agents already have, stores
 * their digests so that the next command does not send the same specs again.
 */
async function storeDigests(
  cluster: Cluster,
  record: ClusterRecord,
  specs: readonly MemberSpec[],
): Promise<void> {
  const names = cluster.nodeAddresses.map(({ name }) => name);
  const inputs = { ...cluster, record, certificates: await enrolledNodes(cluster.state, names) };
  if (
    inputs.certificates.size === names.length &&
    isDeepStrictEqual(memberSpecs(inputs, record.generation), specs)
  )
    await saveClusterRecord(cluster.state, { ...record, ...specDigests(inputs) }, 'next');
}

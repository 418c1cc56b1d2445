/** Updates a state from the agents' member specs, which are all that a cluster without copies of the state has. */

import { isDeepStrictEqual } from 'node:util';
import type { MemberSpec } from '@etcd-agent/protocol';
import { deleteJoinToken } from '../../../cluster/link/join-tokens.js';
import { enrolledNodes, readNodeRecord, saveNodeRecord } from '../../../cluster/link/node-records.js';
import { saveClusterRecord } from '../../../cluster/record/cluster-record.js';
import {
  type Cluster,
  parseStoredTopology,
  readCluster,
  readClusterRecord,
} from '../../../cluster/record/open-cluster.js';
import { lacksAny } from '../../../cluster/revocation/revocation.js';
import { findRace } from '../../../cluster/specs/publish-specs.js';
import { memberSpecs, specDigests } from '../../../cluster/specs/specs.js';
import { loginFile } from '../../../store/ca/etcd-login-file.js';
import { addRevocations } from '../../../store/ca/ledger/ledger.js';
import type { ClusterRecord, NodeRecord } from '../../../store/state/records.js';
import { unknownSpecDigest } from '../../../store/state/state-digest.js';
import { topologyFromSpecs } from '../../../store/topology/from-specs.js';
import {
  adoptionInProgress,
  clusterRecordFromSpecs,
  type MemberSpecFacts,
} from './plan/record-from-specs.js';
import { type AgentSpecs, isPinnedCertificate } from './read-specs.js';

interface Update extends MemberSpecFacts {
  readonly text: string;
  /** Agent identities that are missing from the state directory. */
  readonly enrolled: readonly NodeRecord[];
}

/** `cluster.state` should be in memory, because the writes are not atomic. */
export async function applyAgentSpecs(cluster: Cluster, agents: AgentSpecs): Promise<void> {
  const { state } = cluster;
  // The draft keeps `addRevocations` from migrating version 2 of the state format if there is nothing to add.
  const known = await addRevocations(state.draft());
  const lists = [...agents.responses.values()].flatMap(({ revoked }) => revoked ?? []);
  if (lists.some((revoked) => lacksAny(known, revoked))) await addRevocations(state, ...lists);
  const login = await missingLogin(cluster, agents);
  if (login !== undefined) await state.write(login, ...loginFile);
  const update = await updateOf(cluster, await readClusterRecord(state), agents);
  if (update !== undefined) await store(cluster, update, clusterRecordFromSpecs(update));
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
  cluster: Cluster,
  stored: ClusterRecord | undefined,
  { newest, responses }: AgentSpecs,
): Promise<Update | undefined> {
  if (newest === undefined || newest.generation < (stored?.generation ?? 0)) return undefined;
  const { state, topology } = cluster;
  const received = [...responses.values()].flatMap(({ spec }) => spec ?? []);
  const isKnown = newest.generation === stored?.generation && stored.specsSha256 !== unknownSpecDigest;
  if (isKnown && !(await findRace(cluster, stored, received)).isLost) return undefined;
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

async function store({ state }: Cluster, update: Update, record: ClusterRecord): Promise<void> {
  for (const node of update.enrolled) {
    await deleteJoinToken(state, node.name);
    await saveNodeRecord(state, node);
  }
  // Delete outdated agent certificates, so that they are not sent to the other agents and trusted again.
  for (const name of update.unidentified) await state.remove('nodes', `${name}.json`);
  await state.write(update.text, 'cluster.yaml');
  await saveClusterRecord(state, record, update.stored?.bootstrapId === record.bootstrapId ? 'next' : 'new');
  await storeDigests(await readCluster(state), record, update.specs);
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

/** Observes the cluster and its hosts for `adopt take`. Before the first node is taken, also derives the topology. */

import { stringify } from 'yaml';
import { withPackageOption } from '../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { connectToNodes, runOnAllAgents } from '../../../cluster/link/connect.js';
import { SlowAgentFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { findConflictsOfChange } from '../../../cluster/patroni/plan/conflicts.js';
import {
  type Cluster,
  clusterLinkCredentials,
  openCluster,
  parseStoredTopology,
  readClusterRecord,
} from '../../../cluster/record/open-cluster.js';
import { refuseStaleState } from '../../../cluster/specs/publish-specs.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { topologyDocument } from '../../../store/topology/schema/spellings.js';
import type { ResourceScope } from '../../runner/change.js';
import type { ForeignConnection } from '../connect/connection.js';
import { searchForeignPatroni } from '../inspect/inspect-patroni.js';
import { observeCluster } from '../inspect/observe-cluster.js';
import { inspectHosts } from '../inspect/observe-hosts.js';
import { adoptionAsChange } from '../inspect/plan/evaluate-patroni.js';
import { matchMembers } from '../inspect/plan/match-members.js';
import { observeAdoptedPki } from '../pki/observe-pki.js';
import type { AdoptedPkiPlan } from '../pki/plan/pki-facts.js';
import { planAdoptedPki } from '../pki/plan/plan-pki.js';
import { originalTopology } from './adoption-state.js';
import { observeAdoptionAgents } from './observe-agents.js';
import { adoptedNodes, refuseUnfinishedTakeover } from './plan/adopted-nodes.js';
import { deriveTopology, type StoredTopologyDocument } from './plan/derive-topology.js';
import type { TakeoverFacts } from './plan/plan-take.js';
import { withPreviousSpecs } from './plan/previous-specs.js';
import { requireAdoptableMembers } from './plan/refuse-take.js';

const etcdMsMax = 10_000;

export interface TakeoverObservation extends TakeoverFacts {
  /** The cluster with the derived topology. */
  readonly cluster: Cluster;
  readonly topologyText: string;
  readonly clusterId: string;
  readonly record: ClusterRecord | undefined;
  readonly links: readonly NodeLink[];
  /** Set only while no node is taken. */
  readonly pki: AdoptedPkiPlan | undefined;
}

/** Like `adopt inspect`, this completes the enrolment of an agent that has a join token. */
export async function observeTakeover(
  stateDir: string,
  connection: ForeignConnection,
  scope: ResourceScope,
  isLocked: boolean,
): Promise<TakeoverObservation> {
  const stored = await openCluster(stateDir);
  const { state, topology, nodeAddresses } = stored;
  const record = await readClusterRecord(state);
  if (record !== undefined && record.adoption === undefined)
    throw new Failure({
      exit: 'refused',
      what: `${stateDir} already manages the cluster ${topology.name}`,
      next: `${coordinator()} status`,
    });
  const credentials = await clusterLinkCredentials(stored);
  const connect = () =>
    connectToNodes(nodeAddresses, { state, cluster: topology.name, credentials, mayEnrol: true });
  const connections = await (isLocked ? connect() : state.whileLocked('coordinator adopt take', connect));
  for (const link of connections.links) scope.defer(() => link.close());
  if (record !== undefined) refuseStaleState(record, connections);
  const { statuses, silent } = await observeAdoptionAgents(connections);
  if (silent.length > 0)
    throw new Failure({
      exit: 'unreachable',
      what: 'every member needs an agent before any of them is taken',
      where: silent.map(({ failure }) => failure.parts.what),
      ...(silent.every(({ failure }) => failure instanceof SlowAgentFailure)
        ? refusalAdvice.agentSlow({ node: silent[0]!.nodeAddress.name })
        : {
            next: `install or start the missing agents: ${withPackageOption(`${coordinator()} install`)}\nthen ${rerunAdvice}`,
          }),
    });
  refuseUnfinishedTakeover(statuses);
  const taken = adoptedNodes(record, statuses);
  const [hosts, found] = await Promise.all([
    inspectHosts(nodeAddresses, connections),
    observeCluster(connection, etcdMsMax),
  ]);
  const { clusterId } = found;
  if (taken.length > 0 && record?.clusterId !== clusterId)
    throw new Failure({
      exit: 'refused',
      what: `the endpoints belong to cluster ${clusterId}, but ${record?.clusterId} is being adopted`,
      ...refusalAdvice.sourcesDiffer(),
    });
  const facts = { ...found, hosts };
  // An agent that has a spec writes etcd's files itself, even if the spec comes from a previous coordinator.
  const managed = connections.links
    .filter(({ hello }) => hello.generation > 0)
    .map(({ nodeAddress }) => nodeAddress.name);
  const members = requireAdoptableMembers(facts, [...taken, ...managed]);
  const version = members[0]!.endpoint.version!;
  const remaining = connections.links.filter(({ nodeAddress }) => !taken.includes(nodeAddress.name));
  const checks = new Map(
    await runOnAllAgents(remaining, async ({ nodeAddress: { name }, call }) => {
      const memberId = members.find(({ node }) => node === name)!.id;
      return [name, await call('adopt.check', { memberId, version })] as const;
    }),
  );
  const patroniConflicts = findConflictsOfChange(
    await searchForeignPatroni(connection, found, etcdMsMax),
    adoptionAsChange(facts, matchMembers(facts)),
  );
  const common = {
    members,
    version,
    taken,
    checks,
    clusterId,
    record,
    v2Keys: found.v2.keys,
    patroniConflicts,
  };
  if (taken.length > 0) {
    const topologyText = (await state.text('cluster.yaml'))!;
    return { ...common, cluster: stored, topology, topologyText, links: connections.links, pki: undefined };
  }

  const walDisks = new Map([...checks].map(([node, { walDisk }]) => [node, walDisk]));
  const document = withPreviousSpecs(
    deriveTopology(topologyDocument(await originalTopology(state)).toJS(), facts, members, walDisks),
    [...checks.values()].flatMap(({ previous }) => previous ?? []),
  );
  const draft = await withTopology(state, document, clusterId, connections.links);
  const pki = planAdoptedPki(await observeAdoptedPki(draft.cluster, draft.links));
  const complete = { ...document, pki: { ...document.pki, adopted: pki.adopted } };
  return { ...common, ...(await withTopology(state, complete, clusterId, connections.links)), pki };
}

async function withTopology(
  state: StateDir,
  document: StoredTopologyDocument,
  clusterId: string,
  links: readonly NodeLink[],
) {
  const head = `# Derived by adopt take from the running etcd cluster ${clusterId}.\n`;
  const topologyText = head + stringify(document, { lineWidth: 0, aliasDuplicateObjects: false });
  const topology = await parseStoredTopology(state, topologyText).catch((cause: unknown) => {
    if (!(cause instanceof Failure)) throw cause;
    const where = (cause.parts.where ?? []).map((line) => line.replace(/^\S+:\d+(:\d+)?: /, ''));
    const what = 'the running settings do not form a valid topology';
    throw new Failure(
      {
        exit: 'refused',
        what,
        where,
        next: `correct these settings on the members and restart them one at a time, then ${rerunAdvice}`,
      },
      { cause },
    );
  });
  const nodeAddresses = nodeAddressesOf(topology);
  return {
    cluster: { state, topology, nodeAddresses },
    topology,
    topologyText,
    links: links.map((link) => ({
      ...link,
      nodeAddress: nodeAddresses.find(({ name }) => name === link.nodeAddress.name)!,
    })),
  };
}

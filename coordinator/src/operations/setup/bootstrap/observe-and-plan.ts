/** Reads the current state of the nodes and plans the bootstrap steps. Makes no changes. */

import { hasQuorum } from '@etcd-agent/etcd';
import { Failure } from '../../../base/failure.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import { probeCluster } from '../../../cluster/members/probe-members.js';
import { readLostClusterRecord } from '../../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { requireArchitecture } from '../../install-etcd/architecture.js';
import { decideEtcdInstalls, installRefusalFailure } from '../../install-etcd/install-on-nodes.js';
import { needsEtcdInstall } from '../../install-etcd/plan/plan-install.js';
import { refuseAdoptedBootstrap } from '../../security/certificates/plan/retained-certificates.js';
import type { BootstrapLinks } from './links.js';
import type { BootstrapFacts, BootstrapNodeFacts } from './plan/bootstrap-facts.js';
import { type BootstrapStep, planBootstrap } from './plan/plan.js';

interface Connected {
  readonly cluster: Cluster;
  readonly links: BootstrapLinks;
  readonly record: ClusterRecord | undefined;
  readonly reset: boolean;
}

export interface BootstrapObservation extends Connected {
  readonly situation: BootstrapFacts;
}

export async function observeBootstrapNodes(observed: Connected): Promise<BootstrapObservation> {
  const { cluster, links, record, reset } = observed;
  const lost = await readLostClusterRecord(cluster.state);
  if (record === undefined && lost === undefined) refuseAdoptedBootstrap(cluster.topology);
  const before = await readNodeFacts(observed);
  const started = record === undefined || reset ? [] : await everStarted(cluster, before);
  // Query the nodes again, because a member may have finished starting while we were reading etcd's member list.
  const nodes = started.length === 0 ? before : await readNodeFacts(observed);
  // Computing the spec digests requires every node's certificate, so specs cannot be compared until all nodes are
  // enrolled.
  const digests = record === undefined || links.toEnrol.size > 0 ? undefined : links.digests(record);
  const situation = {
    nodes,
    record,
    lost,
    reset,
    specsDiffer: digests !== undefined && digests.specsSha256 !== record?.specsSha256,
    settingsDiffer:
      digests !== undefined &&
      record?.settingsSha256 !== undefined &&
      digests.settingsSha256 !== record.settingsSha256,
    quorumResponds: reset && (await hasHealthyQuorum(cluster)),
    everStarted: started,
    toInstall: await nodesToInstall(observed),
  };
  return { ...observed, situation };
}

/** Returns the bootstrap steps. If the bootstrap cannot proceed, throws a Failure that lists every reason. */
export function requireBootstrapSteps({ situation }: BootstrapObservation): readonly BootstrapStep[] {
  const plan = planBootstrap(situation);
  if (plan.kind === 'steps') return plan.steps;
  throw new Failure({
    exit: 'refused',
    what: 'the bootstrap cannot proceed',
    where: plan.refusals.map(({ node, what }) => (node === undefined ? what : `${node} ${what}`)),
    next: [...new Set(plan.refusals.map(({ next }) => next))].join('\n'),
  });
}

async function readNodeFacts({ cluster, links, record }: Connected): Promise<BootstrapNodeFacts[]> {
  return Promise.all(
    cluster.nodeAddresses.map(async (nodeAddress): Promise<BootstrapNodeFacts> => {
      const { name } = nodeAddress;
      const [link] = links.named([name]);
      if (link === undefined)
        return { nodeAddress, kind: record?.unwanted.includes(name) === true ? 'absent' : 'toEnrol' };
      try {
        const snapshot = await link.call('node.observe', {});
        return { nodeAddress, kind: 'linked', snapshot, generation: link.hello.generation };
      } catch (error) {
        throw toNodeFailure(nodeAddress, error);
      }
    }),
  );
}

/**
 * Returns the nodes on which etcd must be installed. A node that already hosts an etcd member (`held`) is included only
 * during a reset, because the reset stops etcd and moves its data aside first. Each node is checked again before
 * installation.
 */
async function nodesToInstall({ cluster, links, reset }: Connected): Promise<readonly string[] | undefined> {
  const source = cluster.topology.etcd.install;
  if (source === undefined) return undefined;
  const decisions = await decideEtcdInstalls(cluster.state, links.all, source);
  const refusal = installRefusalFailure(decisions);
  if (refusal !== undefined) throw refusal;
  const nodes = decisions
    .filter((decision) => needsEtcdInstall(decision) || (reset && decision.kind === 'held'))
    .map(({ node }) => node);
  if (source.from === 'file')
    await requireArchitecture(cluster.state.file('etcd', source.sha256), links.named(nodes));
  return nodes;
}

/** Timeout for etcd requests. It is short so that a hung member does not delay a resumed bootstrap. */
const responseMsMax = 2_000;

/**
 * Returns the names of members that have started at least once, or an empty list if the member list is unavailable.
 * Also returns an empty list if etcd is running on every node, because there is nothing to start.
 *
 * Bootstrap must never start such a member with an empty data directory. A member has run before if it has client
 * URLs, because it publishes them when it first serves requests.
 */
async function everStarted(
  cluster: Cluster,
  nodes: readonly BootstrapNodeFacts[],
): Promise<readonly string[]> {
  const running = nodes.filter((node) => node.kind === 'linked' && isUp(node.snapshot.service.kind));
  if (running.length === 0 || running.length === nodes.length) return [];
  const credentials = await readAdminCredentials(cluster.state);
  const { members } = await probeCluster(
    running.map(({ nodeAddress }) => nodeAddress),
    credentials,
    responseMsMax,
  );
  // A member has started if it has client URLs. Its name is not a reliable indicator, because initial members have a
  // name even before they start.
  return (members ?? []).filter(({ clientURLs }) => clientURLs.length > 0).map(({ name }) => name);
}

// Treat `activating` as running. systemd reports this state until etcd is ready, which requires quorum.
function isUp(service: string): boolean {
  return service === 'active' || service === 'activating';
}

/** Returns true if a majority of the members can serve a linearizable read. */
async function hasHealthyQuorum(cluster: Cluster): Promise<boolean> {
  const { endpoints } = await probeCluster(
    cluster.nodeAddresses,
    await readAdminCredentials(cluster.state),
    responseMsMax,
  );
  const healthy = endpoints.filter(({ health }) => health.kind === 'healthy').length;
  return hasQuorum(endpoints.length, healthy);
}

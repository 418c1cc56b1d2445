/**
 * Executes an `apply` plan on a running cluster. The topology is stored last, so that a rerun after an interruption
 * still detects the changes.
 */

import { observeUntil } from '@etcd-agent/platform';
import type { CommandContext } from '../../../base/context.js';
import { system } from '../../../base/system.js';
import type { FailedAgent } from '../../../cluster/agents/query-agents.js';
import { ensureEtcdLogin, removeEtcdLogin } from '../../../cluster/auth/etcd-login.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { saveClusterRecord, saveTopology } from '../../../cluster/record/cluster-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { type MaintenanceContext, openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import {
  recordWithNodes,
  recordWithoutNodes,
  recordWithPeerURLs,
} from '../../../cluster/record/plan/record-nodes.js';
import type { PublishSpecsResult } from '../../../cluster/specs/publish-specs.js';
import { publishSpecs } from '../../../cluster/specs/publish-specs.js';
import type { AuditedOperation } from '../../../store/audit/operation.js';
import type { AddressMove } from '../../../store/topology/changes/address-moves.js';
import { moveAffectsEtcd, withOldAndNewAddresses } from '../../../store/topology/changes/address-moves.js';
import { addNodesToYaml } from '../../../store/topology/changes/edit.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import type { ParsedTopology } from '../../../store/topology/read.js';
import { recordOpenedEndpoints, recordPlannedEndpoints } from '../../rolling/client-endpoints.js';
import type { Canary } from '../../rolling/restart-members.js';
import { restartMembers } from '../../rolling/restart-members.js';
import { updateMemberPeerURL } from '../../rolling/update-peer-url.js';
import { installCertificatesSequentially } from '../../security/certificates/install-certificates.js';
import type { IssuedNodeCertificates } from '../../security/certificates/issue-node-certificates.js';
import { issueCertificatesForNodes } from '../../security/certificates/issue-node-certificates.js';
import { requireNamesInRetainedCertificate } from '../../security/certificates/plan/retained-certificates.js';
import { requireCertificatesAccepted } from '../../security/certificates/rehearse-chains.js';
import { removeMembers } from '../members/remove-change.js';
import { dropPreviousCas } from './harden-certificates.js';
import type { LiveApplyPlan } from './plan/apply-facts.js';
import { retireNodes } from './retire-nodes.js';
import {
  recordCertificatesBeforeRemoval,
  revokeRemovedNodes,
  scheduleRestartAfterRemoval,
} from './revoke-removed-nodes.js';

/** Longer than the minute for which an agent waits for its peers before it starts etcd. */
const startMsMax = 90_000;

interface Execution {
  readonly plan: LiveApplyPlan;
  /** The certificates returned by `issueCertificatesForNewAddresses` and `issueHardeningCertificates`. */
  readonly issued: readonly IssuedNodeCertificates[];
  readonly reading: ParsedTopology;
  readonly connections: AgentConnections;
  readonly canary: Canary | undefined;
  readonly operation: Pick<AuditedOperation, 'step'>;
  readonly resume: string;
}

export async function executeApply(
  context: CommandContext,
  { plan, issued, reading, connections, canary, operation, resume }: Execution,
): Promise<PublishSpecsResult> {
  const { restarts, repairs } = plan;
  if (plan.dropped.length > 0)
    await operation.step('record the installed certificates', async () =>
      recordCertificatesBeforeRemoval(await openCluster(context.stateDir), plan.dropped, connections),
    );
  await removeMembers(context, plan.removeFirst, connections, operation);
  const maintenance = await openMaintenanceContext(context.stateDir);
  await recordPlannedEndpoints(maintenance.cluster, nodeAddressesOf(reading.topology));
  if (issued.length > 0)
    await operation.step('install certificates', () =>
      installCertificatesSequentially(maintenance.cluster.state, issued, connections.links),
    );
  if (plan.hardening !== undefined)
    await dropPreviousCas(maintenance.cluster, plan.hardening, connections, operation);
  const { state, topology } = maintenance.cluster;
  const needsLogin = reading.topology.etcd.clientCertificates !== undefined;
  const addsLogin = needsLogin && topology.etcd.clientCertificates === undefined;
  if (addsLogin)
    await operation.step('create an etcd user for the agents and the coordinator', () =>
      ensureEtcdLogin(state, reading.topology, connections.links),
    );
  await restartMembers(context, {
    maintenance: addsLogin ? await openMaintenanceContext(context.stateDir) : maintenance,
    connections,
    operation,
    repairs,
    bypassed: plan.bypassed,
    nodes: restarts,
    topology: reading.topology,
    canary: canary !== undefined && restarts.includes(canary.node) ? canary : undefined,
    resume: () => resume,
  });
  await scheduleRestartAfterRemoval(maintenance.cluster, plan.removeLast);
  await removeMembers(context, plan.removeLast, connections, operation);
  for (const node of plan.rebuilt)
    await operation.step(`update the peer URL of ${node.name}`, async () =>
      updateMemberPeerURL(await maintenance.observe(), node, maintenance.credentials),
    );
  const failures = connections.failures.filter(
    ({ nodeAddress }) => !plan.rebuilt.some(({ name }) => name === nodeAddress.name),
  );
  const published = await operation.step('update the agents', () =>
    commitTopology(context, reading, plan, { ...connections, failures }),
  );
  const reconfigured = plan.reconfigured?.filter((node) => published.updated.includes(node)) ?? [];
  if (reconfigured.length > 0)
    await context.progress.phase(`Wait for ${reconfigured.join(', ')} to start`, () =>
      waitUntilServing(maintenance, reconfigured),
    );
  // `bootstrap` does this for the nodes that have yet to join.
  if (restarts.length > 0 || plan.joining.length + plan.rebuilt.length === 0)
    await recordOpenedEndpoints(state);
  // A member that has not restarted yet still needs the password. The next `apply` removes it then.
  const isSettled = published.missed.length === 0 && plan.waiting.every((node) => restarts.includes(node));
  if (!needsLogin && isSettled && maintenance.credentials.login !== undefined)
    await operation.step('delete the etcd user of the agents and the coordinator', () =>
      removeEtcdLogin(
        state,
        connections.links.filter(({ nodeAddress }) => published.updated.includes(nodeAddress.name)),
      ),
    );
  return published;
}

/** The agent decides when to start etcd, and may have a reason to wait. `status` shows it, so a timeout is no error. */
async function waitUntilServing({ observe }: MaintenanceContext, nodes: readonly string[]): Promise<void> {
  await observeUntil(
    observe,
    ({ members }) => members.every(({ node, healthy }) => healthy || !nodes.includes(node)),
    {
      clock: system.clock,
      everyMs: 500,
      untilMs: system.clock.monotonicMs() + startMsMax,
    },
  );
}

/**
 * Saves the new topology and sends it to the agents. The nodes in `leaving` stay in the configuration for now, because
 * they are still etcd members.
 */
export async function commitTopology(
  { stateDir, terminal }: CommandContext,
  given: Pick<ParsedTopology, 'topology' | 'sources'>,
  { joining, leaving }: Pick<LiveApplyPlan, 'joining' | 'leaving'>,
  connections: AgentConnections,
): Promise<PublishSpecsResult> {
  const { cluster: before, record } = await openMaintenanceContext(stateDir);
  const { state } = before;
  const targets = nodeAddressesOf(given.topology);
  const kept = leaving.filter((node) => !targets.some(({ name }) => name === node));
  const text = given.sources.get('cluster.yaml')!;
  const sources = new Map(given.sources).set(
    'cluster.yaml',
    kept.length === 0 ? text : addNodesToYaml(before.topology, kept, text),
  );
  // A replaced node stays marked until its certificates are revoked, so that `bootstrap` resumes its removal.
  const departing = (record.leaving ?? []).filter(
    (node) => !leaving.includes(node) && !targets.some(({ name }) => name === node),
  );
  // Only the old topology has the addresses of the removed nodes, so a rerun could not notify them later.
  const removed = before.nodeAddresses.filter(
    ({ name }) => !kept.includes(name) && !targets.some((target) => target.name === name),
  );
  for (const warning of await retireNodes(before, removed, record.generation, connections))
    terminal.show(warning);
  // A node that is added again may have missed its removal. If it is unreachable, `bootstrap` reports that.
  const added = targets.filter(({ name }) => !before.nodeAddresses.some((node) => node.name === name));
  await retireNodes(before, added, record.generation, connections);
  // Before saving the topology, save a cluster record that lists both the old and the new nodes. That record is valid
  // with either topology, so the command can safely be interrupted between the two writes.
  const both = {
    ...recordWithPeerURLs(recordWithNodes(record, targets, joining), targets),
    leaving: unlessEmpty([...leaving, ...departing]),
  };
  await saveClusterRecord(state, both, 'next');
  await saveTopology(state, { sources });
  const cluster = await openCluster(stateDir);
  const names = cluster.nodeAddresses.map(({ name }) => name);
  const dropped = both.members.map(({ name }) => name).filter((name) => !names.includes(name));
  const after = { ...recordWithoutNodes(both, dropped), rollout: undefined };
  await saveClusterRecord(state, after, 'next');
  const stays = ({ nodeAddress }: { readonly nodeAddress: NodeAddress }) => names.includes(nodeAddress.name);
  // Ignore connection failures for removed or replaced nodes, because their hosts may be permanently offline.
  const mayBeUnreachable = [...after.unwanted, ...after.replaces.map(({ node }) => node)];
  const isExpected = (unreachable: FailedAgent) =>
    stays(unreachable) && !mayBeUnreachable.includes(unreachable.nodeAddress.name);
  const remaining = {
    links: connections.links.filter(stays),
    failures: connections.failures.filter(isExpected),
  };
  const published = await publishSpecs(cluster, after, remaining);
  for (const warning of await revokeRemovedNodes(state, dropped, remaining)) terminal.show(String(warning));
  if (departing.length === 0) return published;
  const finished = { ...published.record, leaving: unlessEmpty(leaving) };
  await saveClusterRecord(state, finished, 'next');
  return { ...published, record: finished };
}

function unlessEmpty(nodes: readonly string[]): string[] | undefined {
  return nodes.length === 0 ? undefined : [...nodes];
}

/**
 * Issues and tests certificates for nodes whose address is changing. The certificates cover both the old and the new
 * address, because members and clients may use either until the change is complete.
 */
export function issueCertificatesForNewAddresses(
  { progress }: CommandContext,
  cluster: Cluster,
  moves: readonly AddressMove[],
  { links }: AgentConnections,
): Promise<readonly IssuedNodeCertificates[]> {
  const named = moves.map((move) => ({
    ...links.find(({ nodeAddress }) => nodeAddress.name === move.after.name)!,
    nodeAddress: moveAffectsEtcd(move) ? withOldAndNewAddresses(move) : move.after,
  }));
  return progress.phase('Issue certificates for the new addresses and DNS names', async (report) => {
    const issued = await issueCertificatesForNodes(cluster, named, report);
    for (const [at, { keepsServer, certificates }] of issued.entries())
      if (keepsServer) requireNamesInRetainedCertificate(certificates.etcd, moves[at]!);
    await requireCertificatesAccepted(cluster, issued, named, { running: true });
    return issued;
  });
}

/** Implements `coordinator apply`. Also used by `quota set`, which applies an edited copy of the stored topology. */

import { effectiveQuota } from '@etcd-agent/etcd';
import type { UploadConfig, WebhookConfig } from '@etcd-agent/protocol';
import type { Warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import { hasNoSpaceAlarm } from '../../../cluster/members/plan/member-states.js';
import {
  guardPatroniConflicts,
  type PatroniConflict,
  stepsAfterChange,
} from '../../../cluster/patroni/plan/conflicts.js';
import { saveTopology } from '../../../cluster/record/cluster-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { refuseDuringRestore } from '../../../cluster/record/unfinished-restore.js';
import { nodesWithRevokedConnections } from '../../../cluster/revocation/open-connections.js';
import type { SecretConfig } from '../../../cluster/secrets/agent-secrets.js';
import { nodesWithLostSpec, type PublishSpecsResult } from '../../../cluster/specs/publish-specs.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import type { StateDraft } from '../../../store/state/state-dir.js';
import {
  isInstallSourceChange,
  isOwnCaChange,
  needsRestart,
} from '../../../store/topology/changes/change-rules.js';
import { diffTopologies, formatDifference } from '../../../store/topology/changes/differences.js';
import { preserveRetentionNotation } from '../../../store/topology/changes/edit.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { dnsNamesOf, nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import type { ParsedTopology } from '../../../store/topology/read.js';
import { refuseDefaultedRetention } from '../../backup/snapshots/defaulted-retention.js';
import { queryArchitectures, requireArchitecture } from '../../install-etcd/architecture.js';
import { checkEtcdFile, storeEtcdFile, type VerifiedEtcdFile } from '../../install-etcd/etcd-file.js';
import { fetchRelease } from '../../install-etcd/fetch-release.js';
import { checkNameResolution } from '../../rehearsal/check-names.js';
import { requireUsableSnapshotDir } from '../../rehearsal/check-snapshot-dir.js';
import { rehearseTopology } from '../../rehearsal/rehearse.js';
import { observeEndpointUsers } from '../../rolling/client-endpoints.js';
import { connectedClientNotes, listConnectedClients } from '../../rolling/connected-clients.js';
import { nodesWithUndeliveredUpdate } from '../../rolling/member-update.js';
import { observeForRestart } from '../../rolling/observe-restarts.js';
import { downtimeWarning } from '../../rolling/plan/check-restarts.js';
import {
  closesEndpoints,
  type EndpointUsers,
  guardClosingEndpoints,
  patroniEndpointNotes,
} from '../../rolling/plan/closing-endpoints.js';
import type { Change, Confirmation, ResourceScope } from '../../runner/change.js';
import type { IssuedNodeCertificates } from '../../security/certificates/issue-node-certificates.js';
import { replaceUnusedAuthorities } from '../../security/certificates/replace-unused.js';
import {
  observeSecret,
  rehearseSecret,
  type SecretHandler,
  type SecretObservation,
  sendTestedSecret,
  uploadSecretHandler,
  webhookSecretHandler,
} from './apply-secrets.js';
import { checkWalMoves } from './check-wal-moves.js';
import { executeApply, issueCertificatesForNewAddresses } from './execute-apply.js';
import { checkClientTrust, findConflictsOfApply } from './guard-clients.js';
import { issueHardeningCertificates } from './harden-certificates.js';
import { monitoringNotes } from './monitoring-notes.js';
import { observePlaintextClients } from './observe-plaintext.js';
import type {
  ApplyFacts,
  ApplyPlan,
  ApplyRequest,
  AuthenticationPreview,
  LiveApplyPlan,
} from './plan/apply-facts.js';
import { describeApplySteps, needsConfirmation, planApply } from './plan/plan-apply.js';
import { plaintextListenerWarnings } from './plan/plan-plaintext.js';
import { refuseInspectedTopology, refuseTinyQuota } from './plan/refuse-changes.js';

export interface ApplyObservation extends ApplyFacts {
  readonly cluster: Cluster;
  readonly reading: ParsedTopology;
  readonly connections: AgentConnections;
  /** The etcd archive to install. Set only if the new topology changes the archive. */
  readonly etcdFile: VerifiedEtcdFile | undefined;
  /** Set if the change, with its later stages, closes a client endpoint. */
  readonly endpointUsers?: EndpointUsers | undefined;
  /** Messages listing the new endpoints and the clients that still use the old ones. */
  readonly clientNotes: readonly string[];
  readonly authentication?: AuthenticationPreview | undefined;
  readonly uploads?: SecretObservation<UploadConfig> | undefined;
  readonly webhook?: SecretObservation<WebhookConfig> | undefined;
}

/**
 * The operation run by `apply`. If the cluster is not bootstrapped yet, nothing is sent to the agents and the result is
 * undefined.
 */
export type ApplyChange = Change<ApplyObservation, ApplyPlan, ApplyResult | undefined>;

export interface ApplyResult extends PublishSpecsResult {
  /** The parts of the request that were skipped. */
  readonly unmet?: readonly string[];
}

/** `final` is the topology that clients will use, if later stages add nodes to the one that `read` returns. */
export function applyChange(
  context: CommandContext,
  request: ApplyRequest,
  read: (cluster: Cluster) => Promise<ParsedTopology>,
  resume: string,
  final?: ParsedTopology,
): ApplyChange {
  let issued: readonly IssuedNodeCertificates[] = [];
  let authorities: StateDraft | undefined;
  let conflicts: readonly PatroniConflict[] = [];
  const { disconnectClients = false } = request;
  const guardEndpoints = (
    plan: ApplyPlan,
    { endpointUsers, cluster, target }: ApplyObservation,
  ): Warning[] => {
    if (plan.kind !== 'live' || endpointUsers === undefined) return [];
    const leaving = cluster.nodeAddresses.filter(({ name }) => plan.leaving.includes(name));
    const after = [...nodeAddressesOf(target), ...leaving];
    return guardClosingEndpoints(
      endpointUsers,
      after,
      disconnectClients,
      nodeAddressesOf(final?.topology ?? target),
    );
  };
  const guardClients = async (
    plan: LiveApplyPlan & ApplyPlan,
    observed: ApplyObservation,
  ): Promise<Warning[]> => {
    const { live } = observed;
    if (live === undefined) return [];
    const ofTrust = await checkClientTrust(observed, plan, disconnectClients);
    conflicts = await findConflictsOfApply(observed, plan, live);
    // Patroni cannot be paused while writes fail.
    const override = hasNoSpaceAlarm(live.state) ? 'emergency' : disconnectClients;
    return [...guardEndpoints(plan, observed), ...ofTrust, ...guardPatroniConflicts(conflicts, override)];
  };
  const change: ApplyChange = {
    action: loggedActions.apply,
    interruptsMembers: true,
    patroniCheck: 'own',
    excludesMaintenance: true,
    respectsDrain: true,
    duringAdoption: 'refused',
    async observe(scope) {
      const cluster = await openCluster(context.stateDir);
      return observeApply(
        context,
        scope,
        cluster,
        preserveRetentionNotation(cluster.topology, await read(cluster)),
        request.file,
        final,
      );
    },
    plan(observed) {
      refuseInspectedTopology(observed.reading, observed.record, request.file);
      if (observed.live !== undefined)
        refuseDefaultedRetention(observed.cluster.topology, observed.reading, request.file);
      if (observed.live !== undefined) refuseTinyQuota(observed.cluster.topology.etcd, observed.target.etcd);
      const plan = planApply(request, observed);
      guardEndpoints(plan, observed);
      return plan;
    },
    outline(plan, { cluster }) {
      const steps = describeApplySteps(plan, request);
      return {
        steps: steps.length === 0 ? [] : [...plan.changes.map(formatDifference), ...steps],
        resume,
        ...(plan.kind === 'live'
          ? {
              nodes: plan.restarts,
              removed: [...plan.removeFirst, ...plan.removeLast, ...plan.leaving],
              confirmation: confirmationOf(plan, cluster.topology.name),
            }
          : {}),
      };
    },
    rehearse(plan, observed) {
      const { cluster, record, connections, target, live } = observed;
      if (record === undefined && plan.changes.some(isOwnCaChange))
        return replaceUnusedAuthorities(cluster, target).then((draft) => {
          authorities = draft;
          return [];
        });
      if (plan.kind !== 'live') return undefined;
      const changesEtcd = plan.restarts.length > 0 || plan.changes.some(needsRestart);
      const nodes = plan.waiting.filter((node) => changesEtcd && live?.agents.has(node));
      const arriving = nodeAddressesOf(target)
        .filter(({ name }) => plan.joining.includes(name))
        .concat(plan.rebuilt);
      const hasNewNames = dnsNamesOf(arriving).length > 0;
      const removes = plan.removeFirst.length + plan.removeLast.length + plan.leaving.length > 0;
      const affectsClients = changesEtcd || removes || plan.hardening !== undefined;
      if (nodes.length + plan.certify.length === 0 && !hasNewNames && plan.hardening === undefined)
        return removes ? guardClients(plan, observed) : undefined;
      return checkWalMoves(cluster.nodeAddresses, connections.links).then(async (ofWal) => {
        if (hasNewNames) await checkNameResolution(context.stateDir, connections.links, arriving);
        const warnings = [
          ...ofWal,
          ...(affectsClients ? await guardClients(plan, observed) : []),
          ...(await rehearseTopology(context, {
            connections: { links: connections.links, failures: [] },
            topology: target,
            nodes,
          })),
        ];
        const next = { ...cluster, topology: { ...cluster.topology, pki: target.pki } };
        issued =
          plan.certify.length === 0
            ? []
            : await issueCertificatesForNewAddresses(context, next, plan.certify, connections);
        if (plan.hardening !== undefined)
          issued = await issueHardeningCertificates(context, next, plan.hardening, connections, issued);
        return warnings;
      });
    },
    async execute(plan, { cluster: { state }, reading, connections, etcdFile }, operation) {
      if (etcdFile !== undefined)
        await operation.step('store the etcd archive', () => storeEtcdFile(state, etcdFile));
      if (plan.kind === 'live') {
        const published = await executeApply(context, {
          plan,
          issued,
          reading,
          connections,
          canary: request.canary,
          operation,
          resume,
        });
        // The warning has scrolled away by now, and a forgotten pause disables the failover.
        for (const step of stepsAfterChange(conflicts)) context.terminal.show(`now, for Patroni: ${step}`);
        return published;
      }
      await operation.step('store the topology', async () => {
        await authorities?.commit();
        await saveTopology(state, reading);
      });
      return undefined;
    },
    audit: (published) => ({
      after:
        published === undefined ? {} : { generation: published.record.generation, told: published.updated },
    }),
  };
  const withUploads = withSecret(
    context,
    withSnapshotDirTest(context, change),
    uploadSecretHandler,
    ({ uploads }) => uploads,
  );
  return withSecret(context, withUploads, webhookSecretHandler, ({ webhook }) => webhook);
}

/** An unchanged directory is not tested, so that its failure blocks no other change. */
function withSnapshotDirTest(context: CommandContext, change: ApplyChange): ApplyChange {
  return {
    ...change,
    rehearse(plan, observed) {
      const { cluster, target, connections } = observed;
      const dir = target.snapshots?.dir;
      if (plan.kind !== 'live' || dir === undefined || dir === cluster.topology.snapshots?.dir)
        return change.rehearse?.(plan, observed);
      const staying = connections.links.filter(({ nodeAddress }) =>
        target.nodes.some(({ name }) => name === nodeAddress.name),
      );
      return requireUsableSnapshotDir(context, target, staying).then(
        async () => (await change.rehearse?.(plan, observed)) ?? [],
      );
    },
  };
}

/** Adds the test of a secret to the rehearsal, and its delivery to the execution. */
function withSecret<C extends SecretConfig>(
  context: CommandContext,
  change: ApplyChange,
  applied: SecretHandler<C>,
  secretOf: (observed: ApplyObservation) => SecretObservation<C> | undefined,
): ApplyChange {
  let tested: C | undefined;
  let unmet: string | undefined;
  const ownerOf = ({ cluster, target }: ApplyObservation) => ({
    state: cluster.state,
    name: cluster.topology.name,
    snapshots: target.snapshots,
  });
  return {
    ...change,
    rehearse(plan, observed) {
      const secret = secretOf(observed);
      const { links } = observed.connections;
      if (plan.kind !== 'live' || secret === undefined) return change.rehearse!(plan, observed);
      return rehearseSecret(applied, context, ownerOf(observed), plan, { observed: secret, links }).then(
        async (result) => {
          tested = result.tested;
          unmet = result.unmet;
          return [...result.warnings, ...((await change.rehearse!(plan, observed)) ?? [])];
        },
      );
    },
    async execute(plan, observed, operation) {
      const published = await change.execute(plan, observed, operation);
      const config = tested;
      if (published === undefined) return undefined;
      if (unmet !== undefined) return { ...published, unmet: [...(published.unmet ?? []), unmet] };
      if (config === undefined) return published;
      const sent = await operation.step(`send the ${applied.secret.label}`, () =>
        sendTestedSecret(
          applied,
          context,
          ownerOf(observed),
          { config, links: observed.connections.links },
          published,
        ),
      );
      return { ...published, ...sent };
    },
  };
}

async function observeApply(
  { progress }: CommandContext,
  scope: ResourceScope,
  cluster: Cluster,
  reading: ParsedTopology,
  file: string,
  final = reading,
): Promise<ApplyObservation> {
  const { state, topology, nodeAddresses } = cluster;
  const record = await readClusterRecord(state);
  await refuseDuringRestore(cluster.state, record);
  const { topology: target } = reading;
  const install = diffTopologies(topology, target).some(isInstallSourceChange)
    ? target.etcd.install
    : undefined;
  let etcdFile = install?.from === 'file' ? await checkEtcdFile(file, install) : undefined;
  const stored = { cluster, record, reading, target, etcdFile };
  if (record?.completedAt === undefined || record.resetting === true)
    return { ...stored, live: undefined, connections: { links: [], failures: [] }, clientNotes: [] };

  const names = nodeAddresses.map(({ name }) => name);
  const enrolled = await enrolledNodes(state, names);
  const targets = nodeAddressesOf(target);
  const targetOf = ({ name }: NodeAddress) => targets.find((each) => each.name === name);
  const known = nodeAddresses.filter(
    (node) =>
      enrolled.has(node.name) && (targetOf(node) !== undefined || !record.unwanted.includes(node.name)),
  );
  const connections = await scope.agents(
    cluster,
    known.map((node) => targetOf(node) ?? node),
  );
  const staying = connections.links.filter(({ nodeAddress }) => targetOf(nodeAddress) !== undefined);
  if (install?.from === 'release' && staying.length > 0)
    etcdFile = await fetchRelease(progress, state, install, await queryArchitectures(staying));
  if (etcdFile !== undefined) await requireArchitecture(etcdFile.path, staying);
  const closing = known
    .filter((node) => targetOf(node)?.clientURL !== node.clientURL)
    .map(({ name }) => name);
  const finalNodes = nodeAddressesOf(final.topology);
  const closesAny = closing.length > 0 || closesEndpoints(nodeAddresses, finalNodes);
  const allClients = closesAny ? await listConnectedClients(connections.links, nodeAddresses) : [];
  const plaintextUsers = await observePlaintextClients(connections.links, known, targets);
  const facts = await observeForRestart(
    await openMaintenanceContext(state.path),
    connections,
    effectiveQuota(target.etcd),
  );
  const endpointUsers = closesAny
    ? await observeEndpointUsers(cluster, allClients, facts.state.members)
    : undefined;
  const clients = allClients.filter(({ node }) => closing.includes(node));
  return {
    ...stored,
    etcdFile,
    connections,
    endpointUsers,
    live: {
      ...facts,
      plaintextUsers,
      lostSpec: nodesWithLostSpec(record, connections),
      undelivered: await nodesWithUndeliveredUpdate(record, connections),
      revocationRestarts: await nodesWithRevokedConnections(state),
      absent: names.filter((name) => !enrolled.has(name)),
    },
    clientNotes: [
      ...(closing.length === 0 ? [] : connectedClientNotes(clients, finalNodes)),
      ...(closing.length === 0 || endpointUsers === undefined
        ? []
        : patroniEndpointNotes(endpointUsers, finalNodes)),
      ...plaintextListenerWarnings(nodeAddresses, targets, plaintextUsers),
      ...(await monitoringNotes(cluster, finalNodes)),
    ],
    uploads: await observeSecret(uploadSecretHandler.secret, state, { target, file }, connections.links),
    webhook: await observeSecret(webhookSecretHandler.secret, state, { target, file }, connections.links),
  };
}

function confirmationOf(plan: LiveApplyPlan, cluster: string): Confirmation | undefined {
  if (!needsConfirmation(plan)) return undefined;
  const { restarts, removeFirst, voters } = plan;
  const outage = restarts.length === 0 ? '' : downtimeWarning({ length: voters.before - removeFirst.length });
  return { question: `${outage}Apply these changes to ${cluster}?` };
}

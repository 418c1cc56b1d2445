/** Implements `coordinator apply`. Also used by `quota set`, which applies an edited copy of the stored topology. */

import { effectiveQuota } from '@etcd-agent/etcd';
import type { UploadConfig, WebhookConfig } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import { observePatroni } from '../../../cluster/patroni/observe-patroni.js';
import { describeConflict, findConflictsOfChange } from '../../../cluster/patroni/plan/conflicts.js';
import { etcdSetupOf } from '../../../cluster/patroni/plan/facts.js';
import { saveTopology } from '../../../cluster/record/cluster-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { refuseDuringRestore } from '../../../cluster/record/unfinished-restore.js';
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
import { connectedClientNotes, listConnectedClients } from '../../rolling/connected-clients.js';
import { nodesWithUndeliveredUpdate } from '../../rolling/member-update.js';
import { observeForRestart } from '../../rolling/observe-restarts.js';
import { downtimeWarning } from '../../rolling/plan/check-restarts.js';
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
import { hardeningWarnings, issueHardeningCertificates } from './harden-certificates.js';
import { monitoringNotes } from './monitoring-notes.js';
import { observePlaintextClients } from './observe-plaintext.js';
import type {
  ApplyFacts,
  ApplyPlan,
  ApplyRequest,
  LiveApplyPlan,
  LiveClusterFacts,
} from './plan/apply-facts.js';
import { describeApplySteps, planApply } from './plan/plan-apply.js';
import { clientCertificateWarnings } from './plan/plan-hardening.js';
import { plaintextListenerWarnings } from './plan/plan-plaintext.js';
import { refuseInspectedTopology, refuseTinyQuota } from './plan/refuse-changes.js';
import { unreportedCertificateWarnings } from './revoke-removed-nodes.js';

export interface ApplyObservation extends ApplyFacts {
  readonly cluster: Cluster;
  readonly reading: ParsedTopology;
  readonly connections: AgentConnections;
  /** The etcd archive to install. Set only if the new topology changes the archive. */
  readonly etcdFile: VerifiedEtcdFile | undefined;
  /** Messages listing the new endpoints and the clients that still use the old ones. */
  readonly clientNotes: readonly string[];
  /** Warnings shown if some of a removed node's certificates cannot be revoked. */
  readonly revocationNotes?: readonly string[];
  readonly uploads?: SecretObservation<UploadConfig> | undefined;
  readonly webhook?: SecretObservation<WebhookConfig> | undefined;
}

/**
 * The operation run by `apply`. If the cluster is not bootstrapped yet, nothing is sent to the agents and the result is
 * undefined.
 */
export type ApplyChange = Change<ApplyObservation, ApplyPlan, PublishSpecsResult | undefined>;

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
      return planApply(request, observed);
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
    rehearse(plan, { cluster, record, connections, target, live }) {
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
      const checkPatroni = async () =>
        (changesEtcd || removes) && live !== undefined ? patroniWarnings(cluster, target, plan, live) : [];
      if (nodes.length + plan.certify.length === 0 && !hasNewNames && plan.hardening === undefined)
        return removes ? checkPatroni() : undefined;
      return checkWalMoves(cluster.nodeAddresses, connections.links).then(async (ofWal) => {
        if (hasNewNames) await checkNameResolution(context.stateDir, connections.links, arriving);
        const warnings = [
          ...ofWal,
          ...(await clientWarnings(cluster, target, connections)),
          ...(await checkPatroni()),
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
        if (plan.hardening === undefined) return warnings;
        issued = await issueHardeningCertificates(context, next, plan.hardening, connections, issued);
        return [...warnings, ...(await hardeningWarnings(cluster, plan.hardening, connections.links))];
      });
    },
    async execute(plan, { cluster: { state }, reading, connections, etcdFile }, operation) {
      if (etcdFile !== undefined)
        await operation.step('store the etcd archive', () => storeEtcdFile(state, etcdFile));
      if (plan.kind === 'live')
        return executeApply(context, {
          plan,
          issued,
          reading,
          connections,
          canary: request.canary,
          operation,
          resume,
        });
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
      return requireUsableSnapshotDir(context, target, staying).then(async (warnings) => [
        ...warnings,
        ...((await change.rehearse?.(plan, observed)) ?? []),
      ]);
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
          return [...result.warnings, ...((await change.rehearse!(plan, observed)) ?? [])];
        },
      );
    },
    async execute(plan, observed, operation) {
      const published = await change.execute(plan, observed, operation);
      const config = tested;
      if (published === undefined || config === undefined) return published;
      return operation.step(`send the ${applied.secret.label}`, () =>
        sendTestedSecret(
          applied,
          context,
          ownerOf(observed),
          { config, links: observed.connections.links },
          published,
        ),
      );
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
  const clients = await listConnectedClients(connections.links, nodeAddresses, closing);
  const plaintextUsers = await observePlaintextClients(connections.links, known, targets);
  const facts = await observeForRestart(
    await openMaintenanceContext(state.path),
    connections,
    effectiveQuota(target.etcd),
  );
  return {
    ...stored,
    etcdFile,
    connections,
    live: {
      ...facts,
      plaintextUsers,
      lostSpec: nodesWithLostSpec(record, connections),
      undelivered: await nodesWithUndeliveredUpdate(record, connections),
      absent: names.filter((name) => !enrolled.has(name)),
    },
    clientNotes: [
      ...(closing.length === 0 ? [] : connectedClientNotes(clients, nodeAddressesOf(final.topology))),
      ...plaintextListenerWarnings(nodeAddresses, targets, plaintextUsers),
      ...(await monitoringNotes(cluster, nodeAddressesOf(final.topology))),
    ],
    uploads: await observeSecret(uploadSecretHandler.secret, state, { target, file }, connections.links),
    webhook: await observeSecret(webhookSecretHandler.secret, state, { target, file }, connections.links),
    revocationNotes: await unreportedCertificateWarnings(
      state,
      names.filter((node) => !targets.some(({ name }) => name === node)),
      facts.levels,
    ),
  };
}

async function clientWarnings(
  { topology, nodeAddresses }: Cluster,
  target: ParsedTopology['topology'],
  { links }: AgentConnections,
): Promise<string[]> {
  const before = topology.etcd.clientCertificates;
  const after = target.etcd.clientCertificates;
  const clients = before === after ? [] : await listConnectedClients(links, nodeAddresses);
  return clientCertificateWarnings(before, after, [...new Set(clients.map(({ address }) => address))]);
}

async function patroniWarnings(
  cluster: Cluster,
  target: ParsedTopology['topology'],
  { restarts, removeFirst, removeLast, leaving, voters }: LiveApplyPlan,
  { state }: LiveClusterFacts,
): Promise<string[]> {
  const { search, etcd } = await observePatroni(cluster, state.members);
  const sendsSigterm = voters.before === 1 && restarts.length > 0;
  const stopsMembers = [restarts, removeFirst, removeLast, leaving].some((nodes) => nodes.length > 0);
  const change = { before: etcd, after: etcdSetupOf(target, etcd), stopsMembers, sendsSigterm };
  return findConflictsOfChange(search, change).map((conflict) => `warning: ${describeConflict(conflict)}`);
}

function confirmationOf(
  { restarts, removeFirst, removeLast, voters, hardening }: LiveApplyPlan,
  cluster: string,
): Confirmation | undefined {
  if (restarts.length + removeFirst.length + removeLast.length === 0 && hardening === undefined)
    return undefined;
  const outage = restarts.length === 0 ? '' : downtimeWarning({ length: voters.before - removeFirst.length });
  return { question: `${outage}Apply these changes to ${cluster}?` };
}

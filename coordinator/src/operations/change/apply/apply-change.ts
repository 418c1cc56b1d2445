/** Implements `coordinator apply`. Also used by `quota set`, which applies an edited copy of the stored topology. */

import { effectiveQuota } from '@etcd-agent/etcd';
import type { UploadConfig, WebhookConfig } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import type { Reached } from '../../../cluster/link/connect.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import { saveTopology } from '../../../cluster/record/cluster-record.js';
import { refuseDuringRestore } from '../../../cluster/record/finished-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { openMaintenance } from '../../../cluster/record/open-maintenance.js';
import type { SecretConfig } from '../../../cluster/secrets/agent-secrets.js';
import { nodesWithLostSpec, type Published } from '../../../cluster/specs/publish-specs.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import type { StateDraft } from '../../../store/state/state-dir.js';
import { changeLine, differences } from '../../../store/topology/changes/differences.js';
import { keepRetention } from '../../../store/topology/changes/edit.js';
import { isInstall, isOwnCaChange, needsRestart } from '../../../store/topology/changes/may-apply.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { dnsNamesOf, nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import type { TopologyReading } from '../../../store/topology/read.js';
import { requireArchitecture } from '../../install-etcd/architecture.js';
import { checkEtcdFile, storeEtcdFile } from '../../install-etcd/etcd-file.js';
import { checkNames } from '../../rehearsal/check-names.js';
import { rehearse } from '../../rehearsal/rehearse.js';
import { clientNotes, clientsOf } from '../../rolling/connected-clients.js';
import { undeliveredRollout } from '../../rolling/member-update.js';
import { observeRestarts } from '../../rolling/observe-restarts.js';
import { outageText } from '../../rolling/plan/check-restarts.js';
import type { Change, Confirmation, Scope } from '../../runner/change.js';
import type { IssuedNode } from '../../security/certificates/certify-nodes.js';
import { replaceUnusedAuthorities } from '../../security/certificates/replace-unused.js';
import {
  type AppliedSecret,
  appliedUploads,
  appliedWebhook,
  observeSecret,
  rehearseSecret,
  type SecretObserved,
  sendTestedSecret,
} from './apply-secrets.js';
import { checkWalMoves } from './check-wal-moves.js';
import { certifyMoves, executeApply } from './execute-apply.js';
import { certifyHardening, hardeningWarnings } from './harden-certificates.js';
import { monitoringNotes } from './monitoring-notes.js';
import { observePlaintextUsers } from './observe-plaintext.js';
import type { ApplyFacts, ApplyPlan, ApplyRequest, LivePlan } from './plan/apply-facts.js';
import { applySteps, planApply } from './plan/plan-apply.js';
import { clientCertificateWarnings } from './plan/plan-hardening.js';
import { plaintextNotes } from './plan/plan-plaintext.js';
import { refuseInspectedTopology, refuseTinyQuota } from './plan/refuse-changes.js';
import { unreportedWarnings } from './revoke-dropped.js';

export interface ApplyObserved extends ApplyFacts {
  readonly cluster: Cluster;
  readonly reading: TopologyReading;
  readonly reached: Reached;
  /** The etcd archive to install. Set only if the new topology changes the archive. */
  readonly etcdFile: Awaited<ReturnType<typeof checkEtcdFile>> | undefined;
  /** Messages listing the new endpoints and the clients that still use the old ones. */
  readonly clientNotes: readonly string[];
  /** Warnings shown if some of a removed node's certificates cannot be revoked. */
  readonly revocationNotes?: readonly string[];
  readonly uploads?: SecretObserved<UploadConfig> | undefined;
  readonly webhook?: SecretObserved<WebhookConfig> | undefined;
}

/**
 * The operation run by `apply`. If the cluster is not bootstrapped yet, nothing is sent to the agents and the result is
 * undefined.
 */
export type ApplyChange = Change<ApplyObserved, ApplyPlan, Published | undefined>;

export function applyChange(
  context: CommandContext,
  request: ApplyRequest,
  read: (cluster: Cluster) => Promise<TopologyReading>,
  resume: string,
): ApplyChange {
  let issued: readonly IssuedNode[] = [];
  let authorities: StateDraft | undefined;
  const change: ApplyChange = {
    action: loggedActions.apply,
    interruptsMembers: true,
    excludesMaintenance: true,
    duringAdoption: 'refused',
    async observe(scope) {
      const cluster = await openCluster(context.stateDir);
      return observeApply(scope, cluster, keepRetention(cluster.topology, await read(cluster)), request.file);
    },
    plan(observed) {
      refuseInspectedTopology(observed.reading, observed.record, request.file);
      if (observed.live !== undefined) refuseTinyQuota(observed.cluster.topology.etcd, observed.target.etcd);
      return planApply(request, observed);
    },
    outline(plan, { cluster }) {
      const steps = applySteps(plan, request);
      return {
        steps: steps.length === 0 ? [] : [...plan.changes.map(changeLine), ...steps],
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
    rehearse(plan, { cluster, record, reached, target, live }) {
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
      if (nodes.length + plan.certify.length === 0 && !hasNewNames && plan.hardening === undefined)
        return undefined;
      return checkWalMoves(cluster.nodeAddresses, reached.links).then(async (ofWal) => {
        if (hasNewNames) await checkNames(context.stateDir, reached.links, arriving);
        const warnings = [
          ...ofWal,
          ...(await clientWarnings(cluster, target, reached)),
          ...(await rehearse(context, {
            reached: { links: reached.links, failures: [] },
            topology: target,
            nodes,
          })),
        ];
        const next = { ...cluster, topology: { ...cluster.topology, pki: target.pki } };
        issued = plan.certify.length === 0 ? [] : await certifyMoves(context, next, plan.certify, reached);
        if (plan.hardening === undefined) return warnings;
        issued = await certifyHardening(context, next, plan.hardening, reached, issued);
        return [...warnings, ...(await hardeningWarnings(cluster, plan.hardening, reached.links))];
      });
    },
    async execute(plan, { cluster: { state }, reading, reached, etcdFile }, operation) {
      if (etcdFile !== undefined)
        await operation.step('store the etcd archive', () => storeEtcdFile(state, etcdFile));
      if (plan.kind === 'live')
        return executeApply(context, {
          plan,
          issued,
          reading,
          reached,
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
  const withUploads = withSecret(context, change, appliedUploads, ({ uploads }) => uploads);
  return withSecret(context, withUploads, appliedWebhook, ({ webhook }) => webhook);
}

/** Adds the test of a secret to the rehearsal, and its delivery to the execution. */
function withSecret<C extends SecretConfig>(
  context: CommandContext,
  change: ApplyChange,
  applied: AppliedSecret<C>,
  secretOf: (observed: ApplyObserved) => SecretObserved<C> | undefined,
): ApplyChange {
  let tested: C | undefined;
  const ownerOf = ({ cluster, target }: ApplyObserved) => ({
    state: cluster.state,
    name: cluster.topology.name,
    snapshots: target.snapshots,
  });
  return {
    ...change,
    rehearse(plan, observed) {
      const secret = secretOf(observed);
      const { links } = observed.reached;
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
          { config, links: observed.reached.links },
          published,
        ),
      );
    },
  };
}

async function observeApply(
  scope: Scope,
  cluster: Cluster,
  reading: TopologyReading,
  file: string,
): Promise<ApplyObserved> {
  const { state, topology, nodeAddresses } = cluster;
  const record = await readClusterRecord(state);
  refuseDuringRestore(record);
  const { topology: target } = reading;
  const { install } = target.etcd;
  const etcdFile =
    install?.from === 'file' && differences(topology, target).some(isInstall)
      ? await checkEtcdFile(file, install)
      : undefined;
  const stored = { cluster, record, reading, target, etcdFile };
  if (record?.completedAt === undefined || record.resetting === true)
    return { ...stored, live: undefined, reached: { links: [], failures: [] }, clientNotes: [] };

  const names = nodeAddresses.map(({ name }) => name);
  const enrolled = await enrolledNodes(state, names);
  const targets = nodeAddressesOf(target);
  const targetOf = ({ name }: NodeAddress) => targets.find((each) => each.name === name);
  const known = nodeAddresses.filter(
    (node) =>
      enrolled.has(node.name) && (targetOf(node) !== undefined || !record.unwanted.includes(node.name)),
  );
  const reached = await scope.agents(
    cluster,
    known.map((node) => targetOf(node) ?? node),
  );
  if (etcdFile !== undefined)
    await requireArchitecture(
      etcdFile.path,
      reached.links.filter(({ nodeAddress }) => targetOf(nodeAddress) !== undefined),
    );
  const closing = known
    .filter((node) => targetOf(node)?.clientURL !== node.clientURL)
    .map(({ name }) => name);
  const clients = await clientsOf(reached.links, nodeAddresses, closing);
  const plaintextUsers = await observePlaintextUsers(reached.links, known, targets);
  const facts = await observeRestarts(
    await openMaintenance(state.path),
    reached,
    effectiveQuota(target.etcd),
  );
  return {
    ...stored,
    reached,
    live: {
      ...facts,
      plaintextUsers,
      lostSpec: nodesWithLostSpec(record, reached),
      undelivered: await undeliveredRollout(record, reached),
      absent: names.filter((name) => !enrolled.has(name)),
    },
    clientNotes: [
      ...(closing.length === 0 ? [] : clientNotes(clients, targets)),
      ...plaintextNotes(nodeAddresses, targets, plaintextUsers),
      ...(await monitoringNotes(cluster, targets)),
    ],
    uploads: await observeSecret(appliedUploads.secret, state, { target, file }, reached.links),
    webhook: await observeSecret(appliedWebhook.secret, state, { target, file }, reached.links),
    revocationNotes: await unreportedWarnings(
      state,
      names.filter((node) => !targets.some(({ name }) => name === node)),
      facts.levels,
    ),
  };
}

async function clientWarnings(
  { topology, nodeAddresses }: Cluster,
  target: TopologyReading['topology'],
  { links }: Reached,
): Promise<string[]> {
  const before = topology.etcd.clientCertificates;
  const after = target.etcd.clientCertificates;
  const clients = before === after ? [] : await clientsOf(links, nodeAddresses);
  return clientCertificateWarnings(before, after, [...new Set(clients.map(({ address }) => address))]);
}

function confirmationOf(
  { restarts, removeFirst, removeLast, voters, hardening }: LivePlan,
  cluster: string,
): Confirmation | undefined {
  if (restarts.length + removeFirst.length + removeLast.length === 0 && hardening === undefined)
    return undefined;
  const outage = restarts.length === 0 ? '' : outageText({ length: voters.before - removeFirst.length });
  return { question: `${outage}Apply these changes to ${cluster}?` };
}

/** Collects raw status data about the members, agents and certificates without interpreting it. */

import { type ApplicationFacts, EtcdError } from '@etcd-agent/etcd';
import { certificateSha256, splitCertificates } from '@etcd-agent/pki';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { Failure } from '../../base/failure.js';
import { repeatAfterStall } from '../../base/repeat-after-stall.js';
import { runningCommand } from '../../store/audit/audit-log.js';
import { exposedKeyFiles, readAdminCredentials } from '../../store/ca/authority.js';
import { type CertificateRow, certificateRowOf } from '../../store/ca/ledger/certificate-row.js';
import { clientCertificateRows } from '../../store/ca/ledger/issued-certificates.js';
import { revokedSerialIn } from '../../store/ca/ledger/ledger.js';
import { monitorCertificateRows } from '../../store/ca/monitor.js';
import { isOwnCa } from '../../store/ca/own-ca.js';
import { readRotation } from '../../store/ca/rotation-record.js';
import { type DamagedFile, DamagedStateFailure } from '../../store/state/damaged-file.js';
import type { ClusterRecord, RotationRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { version } from '../../version.js';
import { withPeerTlsErrors } from '../agents/peer-tls.js';
import { withAgents } from '../agents/query-agents.js';
import { type AuthDrift, detectAuthDrift } from '../auth/auth-drift.js';
import type { AgentConnections } from '../link/connect.js';
import { findMemberEntry } from '../members/plan/member-states.js';
import { type ClusterView, probeCluster } from '../members/probe-members.js';
import { desiredNodes, readLostClusterRecord } from '../record/bootstrapped-record.js';
import { type Cluster, readClusterRecord } from '../record/open-cluster.js';
import type { UnfinishedOperation } from '../record/unfinished-restore.js';
import { describeUnfinishedOperation } from '../record/unfinished-restore.js';
import { nodesWithRevokedConnections } from '../revocation/open-connections.js';
import type { MissedChange } from '../specs/missed-changes.js';
import { findMissedChanges } from '../specs/publish-specs.js';
import { checkStateDir } from '../state-check/check-state.js';
import { gatherSnapshotScheduleHistory, gatherUploadFacts } from './backups/gather-uploads.js';
import type { SnapshotScheduleHistory } from './backups/scheduled-snapshots.js';
import { type StateBackupStatus, stateBackupStatus } from './backups/state-backup.js';
import { gatherStateCopyFacts, type StateCopyFacts } from './backups/state-copies.js';
import type { UploadFacts } from './backups/uploaded-snapshots.js';
import { type ConfirmedProbe, confirmProbe } from './confirm-probe.js';
import { type AgentsView, viewAgents } from './gather-agents.js';
import { gatherApplicationFacts } from './security/applications.js';
import type { HardeningFacts } from './security/hardening.js';
import type { HashedCertificate } from './security/trust.js';
import { readV2ApiUsage } from './security/v2-usage.js';
import { storedTopologyFile, type UnfinishedChange, unfinishedChange } from './unfinished-change.js';
import type { UnreadFact } from './unread.js';
import { type WebhookDeliveries, webhookDeliveries } from './webhook-deliveries.js';

/** The input to `diagnose`. Except for `at`, it is plain JSON, so that tests can record it. */
export interface ClusterStatusInputs {
  readonly cluster: Pick<Cluster, 'topology' | 'nodeAddresses'>;
  /** The cluster record, or undefined if the cluster has not been bootstrapped. */
  readonly record: ClusterRecord | undefined;
  /** The cluster's nodes, excluding those that an operator has removed. */
  readonly desired: readonly NodeAddress[];
  /** The member list and endpoint health read from etcd, or undefined if the cluster has not been bootstrapped. */
  readonly observed: ClusterView | undefined;
  readonly agents: AgentsView;
  readonly coordinatorVersion?: string;
  readonly agentReads?: ConfirmedProbe['agentReads'];
  readonly disputedReads?: ConfirmedProbe['disputedReads'];
  readonly unread?: readonly UnreadFact[];
  /** The coordinator command that holds the state directory's lock, such as `restart`. */
  readonly runningCommand?: string | undefined;
  /** Set if the cluster was changed from another copy of the state directory, leaving this copy out of date. */
  readonly stale:
    | { readonly generation: number; readonly agentGeneration: number }
    | { readonly retired: readonly string[] }
    | undefined;
  readonly unfinished: UnfinishedChange | undefined;
  readonly operation: UnfinishedOperation | undefined;
  readonly stateDir?: StateDirFacts;
  readonly missedChanges?: readonly MissedChange[] | undefined;
  readonly authDrift?: AuthDrift | undefined;
  readonly applications?: ApplicationFacts | undefined;
  readonly v2?: HardeningFacts['v2'];
  /** Undefined if scheduled snapshots cannot be overdue. */
  readonly scheduleHistory: SnapshotScheduleHistory | undefined;
  readonly uploads?: UploadFacts | undefined;
  readonly webhook?: WebhookDeliveries | undefined;
  readonly at: Date;
  /** The CA rotation in progress, if any. */
  readonly rotation: RotationRecord | undefined;
  /** The certificates in the coordinator's state directory. */
  readonly certificates: readonly CertificateRow[];
  readonly operatorRevoked: boolean;
  /** The nodes whose members await the restart that completes a revocation. */
  readonly revokedConnections?: readonly string[];
  readonly knownCas: readonly HashedCertificate[];
}

/** @param connections the caller's connections to all agents, which stay open */
export async function gatherStatus(
  cluster: Cluster,
  connections?: AgentConnections,
): Promise<ClusterStatusInputs> {
  const facts = await repeatAfterStall(() => gatherClusterFacts(cluster, connections), hasFailedQuery);
  return { ...facts, stateDir: await gatherStateDirFacts(cluster, facts.agents) };
}

function hasFailedQuery({ agents, observed, unread = [] }: ClusterStatusInputs): boolean {
  const hasFailedMember = observed?.endpoints.some(
    ({ health, writeError }) => health.kind !== 'healthy' || writeError !== undefined,
  );
  return hasFailedMember === true || agents.reports.length < agents.rows.length || unread.length > 0;
}

/** Omits the facts about the state directory, and therefore works if its backup files are unreadable. */
export async function gatherClusterFacts(
  cluster: Cluster,
  connections?: AgentConnections,
): Promise<ClusterStatusInputs> {
  const record = await readClusterRecord(cluster.state);
  // A member that is not taken yet may reject the coordinator's credentials, so it is not queried.
  const taken = record?.adoption?.stage === 'taking' ? record.adoption.taken : undefined;
  const nodeAddresses = cluster.nodeAddresses.filter(({ name }) => taken?.includes(name) ?? true);
  const desired = desiredNodes(nodeAddresses, record);
  const probe = () => viewMembers({ ...cluster, nodeAddresses }, desired);
  const [agents, firstProbe, certificates, rotation, unfinished, knownCas, operatorRevoked] =
    await Promise.all([
      viewAgents(cluster, record, connections),
      record === undefined ? undefined : probe(),
      stateDirCertificates(cluster),
      readRotation(cluster.state),
      unfinishedChange(cluster.state),
      readKnownCas(cluster),
      isOperatorRevoked(cluster),
    ]);
  const recent = <T>(key: string, read: () => Promise<T>) => cluster.session?.recent(key, read) ?? read();
  const views = agents.reports.flatMap((report) => report.view ?? []);
  const uploads = agents.reports.flatMap((report) => report.uploads ?? []);
  const webhooks = agents.reports.flatMap((report) => report.webhook ?? []);
  const confirmed = firstProbe && (await confirmProbe(cluster, firstProbe, agents, probe));
  const observed = confirmed?.observed;
  const unread = [...agents.unread];
  const missedChanges = await findMissedChanges(cluster, record, agents.olderSpecs).catch(
    (error: unknown) => {
      // A damaged or missing node record also has its own problem.
      if (!(error instanceof Failure || error instanceof RangeError)) throw error;
      unread.push({ fact: 'missedChanges', why: error.message });
      return undefined;
    },
  );
  const authDrift = await recent('auth', () => detectAuthDrift(cluster, record));
  // Without a quorum, the settings are not expected to be readable.
  if (authDrift === 'unknown' && observed?.endpoints.some(({ health }) => health.kind === 'healthy'))
    unread.push({ fact: 'authDrift', why: 'a restore may have changed them, and etcd did not answer' });
  const mayHaveApplications =
    cluster.topology.authentication === true ||
    agents.adopted !== undefined ||
    certificates.some(({ isClient }) => isClient);
  const applications = mayHaveApplications
    ? await recent('applications', () => gatherApplicationFacts(cluster, record, observed))
    : undefined;
  if (applications instanceof EtcdError) unread.push({ fact: 'applications', why: applications.message });
  const scheduleHistory = await recent(`schedule ${views.map(({ node }) => node).join()}`, () =>
    gatherSnapshotScheduleHistory(cluster, record, views),
  );
  const facts = {
    cluster: { topology: cluster.topology, nodeAddresses: cluster.nodeAddresses },
    record,
    desired,
    observed: observed && (await checkPeerPorts(cluster, observed, agents)),
    agents,
    coordinatorVersion: version,
    agentReads: confirmed?.agentReads ?? [],
    disputedReads: confirmed?.disputedReads ?? [],
    unread: [...unread, ...(scheduleHistory?.unread ?? [])],
    runningCommand: (await runningCommand(cluster.state))?.replace(/^coordinator /, ''),
    missedChanges,
    authDrift: authDrift === 'unknown' ? undefined : authDrift,
    applications: applications instanceof EtcdError ? undefined : applications,
    scheduleHistory,
    v2: agents.adopted && (await recent('v2', () => readV2ApiUsage(cluster, observed))),
    uploads: await gatherUploadFacts(cluster, record, uploads, views),
    webhook: record && (await webhookDeliveries(cluster, desired, webhooks)),
    at: new Date(),
    rotation,
    certificates,
    unfinished,
    operation: await describeUnfinishedOperation(cluster.state, record),
    knownCas,
    operatorRevoked,
    revokedConnections: await nodesWithRevokedConnections(cluster.state),
  };
  // A retired agent has no configuration that could show where the cluster is now.
  const retired = desired
    .map(({ name }) => name)
    .filter((name) => agents.retired?.includes(name) && !record?.replaces.some(({ node }) => node === name));
  const hasMoved =
    record !== undefined &&
    retired.length > 0 &&
    (unfinished ?? facts.runningCommand) === undefined &&
    !observed?.members;
  return {
    ...facts,
    stale: hasMoved ? { retired } : undefined,
    ...(await staleFacts(cluster, agents.newerSpec, record)),
  };
}

/** The facts about the state directory itself. */
interface StateDirFacts {
  readonly damage?: { readonly stateDir: string; readonly files: readonly DamagedFile[] };
  readonly exposedKeys: readonly string[];
  readonly topologyFile?: string | undefined;
  readonly isRebuilding: boolean;
  readonly backup: StateBackupStatus | undefined;
  readonly copies?: StateCopyFacts | undefined;
}

async function gatherStateDirFacts(cluster: Cluster, { reports }: AgentsView): Promise<StateDirFacts> {
  const labels = reports.flatMap(({ stateCopy }) => stateCopy?.version ?? []);
  const check = () => checkStateDir(cluster.state);
  const files = await (cluster.session?.recent('state files', check) ?? check());
  return {
    ...(files.length > 0 && { damage: { stateDir: cluster.state.path, files } }),
    exposedKeys: await exposedKeyFiles(cluster.state),
    topologyFile: await storedTopologyFile(cluster.state),
    isRebuilding: (await readLostClusterRecord(cluster.state)) !== undefined,
    backup: await stateBackupStatus(cluster).catch(ignoreErrors(DamagedStateFailure)),
    copies: await gatherStateCopyFacts(cluster, labels).catch(ignoreErrors(DamagedStateFailure, FileError)),
  };
}

async function checkPeerPorts(
  cluster: Cluster,
  view: ClusterView,
  { rows }: AgentsView,
): Promise<ClusterView> {
  if (view.endpoints.some(({ health }) => health.kind === 'healthy')) return view;
  const connected = cluster.nodeAddresses.filter((_, at) => rows[at]!.connected);
  return withAgents(cluster, connected, (connections) => withPeerTlsErrors(view, connections), true);
}

/**
 * If the state directory is out of date, queries the etcd members using the addresses from the agents' newer
 * configuration (`spec`).
 */
async function staleFacts(
  { state, session }: Cluster,
  spec: MemberSpec | undefined,
  compared: ClusterRecord | undefined,
): Promise<Partial<ClusterStatusInputs>> {
  if (spec === undefined) return {};
  // Reread the cluster record before reporting it as stale. A concurrent command may have just updated it.
  const generation = (await readClusterRecord(state))?.generation ?? 0;
  if (generation >= spec.generation && generation !== compared?.generation) return {};
  const endpoints = spec.agents
    .filter(({ name }) => !spec.unwanted.includes(name))
    .map(({ name, clientURLs }) => ({
      name,
      clientURL: clientURLs[0]!,
      formerClientURL: clientURLs.at(-1)!,
    }));
  return {
    stale: { generation, agentGeneration: spec.generation },
    unfinished: undefined,
    agentReads: [],
    disputedReads: [],
    observed: await probeCluster(endpoints, await readAdminCredentials(state), undefined, {
      connect: session?.connectMember,
    }),
  };
}

/**
 * Queries the etcd members directly. Skips nodes that the operator has removed, unless they are still in etcd's member
 * list.
 */
async function viewMembers(cluster: Cluster, desired: readonly NodeAddress[]): Promise<ClusterView> {
  const credentials = await readAdminCredentials(cluster.state);
  const connect = cluster.session?.connectMember;
  const observed = await probeCluster(desired, credentials, undefined, { probeWrites: true, connect });
  const left = cluster.nodeAddresses.filter(
    (nodeAddress) =>
      !desired.includes(nodeAddress) && findMemberEntry(nodeAddress, observed.members ?? []) !== undefined,
  );
  if (left.length === 0) return observed;
  const { endpoints } = await probeCluster(left, credentials, undefined, { connect, watchesCommits: false });
  return { ...observed, endpoints: [...observed.endpoints, ...endpoints] };
}

async function isOperatorRevoked({ state }: Cluster): Promise<boolean> {
  const pem = await state.text('admin', 'etcd-client.pem');
  return pem !== undefined && (await revokedSerialIn(state, 'etcd', pem)) !== undefined;
}

const caFiles = [
  ['etcd CA', 'ca', 'etcd-root-ca.pem'],
  ['peer CA', 'ca', 'peer-ca.pem'],
  ['agent CA', 'ca', 'agent-ca.pem'],
] as const;

async function readKnownCas({ state }: Cluster): Promise<HashedCertificate[]> {
  const bundles = caFiles.map(async ([name, ...path]) => {
    const text = await state.text(...path);
    if (text === undefined) return [];
    const isOwn = await isOwnCa(state, text);
    return splitCertificates(text).map((pem) => ({
      ...certificateRowOf('coordinator', name, pem),
      sha256: certificateSha256(pem),
      ...(isOwn ? { isOwn } : {}),
    }));
  });
  return (await Promise.all(bundles)).flat();
}

/** Returns the coordinator, operator, CA and application certificates. */
export async function stateDirCertificates({ state }: Pick<Cluster, 'state'>): Promise<CertificateRow[]> {
  const own = [
    ...caFiles,
    ['operator', 'admin', 'etcd-client.pem'],
    ['coordinator', 'link', 'coordinator.pem'],
  ] as const;
  const [clients, ...texts] = await Promise.all([
    clientCertificateRows(state, new Date()),
    ...own.map(async ([name, ...path]) => {
      const text = await state.text(...path);
      const isOwn = text !== undefined && path[0] === 'ca' && (await isOwnCa(state, text));
      return { name, text, isOwn };
    }),
  ]);
  return [
    ...texts.flatMap(({ name, text, isOwn }) =>
      text === undefined
        ? []
        : [{ ...certificateRowOf('coordinator', name, text), ...(isOwn ? { isOwn } : {}) }],
    ),
    ...clients,
    ...(await monitorCertificateRows(state, new Date())),
  ];
}

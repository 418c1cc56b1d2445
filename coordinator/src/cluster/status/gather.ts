/** Collects raw status data about the members, agents and certificates without interpreting it. */

import { certificateSha256, splitCertificates } from '@etcd-agent/pki';
import type {
  ArchiveStatus,
  HealStatus,
  MemberLatency,
  MemberSpec,
  NodeObservation,
  PeerView,
  PendingRestart,
  RewrittenFile,
  Waiting,
} from '@etcd-agent/protocol';
import { adviceOnWait } from '../../base/advice/advice.js';
import { distinctNotes, NextStep } from '../../base/advice/next-step.js';
import { readAdoptedPki } from '../../store/ca/adopted.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import { type CertificateRow, rowOf } from '../../store/ca/ledger/certificate-row.js';
import { clientRows } from '../../store/ca/ledger/issued.js';
import { revokedSerialIn } from '../../store/ca/ledger/ledger.js';
import { monitorRows } from '../../store/ca/monitor.js';
import { isOwnCa } from '../../store/ca/own-ca.js';
import { readRotation } from '../../store/ca/rotation-record.js';
import type { ClusterRecord, RotationRecord } from '../../store/state/records.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { reachAgents, withAgents } from '../agents/ask-agents.js';
import { withPeerErrors } from '../agents/peer-tls.js';
import { type AuthDrift, authDrift } from '../auth/auth-drift.js';
import { nodeFailure } from '../link/dial-error.js';
import { OutdatedCa } from '../link/missed-rotation.js';
import { findMemberEntry } from '../members/plan/member-states.js';
import { type ClusterView, viewCluster } from '../members/probe-members.js';
import { wantedNodes } from '../record/finished-record.js';
import { type Cluster, readClusterRecord } from '../record/open-cluster.js';
import type { DiskBudgetRow } from './backups/disk-budgets.js';
import { agentUploads, scheduleHistory, uploadFacts } from './backups/gather-uploads.js';
import type { ScheduleHistory } from './backups/scheduled-snapshots.js';
import type { AgentUploads, UploadFacts } from './backups/uploaded-snapshots.js';
import { askLatency, type LatencyRow } from './latency.js';
import { caKeyFilesOn, markAdopted } from './security/adopted-certificates.js';
import type { HardeningFacts } from './security/hardening.js';
import type { HashedCertificate } from './security/trust.js';
import { v2Usage } from './security/v2-usage.js';
import type { UnfinishedChange } from './unfinished-change.js';
import { unfinishedChange } from './unfinished-change.js';
import {
  type AgentWebhook,
  agentWebhook,
  type WebhookDeliveries,
  webhookDeliveries,
} from './webhook-deliveries.js';

export interface AgentRow {
  readonly name: string;
  readonly address: string;
  readonly connected: boolean;
  /** The etcd-agent version; null if the agent was not reached. */
  readonly version: string | null;
  /** The etcd service state, or the reason the agent is unreachable. */
  readonly state: string;
  /** Changes that take effect when etcd next restarts, or null if unknown. */
  readonly pendingRestart: PendingRestart | null;
}

export type RewrittenFileRow = { readonly node: string } & RewrittenFile;

/** The input to `clusterStatus`. */
export interface StatusFacts {
  readonly cluster: Pick<Cluster, 'topology' | 'nodeAddresses'>;
  /** The cluster record, or undefined if the cluster has not been bootstrapped. */
  readonly record: ClusterRecord | undefined;
  /** The cluster's nodes, excluding those that an operator has removed. */
  readonly wanted: readonly NodeAddress[];
  /** The member list and endpoint health read from etcd, or undefined if the cluster has not been bootstrapped. */
  readonly observed: ClusterView | undefined;
  readonly agents: AgentsView;
  /** Set if the cluster was changed from another copy of the state directory, leaving this copy out of date. */
  readonly stale: { readonly generation: number; readonly agentGeneration: number } | undefined;
  readonly unfinished: UnfinishedChange | undefined;
  readonly authDrift?: AuthDrift | undefined;
  readonly v2?: HardeningFacts['v2'];
  /** Undefined if scheduled snapshots cannot be overdue. */
  readonly scheduleHistory: ScheduleHistory | undefined;
  readonly uploads?: UploadFacts | undefined;
  readonly webhook?: WebhookDeliveries | undefined;
  readonly at: Date;
  /** The CA rotation in progress, if any. */
  readonly rotation: RotationRecord | undefined;
  /** The certificates in the coordinator's state directory. */
  readonly certificates: readonly CertificateRow[];
  readonly operatorRevoked: boolean;
  readonly knownCas: readonly HashedCertificate[];
}

export async function gatherStatus(cluster: Cluster): Promise<StatusFacts> {
  const record = await readClusterRecord(cluster.state);
  // A member that is not taken yet may reject the coordinator's credentials, so it is not queried.
  const taken = record?.adoption?.stage === 'taking' ? record.adoption.taken : undefined;
  const nodeAddresses = cluster.nodeAddresses.filter(({ name }) => taken?.includes(name) ?? true);
  const wanted = wantedNodes(nodeAddresses, record);
  const [agents, observed, certificates, rotation, unfinished, knownCas, operatorRevoked] = await Promise.all(
    [
      viewAgents(cluster, record),
      record === undefined ? undefined : viewMembers({ ...cluster, nodeAddresses }, wanted),
      ownCertificates(cluster),
      readRotation(cluster.state),
      unfinishedChange(cluster.state),
      readKnownCas(cluster),
      isOperatorRevoked(cluster),
    ],
  );
  const recent = <T>(key: string, read: () => Promise<T>) => cluster.session?.recent(key, read) ?? read();
  const facts = {
    cluster,
    record,
    wanted,
    observed: observed && (await checkPeerPorts(cluster, observed, agents)),
    agents,
    authDrift: await recent('auth', () => authDrift(cluster, record)),
    scheduleHistory: await recent(`schedule ${agents.views.map(({ node }) => node).join()}`, () =>
      scheduleHistory(cluster, record, agents.views),
    ),
    v2: agents.adopted && (await recent('v2', () => v2Usage(cluster, observed))),
    uploads: await uploadFacts(cluster, record, agents.uploads ?? [], agents.views),
    webhook: record && (await webhookDeliveries(cluster, wanted, agents.webhooks ?? [])),
    at: new Date(),
    rotation,
    certificates,
    unfinished,
    knownCas,
    operatorRevoked,
  };
  return { ...facts, stale: undefined, ...(await staleFacts(cluster, agents.newerSpec)) };
}

async function checkPeerPorts(
  cluster: Cluster,
  view: ClusterView,
  { rows }: AgentsView,
): Promise<ClusterView> {
  if (view.endpoints.some(({ health }) => health.kind === 'healthy')) return view;
  const connected = cluster.nodeAddresses.filter((_, at) => rows[at]!.connected);
  return withAgents(cluster, connected, (reached) => withPeerErrors(view, reached), true);
}

/**
 * If the state directory is out of date, queries the etcd members using the addresses from the agents' newer
 * configuration (`spec`).
 */
async function staleFacts(
  { state, session }: Cluster,
  spec: MemberSpec | undefined,
): Promise<Partial<StatusFacts>> {
  if (spec === undefined) return {};
  // Reread the cluster record before reporting it as stale. A concurrent command may have just updated it.
  const generation = (await readClusterRecord(state))?.generation ?? 0;
  if (generation >= spec.generation) return {};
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
    observed: await viewCluster(endpoints, await readAdminCredentials(state), undefined, {
      connect: session?.connectMember,
    }),
  };
}

/**
 * Queries the etcd members directly. Skips nodes that the operator has removed, unless they are still in etcd's member
 * list.
 */
async function viewMembers(cluster: Cluster, wanted: readonly NodeAddress[]): Promise<ClusterView> {
  const credentials = await readAdminCredentials(cluster.state);
  const connect = cluster.session?.connectMember;
  const seen = await viewCluster(wanted, credentials, undefined, { probeWrites: true, connect });
  const left = cluster.nodeAddresses.filter(
    (nodeAddress) =>
      !wanted.includes(nodeAddress) && findMemberEntry(nodeAddress, seen.members ?? []) !== undefined,
  );
  if (left.length === 0) return seen;
  const { endpoints } = await viewCluster(left, credentials, undefined, { connect, watchesCommits: false });
  return { ...seen, endpoints: [...seen.endpoints, ...endpoints] };
}

interface AgentsView {
  readonly rows: AgentRow[];
  /** Each reachable agent's view of its peers. */
  readonly views: PeerView[];
  readonly certificates: CertificateRow[];
  /** The entries of `certificates`, each with its SHA-256 fingerprint. */
  readonly hashed: HashedCertificate[];
  readonly caOutdated: boolean;
  readonly uploads?: readonly AgentUploads[];
  /** By node. Undefined without `snapshots.continuous`. */
  readonly archives?: ReadonlyMap<string, ArchiveStatus> | undefined;
  readonly diskBudgets?: readonly DiskBudgetRow[];
  readonly webhooks?: readonly AgentWebhook[];
  readonly adopted?: HardeningFacts['adopted'];
  readonly caKeyFiles?: HardeningFacts['caKeyFiles'];
  /** The reasons that reachable agents give for postponing self-healing. */
  readonly waiting: Waiting[];
  /** Each agent's self-healing status, including anything that is blocking a repair. */
  readonly healing: readonly HealStatus[];
  /** Older agents do not report it. */
  readonly latency?: readonly LatencyRow[];
  /** The managed files that another program has changed. Older agents do not report them. */
  readonly rewrittenFiles: readonly RewrittenFileRow[];
  readonly notes: NextStep[];
  /** The newest member spec reported by the agents. Set only if the state directory has an older configuration. */
  readonly newerSpec: MemberSpec | undefined;
  /** The specs of the agents that have missed a change. */
  readonly olderSpecs?: readonly MemberSpec[];
}

async function viewAgents(cluster: Cluster, record: ClusterRecord | undefined): Promise<AgentsView> {
  const generation = record?.generation ?? 0;
  const { state, topology, nodeAddresses } = cluster;
  const { links, failures } = await reachAgents(cluster, nodeAddresses, true);
  const snapshots = new Map<string, NodeObservation | string>();
  const views = new Map<string, PeerView>();
  const healing = new Map<string, HealStatus>();
  const latencies = new Map<string, MemberLatency>();
  const rewritten = new Map<string, readonly RewrittenFile[]>();
  const newerSpecs: MemberSpec[] = [];
  const olderSpecs: MemberSpec[] = [];
  const uploads: AgentUploads[] = [];
  const diskBudgets = new Map<string, DiskBudgetRow>();
  const webhooks: AgentWebhook[] = [];
  const archives = topology.snapshots?.continuous ? new Map<string, ArchiveStatus>() : undefined;
  const s3 = topology.snapshots?.s3;
  const adopted = await readAdoptedPki(state);
  const keyFiles = new Map<string, readonly string[]>();
  const failed = [...failures];
  await Promise.all(
    links.map(async (link) => {
      const { name } = link.nodeAddress;
      try {
        const spec = link.hello.generation === generation ? null : (await link.call('spec.get', {})).spec;
        if (spec !== null) (spec.generation > generation ? newerSpecs : olderSpecs).push(spec);
        const [snapshot, view, status, latency, changed, uploaded, webhook, archived, budget] =
          await Promise.all([
            // `viewMembers` queries etcd, so the agent need not open a connection to it.
            link.call('node.observe', { etcd: 'leave' }),
            // These calls are best effort. If they fail, the node still appears in the status output.
            link.call('peer.view', {}).catch(() => undefined),
            link.call('heal.status', {}).catch(() => undefined),
            askLatency(link),
            link.call('files.rewritten', {}).catch(() => undefined),
            s3 && agentUploads(link, s3),
            topology.webhook && agentWebhook(link),
            archives && link.call('peer.archive', {}).catch(() => undefined),
            link.call('disk.budget', {}).catch(() => undefined),
          ]);
        snapshots.set(name, snapshot);
        if (adopted !== undefined) keyFiles.set(name, await caKeyFilesOn(link));
        if (view !== undefined) views.set(name, view);
        if (status !== undefined) healing.set(name, status);
        if (latency !== undefined) latencies.set(name, latency);
        if (uploaded !== undefined) uploads.push(uploaded);
        if (webhook !== undefined) webhooks.push(webhook);
        if (archived?.archive) archives?.set(name, archived.archive);
        if (budget !== undefined) diskBudgets.set(name, { node: name, ...budget });
        if (changed !== undefined) rewritten.set(name, changed.files);
      } catch (error) {
        failed.push({ nodeAddress: link.nodeAddress, failure: nodeFailure(link.nodeAddress, error) });
      } finally {
        link.close();
      }
    }),
  );
  for (const { nodeAddress, failure } of failed) snapshots.set(nodeAddress.name, failure.parts.what);
  const rows = nodeAddresses.map(({ name, address, agentPort }): AgentRow => {
    const seen = snapshots.get(name)!;
    const at = `${address.includes(':') ? `[${address}]` : address}:${agentPort}`;
    const version = links.find(({ hello }) => hello.node === name)?.hello.version ?? null;
    return typeof seen === 'string'
      ? { name, address: at, connected: false, version, state: seen, pendingRestart: null }
      : {
          name,
          address: at,
          connected: true,
          version,
          state: describeService(seen),
          pendingRestart: seen.pendingRestart ?? null,
        };
  });
  const hashed = nodeAddresses.flatMap(({ name }) => {
    const seen = snapshots.get(name)!;
    return typeof seen === 'string'
      ? []
      : seen.certificates.map((each) => markAdopted({ node: name, ...each }, adopted));
  });
  const waiting = [...snapshots.values()].flatMap((seen) => (typeof seen === 'string' ? [] : seen.waiting));
  const notes = failed.flatMap(
    ({
      nodeAddress,
      failure: {
        parts: { next },
      },
    }) =>
      next === undefined || record?.unwanted.includes(nodeAddress.name)
        ? []
        : [new NextStep(next, 'aligned')],
  );
  return {
    rows,
    views: nodeAddresses.flatMap(({ name }) => views.get(name) ?? []),
    certificates: hashed.map(({ sha256: _, ...each }) => each),
    hashed,
    uploads,
    archives,
    diskBudgets: nodeAddresses.flatMap(({ name }) => diskBudgets.get(name) ?? []),
    webhooks,
    adopted,
    caKeyFiles: nodeAddresses.map(({ name }) => ({ node: name, paths: keyFiles.get(name) ?? [] })),
    caOutdated: failures.some(({ failure }) => failure instanceof OutdatedCa),
    waiting,
    healing: nodeAddresses.flatMap(({ name }) => healing.get(name) ?? []),
    latency: nodeAddresses.flatMap(({ name }) => {
      const latency = latencies.get(name);
      return latency === undefined ? [] : [{ node: name, ...latency }];
    }),
    rewrittenFiles: nodeAddresses.flatMap(({ name }) =>
      (rewritten.get(name) ?? []).map((file) => ({ node: name, ...file })),
    ),
    notes: distinctNotes(notes),
    olderSpecs,
    newerSpec: newerSpecs.sort((a, b) => b.generation - a.generation)[0],
  };
}

function describeService({ service, waiting }: NodeObservation): string {
  const detail = service.detail === undefined || service.detail === '' ? '' : ` (${service.detail})`;
  // List the agent's reasons for postponing self-healing, except those for which `coordinator status` already prints
  // advice. `coordinator explain` shows the full list.
  const others = waiting.filter((wait) => adviceOnWait(wait, { node: '' }) === undefined);
  const waits = others.map(({ reason }) => `; waiting: ${reason}`).join('');
  return `${service.kind}${detail}${waits}`;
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
      ...rowOf('coordinator', name, pem),
      sha256: certificateSha256(pem),
      ...(isOwn ? { isOwn } : {}),
    }));
  });
  return (await Promise.all(bundles)).flat();
}

/** Returns the coordinator, operator, CA and application certificates. */
export async function ownCertificates({ state }: Pick<Cluster, 'state'>): Promise<CertificateRow[]> {
  const own = [
    ...caFiles,
    ['operator', 'admin', 'etcd-client.pem'],
    ['coordinator', 'link', 'coordinator.pem'],
  ] as const;
  const [clients, ...texts] = await Promise.all([
    clientRows(state, new Date()),
    ...own.map(async ([name, ...path]) => {
      const text = await state.text(...path);
      const isOwn = text !== undefined && path[0] === 'ca' && (await isOwnCa(state, text));
      return { name, text, isOwn };
    }),
  ]);
  return [
    ...texts.flatMap(({ name, text, isOwn }) =>
      text === undefined ? [] : [{ ...rowOf('coordinator', name, text), ...(isOwn ? { isOwn } : {}) }],
    ),
    ...clients,
    ...(await monitorRows(state, new Date())),
  ];
}

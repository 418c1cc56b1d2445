/** Queries every agent for `status`, without interpreting the responses. */

import { DialError } from '@etcd-agent/platform';
import {
  Fault,
  type HealStatus,
  isWaitRule,
  LinkError,
  type MemberSpec,
  type NodeObservation,
  type PendingRestart,
  type Revocations,
} from '@etcd-agent/protocol';
import type { Failure, FailureDetails } from '../../base/failure.js';
import { readAdoptedPki } from '../../store/ca/adopted.js';
import type { CertificateRow } from '../../store/ca/ledger/certificate-row.js';
import { readLedger } from '../../store/ca/ledger/ledger.js';
import { DamagedStateFailure } from '../../store/state/damaged-file.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { connectToAgents, type FailedAgent } from '../agents/query-agents.js';
import type { AgentConnections } from '../link/connect.js';
import { isNotEnrolled, SlowAgentFailure, toNodeFailure } from '../link/dial-error.js';
import type { NodeLink } from '../link/dial-node.js';
import { OutdatedCaFailure } from '../link/missed-rotation.js';
import { queryOutages, recentOutagesMs } from '../outages/read-outages.js';
import type { Cluster } from '../record/open-cluster.js';
import { lacksAny } from '../revocation/revocation.js';
import { queryAgentUploads } from './backups/gather-uploads.js';
import { queryLatency } from './latency.js';
import { markAdoptedCertificate, queryCaKeyFiles } from './security/adopted-certificates.js';
import type { HardeningFacts } from './security/hardening.js';
import type { HashedCertificate } from './security/trust.js';
import { queryWebhookStatus } from './webhook-deliveries.js';

export interface AgentStatusRow {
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

export interface AgentFailure extends FailureDetails {
  readonly node: string;
  /** `refused` means that the host has no listener on the port, and `notEnrolled` that the agent there is not ours. */
  readonly kind:
    | 'refused'
    | 'noRoute'
    | 'timeout'
    | 'unresolved'
    | 'slow'
    | 'notEnrolled'
    | 'stateDamaged'
    | 'other';
  /** Set if the agent responds but cannot observe its host, as with a stalled disk. */
  readonly healing?: HealStatus | undefined;
}

/** The responses of one agent. See `queryAgent`. */
export type AgentReport = Readonly<Awaited<ReturnType<typeof queryAgent>>>;

export interface AgentsView {
  readonly rows: readonly AgentStatusRow[];
  /** One for each agent that responded, in topology order. */
  readonly reports: readonly AgentReport[];
  readonly certificates: readonly CertificateRow[];
  /** The entries of `certificates`, each with its SHA-256 fingerprint. */
  readonly hashed: readonly HashedCertificate[];
  readonly caOutdated: boolean;
  readonly adopted: HardeningFacts['adopted'];
  readonly failures: readonly AgentFailure[];
  /** The newest member spec reported by the agents. Set only if the state directory has an older configuration. */
  readonly newerSpec: MemberSpec | undefined;
  /** The specs of the agents that have missed a change. */
  readonly olderSpecs: readonly MemberSpec[];
}

export async function viewAgents(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  connections?: AgentConnections,
): Promise<AgentsView> {
  const generation = record?.generation ?? 0;
  const { state, nodeAddresses } = cluster;
  const { revoked } = await readLedger(state);
  const { links, failures } = connections ?? (await connectToAgents(cluster, nodeAddresses, true, 'once'));
  const adopted = await readAdoptedPki(state);
  const specs: MemberSpec[] = [];
  const failed = failures.map(agentFailure);
  const responses = await Promise.all(
    links.map(async (link) => {
      try {
        const spec = link.hello.generation === generation ? null : (await link.call('spec.get', {})).spec;
        if (spec !== null) specs.push(spec);
        return await queryAgent(link, cluster, adopted !== undefined, revoked);
      } catch (error) {
        const { nodeAddress } = link;
        const healing = error instanceof Fault ? await optional(link.call('heal.status', {})) : undefined;
        failed.push({
          ...agentFailure({ nodeAddress, failure: toNodeFailure(nodeAddress, error) }),
          healing,
        });
        return undefined;
      } finally {
        if (connections === undefined) link.close();
      }
    }),
  );
  const reports = nodeAddresses.flatMap(({ name }) => responses.find((each) => each?.node === name) ?? []);
  const rows = nodeAddresses.map(({ name, address, agentPort }): AgentStatusRow => {
    const observation = reports.find(({ node }) => node === name)?.observation;
    const failure = failed.find(({ node }) => node === name);
    return {
      name,
      address: `${address.includes(':') ? `[${address}]` : address}:${agentPort}`,
      connected: observation !== undefined,
      version: links.find(({ hello }) => hello.node === name)?.hello.version ?? null,
      state: observation === undefined ? failure!.what : describeService(observation),
      pendingRestart: observation?.pendingRestart ?? null,
    };
  });
  const hashed = reports.flatMap(({ node, observation }) =>
    observation.certificates.map((each) => markAdoptedCertificate({ node, ...each }, adopted)),
  );
  return {
    rows,
    reports,
    certificates: hashed.map(({ sha256: _, ...each }) => each),
    hashed,
    adopted,
    caOutdated: failures.some(({ failure }) => failure instanceof OutdatedCaFailure),
    failures: failed,
    olderSpecs: specs.filter((spec) => spec.generation <= generation),
    newerSpec: specs
      .filter((spec) => spec.generation > generation)
      .sort((a, b) => b.generation - a.generation)[0],
  };
}

function agentFailure({ nodeAddress, failure }: FailedAgent): AgentFailure {
  return { node: nodeAddress.name, kind: failureKind(failure), ...failure.parts };
}

function failureKind(failure: Failure): AgentFailure['kind'] {
  const { cause } = failure;
  if (failure instanceof SlowAgentFailure) return 'slow';
  if (failure instanceof DamagedStateFailure) return 'stateDamaged';
  if (cause instanceof LinkError) return 'noRoute';
  if (!(cause instanceof DialError)) return 'other';
  if (cause.stage === 'resolve') return 'unresolved';
  if (cause.stage === 'timeout') return 'timeout';
  if (cause.stage === 'connect') return cause.code === 'ECONNREFUSED' ? 'refused' : 'noRoute';
  return isNotEnrolled(cause) ? 'notEnrolled' : 'other';
}

/** Only the observation is required. Any other response is undefined if the call fails or the agent is too old for it. */
function queryAgent(
  link: NodeLink,
  { topology, session }: Cluster,
  isAdopted: boolean,
  revoked: Revocations,
) {
  const { snapshots, webhook } = topology;
  const readRejected = () => optional(link.call('clients.rejected', {}));
  return awaitFields({
    node: link.nodeAddress.name,
    // The coordinator queries etcd itself, so the agent need not open a connection to it.
    observation: link.call('node.observe', { etcd: 'leave' }),
    view: optional(link.call('peer.view', {})),
    healing: optional(link.call('heal.status', {})),
    waitDurations: optional(link.call('heal.durations', {})),
    latency: queryLatency(link),
    rewritten: optional(link.call('files.rewritten', {})),
    outages: queryOutages(link, recentOutagesMs),
    rejected: session?.recent(`rejected ${link.nodeAddress.name}`, readRejected) ?? readRejected(),
    uploads: snapshots?.s3 && queryAgentUploads(link, snapshots.s3),
    webhook: webhook && queryWebhookStatus(link),
    log: snapshots?.continuous ? optional(link.call('peer.archive', {})) : undefined,
    diskBudget: optional(link.call('disk.budget', {})),
    stateCopy: optional(link.call('stateCopy.describe', {})),
    caKeyFiles: isAdopted ? queryCaKeyFiles(link) : undefined,
    lacksRevocations: optional(lacksRevocations(link, revoked)),
  });
}

/** A revocation does not change the spec, so the generation does not reveal that a node has missed one. */
async function lacksRevocations(link: NodeLink, revoked: Revocations): Promise<boolean> {
  // An unconfigured node receives the lists with its spec.
  if (revoked.etcd.length + revoked.peer.length === 0 || link.hello.generation === 0) return false;
  const { lists } = await link.call('pki.revocations', {});
  return lacksAny(lists, revoked);
}

function optional<T>(response: Promise<T>): Promise<T | undefined> {
  return response.catch(() => undefined);
}

/** `Promise.all` for the fields of an object. */
async function awaitFields<T extends object>(fields: T): Promise<{ [K in keyof T]: Awaited<T[K]> }> {
  const entries = Object.entries(fields).map(async ([key, value]) => [key, await value]);
  return Object.fromEntries(await Promise.all(entries));
}

function describeService({ service, waiting }: NodeObservation): string {
  const detail = service.detail === undefined || service.detail === '' ? '' : ` (${service.detail})`;
  // The diagnosis covers the healing rules.
  const others = waiting.filter((wait) => !isWaitRule(wait.rule));
  const waits = others.map(({ reason }) => `; waiting: ${reason}`).join('');
  return `${service.kind}${detail}${waits}`;
}

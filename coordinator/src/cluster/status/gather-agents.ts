/** Queries every agent for `status`, without interpreting the responses. */

import { DialError, ignoreErrors } from '@etcd-agent/platform';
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
import { queryOptional } from '../agents/optional-query.js';
import { connectToAgents, type FailedAgent } from '../agents/query-agents.js';
import type { AgentConnections } from '../link/connect.js';
import { AgentTooOldFailure, isNotEnrolled, SlowAgentFailure, toNodeFailure } from '../link/dial-error.js';
import type { NodeLink } from '../link/dial-node.js';
import { OutdatedCaFailure } from '../link/missed-rotation.js';
import { queryOutages, recentOutagesMs } from '../outages/read-outages.js';
import type { Cluster } from '../record/open-cluster.js';
import { lacksAny } from '../revocation/revocation.js';
import { noRace } from '../specs/missed-changes.js';
import { findRace } from '../specs/publish-specs.js';
import { queryAgentUploads } from './backups/gather-uploads.js';
import { markAdoptedCertificate } from './security/adopted-certificates.js';
import type { HardeningFacts } from './security/hardening.js';
import type { HashedCertificate } from './security/trust.js';
import type { OptionalFact, UnreadFact } from './unread.js';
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
    | 'tooOld'
    | 'other';
  /** Set for the kind `tooOld`. */
  readonly version?: string;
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
  /** The nodes that report their removal from the topology. */
  readonly retired?: readonly string[];
  /** The specs of the agents that have missed a change. */
  readonly olderSpecs: readonly MemberSpec[];
  /** The optional queries that failed on the agents in `reports`. */
  readonly unread: readonly UnreadFact[];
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
  const unread: UnreadFact[] = [];
  const responses = await Promise.all(
    links.map(async (link) => {
      const optional = optionalQueries(link, unread);
      try {
        const [report] = await Promise.all([
          queryAgent(link, optional, cluster, adopted !== undefined, revoked),
          link.call('spec.get', {}).then(({ spec }) => spec && specs.push(spec)),
        ]);
        return report;
      } catch (error) {
        const { nodeAddress } = link;
        const healing =
          error instanceof Fault
            ? await optional('healing', ({ call }) => call('heal.status', {}))
            : undefined;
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
      version: links.find(({ hello }) => hello.node === name)?.hello.version ?? failure?.version ?? null,
      state: observation === undefined ? failure!.what : describeService(observation),
      pendingRestart: observation?.pendingRestart ?? null,
    };
  });
  const newer = specs
    .filter((spec) => spec.generation > generation)
    .sort((a, b) => b.generation - a.generation);
  // A damaged node record has its own problem.
  const race = (await findRace(cluster, record, specs).catch(ignoreErrors(DamagedStateFailure))) ?? noRace;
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
    unread: unread.filter(({ node }) => reports.some((report) => report.node === node)),
    olderSpecs: [
      ...specs.filter((spec) => spec.generation < generation),
      ...(race.isLost ? [] : race.rivals),
    ],
    retired: links.filter(({ hello }) => hello.isRetired).map(({ hello }) => hello.node),
    newerSpec: newer[0] ?? (race.isLost ? race.rivals[0] : undefined),
  };
}

function agentFailure({ nodeAddress, failure }: FailedAgent): AgentFailure {
  const known = { node: nodeAddress.name, ...failure.parts };
  if (failure instanceof AgentTooOldFailure) return { ...known, kind: 'tooOld', version: failure.version };
  return { ...known, kind: failureKind(failure) };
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

type OptionalQuery = <T>(fact: OptionalFact, query: (link: NodeLink) => Promise<T>) => Promise<T | undefined>;

/** A query that fails returns undefined, and is added to `unread`. */
function optionalQueries(link: NodeLink, unread: UnreadFact[]): OptionalQuery {
  return async (fact, query) => {
    const result = await queryOptional(link, query);
    if (result.kind === 'answered') return result.value;
    unread.push({ fact, node: link.nodeAddress.name, why: result.failure.parts.what });
    return undefined;
  };
}

/** Only the observation is required. */
function queryAgent(
  link: NodeLink,
  optional: OptionalQuery,
  { topology, session }: Cluster,
  isAdopted: boolean,
  revoked: Revocations,
) {
  const { call, nodeAddress } = link;
  const { snapshots, webhook } = topology;
  const s3 = snapshots?.s3;
  const readRejected = () => call('clients.rejected', {});
  // The coordinator queries etcd itself, so the agent need not open a connection to it.
  const observe = () => call('node.observe', { etcd: 'leave' });
  const history = optional('outages', () => queryOutages(link, recentOutagesMs));
  return awaitFields({
    node: nodeAddress.name,
    // The deadline also expires if this process has not run.
    observation: observe().catch((error: unknown) => (isTimeout(error) ? observe() : Promise.reject(error))),
    view: optional('view', () => call('peer.view', {})),
    healing: optional('healing', () => call('heal.status', {})),
    waitDurations: optional('waitDurations', () => call('heal.durations', {})),
    latency: optional('latency', () => call('peer.latency', {})),
    drain: optional('drain', async () => (await call('peer.drain', {})).drain),
    rewritten: optional('rewritten', () => call('files.rewritten', {})),
    outages: history.then((answer) => answer?.reports),
    damagedEventLines: history.then((answer) => answer?.damagedLines),
    rejected: optional(
      'rejected',
      () => session?.recent(`rejected ${nodeAddress.name}`, readRejected) ?? readRejected(),
    ),
    uploads: s3 && optional('uploads', () => queryAgentUploads(link, s3)),
    webhook: webhook && optional('webhook', queryWebhookStatus),
    log: snapshots?.continuous ? optional('log', () => call('peer.archive', {})) : undefined,
    diskBudget: optional('diskBudget', () => call('disk.budget', {})),
    stateCopy: optional('stateCopy', () => call('stateCopy.describe', {})),
    caKeyFiles: isAdopted
      ? optional('caKeyFiles', async () => (await call('pki.caKeyFiles', {})).paths)
      : undefined,
    lacksRevocations: optional('lacksRevocations', () => lacksRevocations(link, revoked)),
  });
}

function isTimeout(error: unknown): boolean {
  return error instanceof LinkError && error.kind === 'timeout';
}

/** A revocation does not change the spec, so the generation does not reveal that a node has missed one. */
async function lacksRevocations(link: NodeLink, revoked: Revocations): Promise<boolean> {
  // An unconfigured node receives the lists with its spec.
  if (revoked.etcd.length + revoked.peer.length === 0 || link.hello.generation === 0) return false;
  const { lists } = await link.call('pki.revocations', {});
  return lacksAny(lists, revoked);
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

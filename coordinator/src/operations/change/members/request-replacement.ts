/**
 * Asks a node's agent to replace its member. If the operator previously removed the node, also allows the node to
 * rejoin.
 */

import { isOlderMinor, parseEtcdVersion, skipsMinor } from '@etcd-agent/etcd';
import { DialError, ignoreErrors, observeUntil } from '@etcd-agent/platform';
import type {
  AgentMethods,
  HealStatus,
  NodeObservation,
  RpcResult,
  SlownessDiagnosis,
} from '@etcd-agent/protocol';
import { hostReinstalledAdvice } from '../../../base/advice/advice.js';
import { resendTopologyCommand } from '../../../base/advice/apply-commands.js';
import { rerunToResumeAdvice } from '../../../base/advice/retry.js';
import { rerunCommand } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { system } from '../../../base/system.js';
import { withAgent, withAgents } from '../../../cluster/agents/query-agents.js';
import { queryLatencies } from '../../../cluster/agents/query-latencies.js';
import { isNotEnrolled, isResponseLost } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { type Cluster, nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { certificateLedgerEntries } from '../../../cluster/revocation/node-ledger.js';
import { syncRevocations } from '../../../cluster/revocation/revocation.js';
import { findMissedChanges, publishSpecs, refuseStaleState } from '../../../cluster/specs/publish-specs.js';
import { storedTopologyFile } from '../../../cluster/status/unfinished-change.js';
import { operatorName } from '../../../store/audit/operator.js';
import { revokedSerialIn } from '../../../store/ca/ledger/ledger.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { AuditedSteps, Change } from '../../runner/change.js';
import { rehearseAndInstallCertificates } from '../../security/certificates/install-certificates.js';
import {
  issueCertificatesForNodes,
  readInstalledCertificates,
} from '../../security/certificates/issue-node-certificates.js';

export type MemberReplaceResponse = RpcResult<AgentMethods, 'member.replace'>;

interface Observed {
  readonly isDesired: boolean;
  /** Whether the node's certificates were revoked, as by its removal. */
  readonly isRevoked: boolean;
  readonly slow: SlownessDiagnosis | null;
  /** The agent's response to a dry run. */
  readonly preview: MemberReplaceResponse;
  readonly status: () => Promise<HealStatus>;
  readonly request: () => Promise<MemberReplaceResponse>;
}

interface Requested {
  /** The agent's response, or `begun` if the agent had already started the repair automatically. */
  readonly response: MemberReplaceResponse | 'begun';
  readonly before: HealStatus;
}

/** Timeout for the request. The agent may wait several seconds for its safety checks to pass. */
const requestMsMax = 60_000;
/** How long to wait for the repair to start if the response to the request is lost. */
const lostResponseMsMax = 20_000;
const reissueStep = 'replace the revoked keys and certificates';
const allowRejoinStep = 'allow the removed node to rejoin';

/**
 * Builds the operation that replaces a member. The operation's plan is the list of failed safety checks. The operation
 * only starts the replacement; call `followRepair` to wait for completion.
 */
export function replaceMemberChange(
  context: CommandContext,
  node: string,
): Change<Observed, readonly string[], Requested> {
  return {
    action: 'member replace',
    interruptsMembers: true,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    urgent: true,
    observe: () => observeNode(context.stateDir, node),
    // Ignore the safety checks for a removed or revoked node, because they always fail until it is allowed to rejoin.
    plan: ({ isDesired, isRevoked, preview }) =>
      isDesired && !isRevoked ? preview.guards.filter(({ ok }) => !ok).map(({ guard }) => guard) : [],
    outline: (failing, { isDesired, isRevoked, preview }) =>
      failing.length > 0
        ? { nodes: [node], steps: [], refusal: `safety checks failed: ${failing.join(', ')}` }
        : {
            nodes: [node],
            steps: [
              ...(isRevoked ? [reissueStep] : []),
              ...(isDesired ? [] : [allowRejoinStep]),
              ...preview.steps,
            ],
            confirmation: { question: confirmationQuestion(node, preview) },
          },
    async execute(_, observed, operation) {
      const before = await observed.status();
      if (!observed.isDesired || observed.isRevoked) await allowRejoin(context, node, operation);
      return {
        before,
        response: await operation.step('request the repair', () => requestRepair(observed, before)),
      };
    },
    audit: ({ response }) =>
      response === 'begun'
        ? { after: { begun: 'by itself' } }
        : { outcome: response.accepted ? 'ok' : 'refused', after: response },
  };
}

/** Describes the writes that the member has and the cluster lacks, if there are any. */
export function discardedWrites({ guards }: MemberReplaceResponse): string | undefined {
  return guards.find(({ guard, ok }) => ok && guard === 'discardsWrites')?.reason;
}

/** If a loss is found only after the prompt, the question changes, so the runner refuses to continue. */
function confirmationQuestion(node: string, preview: MemberReplaceResponse): string {
  const loss = discardedWrites(preview) === undefined ? '' : ', and accept this loss';
  return `Replace the member on ${node}${loss}?`;
}

async function observeNode(stateDir: string, node: string): Promise<Observed> {
  const cluster = await openCluster(stateDir);
  const nodeAddress = nodeAddressOf(cluster, node, 'member replace');
  const record = await requireBootstrappedRecord(cluster);
  refuseIncompatibleEtcd(
    node,
    await withAgent(cluster, nodeAddress, (link) => link.call('node.observe', {})).catch((error: unknown) => {
      throw withLostHostAdvice(node, error);
    }),
  );
  const replace = (dryRun: boolean) =>
    withAgent(cluster, nodeAddress, (link) =>
      link.call('member.replace', { dryRun, by: operatorName() }, requestMsMax),
    );
  const isDesired = !record.unwanted.includes(node);
  const preview = await replace(true);
  if (isDesired && preview.guards.some(({ ok }) => !ok))
    await withAgent(cluster, nodeAddress, (link) => refuseOutdatedNode(cluster, record, link));
  return {
    isDesired,
    // A repair must not fail because of this query.
    isRevoked:
      (await withAgent(cluster, nodeAddress, (link) => hasRevokedCertificate(cluster.state, link)).catch(
        ignoreErrors(Failure),
      )) === true,
    slow: (await queryLatencies(cluster, [nodeAddress]))[0]?.latency.slow ?? null,
    preview,
    // Each call reconnects, because the agent may restart during the repair.
    status: () => withAgent(cluster, nodeAddress, (link) => link.call('heal.status', {})),
    request: () => replace(false),
  };
}

/** This command needs the node's agent, which a lost or reinstalled host does not have. */
function withLostHostAdvice(node: string, error: unknown): unknown {
  if (!(error instanceof Failure && error.cause instanceof DialError)) return error;
  const advice = hostReinstalledAdvice(node);
  const others = isNotEnrolled(error.cause) ? [] : [error.parts.next ?? []].flat();
  const isGone = isNotEnrolled(error.cause) || ['connect', 'timeout'].includes(error.cause.stage);
  return isGone
    ? new Failure({ ...error.parts, next: [...others, advice].join('\n') }, { cause: error })
    : error;
}

/** An agent that does not know every node counts too few healthy members, so its refusal would mislead. */
async function refuseOutdatedNode(cluster: Cluster, record: ClusterRecord, link: NodeLink): Promise<void> {
  if (link.hello.generation >= record.generation) return;
  const { spec } = await link.call('spec.get', {});
  const [missed] = await findMissedChanges(cluster, record, spec === null ? [] : [spec]);
  if (missed === undefined || missed.subjects.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `${missed.node} has missed a change to ${missed.subjects.join(', ')}, so its safety checks are unreliable`,
    next: `${resendTopologyCommand(await storedTopologyFile(cluster.state))}   # its agent may then repair the member by itself`,
  });
}

/**
 * Throws Failure if the installed etcd version may prevent the member from rejoining the cluster. This can happen if
 * the package manager has replaced the binary since etcd last started.
 */
function refuseIncompatibleEtcd(node: string, { etcd, pendingRestart }: NodeObservation): void {
  if (etcd.kind !== 'answering' || !etcd.healthy) return;
  const running = parseEtcdVersion(etcd.version);
  const installed = parseEtcdVersion(pendingRestart?.etcd ?? '');
  if (running && installed && (isOlderMinor(installed, running) || skipsMinor(running, installed)))
    throw new Failure({
      exit: 'refused',
      what: `${node} runs etcd ${running.text}, and the installed etcd ${installed.text} may be unable to rejoin`,
      next: `reinstall etcd ${running.text} on ${node}, then: ${rerunCommand()}`,
    });
}

/**
 * Allows a removed node to rejoin. This is the only step of a replacement that writes to the state directory, so the
 * lock is taken here.
 */
async function allowRejoin(
  { stateDir, progress }: CommandContext,
  node: string,
  operation: AuditedSteps,
): Promise<void> {
  const state = await StateDir.open(stateDir);
  await state.whileLocked('coordinator member replace', async () => {
    const cluster = await openCluster(stateDir);
    const record = await requireBootstrappedRecord(cluster);
    const unwanted = record.unwanted.filter((name) => name !== node);
    await withAgents(cluster, cluster.nodeAddresses, async (connections) => {
      refuseStaleState(record, connections);
      const link = connections.links.find(({ nodeAddress }) => nodeAddress.name === node);
      if (link === undefined) throw notUpdated(node);
      if (await hasRevokedCertificate(state, link))
        await progress.phase('Issue and install new certificates', async (report) => {
          const issued = await issueCertificatesForNodes(cluster, [link], report);
          await operation.step(reissueStep, () => rehearseAndInstallCertificates(cluster, issued, [link]));
        });
      // The node has missed the revocations since its removal.
      const [missed] = await syncRevocations(state, [link], [node]);
      if (missed !== undefined) throw missed.failure;
      const { updated } = await operation.step(allowRejoinStep, () =>
        publishSpecs(cluster, { ...record, unwanted }, connections),
      );
      if (!updated.includes(node)) throw notUpdated(node);
    });
  });
}

async function hasRevokedCertificate(state: StateDir, link: NodeLink): Promise<boolean> {
  for (const { list, pem } of certificateLedgerEntries((await readInstalledCertificates(link)) ?? {}))
    if ((await revokedSerialIn(state, list, pem)) !== undefined) return true;
  return false;
}

async function requestRepair(
  { request, status, preview }: Observed,
  before: HealStatus,
): Promise<Requested['response']> {
  try {
    return await request();
  } catch (error) {
    if (isResponseLost(error) && (await waitUntilRepairStarts(status, before)))
      return { ...preview, accepted: true };
    const now = await status().catch(() => undefined);
    if (now !== undefined && now.repair !== null) return 'begun';
    throw error;
  }
}

function waitUntilRepairStarts(status: Observed['status'], before: HealStatus): Promise<boolean> {
  const { clock } = system;
  const hasStarted = async () => {
    const now = await status().catch(() => undefined);
    if (now === undefined) return false;
    return now.repair !== null || now.history.at(-1)?.endedAt !== before.history.at(-1)?.endedAt;
  };
  return observeUntil(hasStarted, Boolean, {
    clock,
    everyMs: 500,
    untilMs: clock.monotonicMs() + lostResponseMsMax,
  });
}

function notUpdated(node: string): Failure {
  return new Failure({
    exit: 'unreachable',
    what: `cannot notify ${node} that it may rejoin the cluster`,
    next: rerunToResumeAdvice,
  });
}

/**
 * Runs or resumes `restore` or `restore undo` across the cluster. Every step is idempotent, and agents skip work they
 * have already done, so the cluster record is the only saved state required to resume.
 */

import { clearAuthTokens, quorum } from '@etcd-agent/etcd';
import { type ClusterOperation, Fault, ignoreUnknownMethod, rpcLimits } from '@etcd-agent/protocol';
import { coordinator, formatStoredCommand } from '../../../base/advice/suggested-commands.js';
import type { Remedy } from '../../../base/failure.js';
import { Failure } from '../../../base/failure.js';
import type { PhaseReporter, Progress } from '../../../base/progress.js';
import type { FailedAgent } from '../../../cluster/agents/query-agents.js';
import type { AuthDrift } from '../../../cluster/auth/auth-drift.js';
import { detectAuthDrift } from '../../../cluster/auth/auth-drift.js';
import { ensureEtcdLogin } from '../../../cluster/auth/etcd-login.js';
import { type AgentConnections, combineNodeFailures, runOnAllAgents } from '../../../cluster/link/connect.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { followTaskProgress } from '../../../cluster/link/follow-task.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import { tolerableNodeFailures } from '../../../cluster/members/plan/operation-quorum.js';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import { saveClusterRecord } from '../../../cluster/record/cluster-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { isResumeOnly, resumeRecoverCommand } from '../../../cluster/record/unfinished-restore.js';
import { publishSpecs, publishSpecsToAll } from '../../../cluster/specs/publish-specs.js';
import { specDigests } from '../../../cluster/specs/specs.js';
import type { AuditedOperation } from '../../../store/audit/operation.js';
import type { ClusterRecord, EtcdBinaries } from '../../../store/state/records.js';
import { checkRestoredMembers } from './check-members.js';
import { distributeLatestSnapshot } from './quarantine-snapshot.js';
import { withOperationCleared } from './record.js';

/** Timeout for one step. It allows time for the agent to finish a health check and then wait 10 s for etcd to exit. */
const stepMsMax = 60_000;

export interface ClusterOperationContext {
  readonly cluster: Cluster;
  /** Connections to all reachable agents. */
  readonly connections: AgentConnections;
  readonly progress: Progress;
  readonly audited: Pick<AuditedOperation, 'step'>;
  /** How long to wait for the members to become healthy after they start. */
  readonly timeoutMs: number;
  /** A resumed restore finishes without a minority of unhealthy members, which the agents then repair. */
  readonly isResumed?: boolean;
}

export interface ClusterOperationResult {
  readonly operation: ClusterOperation;
  readonly record: ClusterRecord;
  readonly observation: ClusterView;
  readonly authDrift: AuthDrift | undefined;
  /** Nodes that missed the update and still use their previous member spec. */
  readonly missed: readonly FailedAgent[];
}

/**
 * Starts an operation by writing the new cluster record. Keeps a copy of the previous record. Does not notify the
 * agents.
 */
export async function recordOperationStart(
  { state, topology, nodeAddresses }: Cluster,
  before: ClusterRecord,
  next: Omit<ClusterRecord, 'generation' | 'specsSha256' | 'settingsSha256'>,
  { links }: Pick<AgentConnections, 'links'>,
): Promise<ClusterRecord> {
  const names = nodeAddresses.map(({ name }) => name);
  const digests = specDigests({
    topology,
    nodeAddresses,
    record: next,
    certificates: await enrolledNodes(state, names),
  });
  const generation = Math.max(before.generation, ...links.map(({ hello }) => hello.generation)) + 1;
  const record: ClusterRecord = { ...next, ...digests, generation };
  if (before.readdressing !== undefined) await state.write(before.readdressing.topology, 'cluster.yaml');
  await saveClusterRecord(state, record, 'new');
  return record;
}

/**
 * Runs the operation that the cluster record lists as in progress. On error, throws a Failure that tells the operator
 * how to resume.
 */
export async function runClusterOperation(
  context: ClusterOperationContext,
  started: ClusterRecord,
): Promise<ClusterOperationResult> {
  let record = started;
  const operation = record.underWay!;
  const { cluster, connections, progress, audited, timeoutMs } = context;
  const canUndo = !(await isResumeOnly(cluster.state, record));
  const links = linksTo(connections, operation.nodes, record, canUndo);
  const absent = operation.nodes.length - links.length;
  const unhealthyMax = context.isResumed === true ? tolerableNodeFailures(record) - absent : 0;
  const phase = <T>(title: string, run: Parameters<typeof progress.phase<T>>[1]) =>
    audited.step(title, () => progress.phase(title, run));
  const all = (
    title: string,
    act: (link: NodeLink, report: PhaseReporter) => Promise<unknown>,
    on: readonly NodeLink[] = links,
  ) => phase(title, (report) => withResumeAdvice(runOnAllAgents(on, (link) => act(link, report))));
  const id = { operation: operation.id };
  const withResumeAdvice = <T>(step: Promise<T>) =>
    step.catch((error: unknown) => {
      throw withCommand(error, record, canUndo);
    });

  const announce = async (next: ClusterRecord) => {
    record = await withResumeAdvice(publishSpecsToAll(cluster, next, { links, failures: [] }));
  };
  const switchEtcd = async ({ version, nodes }: EtcdBinaries) =>
    all(`Switch to etcd ${version}`, async (link) => {
      const binary = nodes.find(({ node }) => node === link.nodeAddress.name)?.program;
      if (binary !== undefined) await link.call('operation.useEtcd', { ...id, program: binary }, stepMsMax);
    });

  const { readdressing, switchTo } = record;
  await phase('Pause the agents', async () => {
    if (readdressing !== undefined) await cluster.state.write(readdressing.topology, 'cluster.yaml');
    await announce(record);
  });
  const dataNodes: NodeLink[] = [];
  switch (operation.kind) {
    case 'restore':
      // An address change has no snapshot yet, and another etcd version brings its own restore tool. A recovery stops
      // the members at once, because they could regain quorum and accept writes that its snapshot lacks.
      if (readdressing === undefined && switchTo === undefined && operation.command !== resumeRecoverCommand)
        await all('Prepare the restored data on every node', (link, report) =>
          ignoreUnknownMethod(
            followTaskProgress(link, report, link.call('operation.stage', id, rpcLimits.dataRequestMsMax)),
          ),
        );
      await all('Stop etcd and move its data aside', (link) =>
        link.call('operation.quarantine', id, stepMsMax),
      );
      if (readdressing !== undefined)
        await phase('Take a snapshot from the most up-to-date member', async (report) => {
          const { sha256, bytes } = await withResumeAdvice(
            distributeLatestSnapshot(cluster.state, record, links, report),
          );
          const snapshot = { ...operation.snapshot, sha256, bytes };
          await announce({ ...record, readdressing: undefined, underWay: { ...operation, snapshot } });
        });
      if (switchTo !== undefined) await switchEtcd(switchTo);
      await all('Restore the snapshot on every node', (link, report) =>
        followTaskProgress(link, report, link.call('operation.place', id, rpcLimits.dataRequestMsMax)),
      );
      dataNodes.push(...links);
      break;
    case 'undo':
      await all('Put the previous data back', async (link) => {
        await link.call('operation.putBack', id, stepMsMax);
        const { dataDir } = await link.call('operation.look', { operation: operation.of });
        // Start etcd only on nodes that have pre-restore data. Nodes added after the restore have none, so they join
        // later.
        if (dataDir.kind === 'ours' && dataDir.wal.kind === 'present') dataNodes.push(link);
      });
      if (switchTo !== undefined) await switchEtcd(switchTo);
      break;
  }
  clearAuthTokens();
  const start = (link: NodeLink) => link.call('operation.start', id, stepMsMax);
  if (operation.kind === 'restore') await all('Start etcd', start, dataNodes);
  else
    await phase('Start etcd', () => withResumeAdvice(startQuorum(dataNodes, start, record.members.length)));
  const observation = await phase('Wait until all members are healthy, and compare their keys', (report) =>
    withResumeAdvice(
      checkRestoredMembers({ cluster, links: dataNodes, record, timeoutMs, report, unhealthyMax }),
    ),
  );
  return phase('Resume the agents', async () => {
    // Data with authentication disabled may lack the user.
    await withResumeAdvice(ensureEtcdLogin(cluster.state, cluster.topology, links));
    const { record: next, missed } = await publishSpecs(cluster, withOperationCleared(record), connections);
    return {
      operation,
      record: next,
      observation,
      missed,
      authDrift: await detectAuthDrift(cluster, next, { confirmIfSame: true }),
    };
  });
}

/**
 * Starts the members after a restore is undone. An agent may refuse to start a member whose pre-restore data is
 * damaged. That member will be repaired automatically, so a refusal is fatal only if the remaining members cannot form
 * a quorum.
 */
async function startQuorum(
  links: readonly NodeLink[],
  start: (link: NodeLink) => Promise<unknown>,
  members: number,
): Promise<void> {
  const refusals: { nodeAddress: NodeLink['nodeAddress']; failure: Failure }[] = [];
  await runOnAllAgents(links, async (link) => {
    try {
      await start(link);
    } catch (error) {
      if (!(error instanceof Fault) || error.kind !== 'refused') throw error;
      refusals.push({ nodeAddress: link.nodeAddress, failure: toNodeFailure(link.nodeAddress, error) });
    }
  });
  if (refusals.length > 0 && links.length - refusals.length < quorum(members))
    throw combineNodeFailures(refusals);
}

/** Returns the agent connections for the participating nodes. Throws Failure if too many are unreachable. */
function linksTo(
  { links, failures }: AgentConnections,
  nodes: readonly string[],
  record: ClusterRecord,
  canUndo: boolean,
): readonly NodeLink[] {
  const missing = failures.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
  const unreachable = missing.map(({ nodeAddress }) => nodeAddress.name);
  if (missing.length > tolerableNodeFailures(record))
    throw withCommand(combineNodeFailures(missing), record, canUndo, unreachable);
  return links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
}

/** Extends a Failure with advice on how to resume or undo the unfinished operation. */
function withCommand(
  error: unknown,
  { underWay }: ClusterRecord,
  canUndo: boolean,
  unreachable: readonly string[] = [],
): unknown {
  if (!(error instanceof Failure) || underWay === undefined) return error;
  const { next, ...parts } = error.parts;
  const goOn = restoreStoppedAdvice({
    command: underWay.command,
    canUndo,
    undoWithout: underWay.kind === 'undo' ? unreachable : [],
  });
  return new Failure(
    { ...parts, next: [...(next === undefined ? [] : [next]), goOn.next].join('\n') },
    { cause: error },
  );
}

/** Returns the details to write to the audit log when the operation finishes. */
export function operationAuditDetails({
  record: { clusterId, generation },
}: Pick<ClusterOperationResult, 'record'>) {
  return { after: { clusterId, generation } };
}

/** Explains how to resume or roll back a failed restore. This is printed after any advice specific to the failed step. */
function restoreStoppedAdvice({
  command,
  canUndo,
  undoWithout = [],
}: {
  command: string;
  canUndo: boolean;
  undoWithout?: readonly string[];
}): Remedy {
  return {
    next: [
      `then: ${formatStoredCommand(command)}`,
      ...(canUndo ? [`or roll back: ${coordinator()} restore undo`] : []),
      ...(undoWithout.length > 0
        ? [`or finish the rollback now: ${coordinator()} restore undo --without ${undoWithout.join(' ')}`]
        : []),
    ].join('\n'),
  };
}

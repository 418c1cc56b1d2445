/** The stages of a recorded operation, which `stages.ts` puts in order. Each is idempotent: agents skip work that is done. */

import { clearAuthTokens, quorum } from '@etcd-agent/etcd';
import type { OperationView } from '@etcd-agent/protocol';
import { type ClusterOperation, Fault } from '@etcd-agent/protocol';
import { warning } from '../../../../base/advice/warning.js';
import type { Cancellation, Outage } from '../../../../base/cancellation.js';
import { Failure } from '../../../../base/failure.js';
import { showNotice } from '../../../../base/notices.js';
import type { PhaseReporter, Progress } from '../../../../base/progress.js';
import { callWithProgress } from '../../../../cluster/agents/data-call.js';
import type { SnapshotCopy } from '../../../../cluster/agents/distribute.js';
import {
  distributeSnapshot,
  linksWithSnapshot,
  storeOnOneHost,
} from '../../../../cluster/agents/distribute.js';
import type { FailedAgent } from '../../../../cluster/agents/query-agents.js';
import type { AuthDrift } from '../../../../cluster/auth/auth-drift.js';
import { detectAuthDrift } from '../../../../cluster/auth/auth-drift.js';
import { ensureEtcdLogin } from '../../../../cluster/auth/etcd-login.js';
import type { AgentConnections } from '../../../../cluster/link/connect.js';
import { combineNodeFailures, runOnAllAgents } from '../../../../cluster/link/connect.js';
import { toNodeFailure } from '../../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';
import { tolerableNodeFailures } from '../../../../cluster/members/plan/operation-quorum.js';
import type { ClusterView } from '../../../../cluster/members/probe-members.js';
import { saveClusterRecord } from '../../../../cluster/record/cluster-record.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import type { UnfinishedOperation } from '../../../../cluster/record/unfinished-restore.js';
import { describeUnfinishedOperation } from '../../../../cluster/record/unfinished-restore.js';
import { publishSpecs, publishSpecsToAll } from '../../../../cluster/specs/publish-specs.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import type { AuditedSteps } from '../../../runner/change.js';
import { reapplyUsersAfterRestore } from '../../../security/clients/application-users.js';
import { findChangedConfigs } from '../../locks/kept-configs.js';
import { checkRestoredMembers } from './check-members.js';
import { distributeLatestSnapshot } from './quarantine-snapshot.js';
import { withOperationCleared } from './record.js';
import type { MemberProgress } from './stopped-operation.js';
import { describeOutage, stoppedOperationFailure } from './stopped-operation.js';

/** Timeout for one step. It allows time for the agent to finish a health check and then wait 10 s for etcd to exit. */
const stepMsMax = 60_000;

export interface ClusterOperationContext {
  readonly cluster: Cluster;
  /** Connections to all reachable agents. */
  readonly connections: AgentConnections;
  readonly progress: Progress;
  readonly cancellation: Pick<Cancellation, 'outage'>;
  readonly audited: AuditedSteps;
  /** How long to wait for the members to become healthy after they start. */
  readonly timeoutMs: number;
  /** A resumed restore finishes without a minority of unhealthy members, which the agents then repair. */
  readonly isResumed?: boolean;
  /** The snapshot that a repeated command names. It is sent again if no node can read its copy. */
  readonly original?: SnapshotCopy | undefined;
}

export interface ClusterOperationResult {
  readonly operation: UnfinishedOperation;
  readonly record: ClusterRecord;
  readonly observation: ClusterView;
  readonly authDrift: AuthDrift | undefined;
  /** Nodes that missed the update and still use their previous member spec. */
  readonly missed: readonly FailedAgent[];
}

export class OperationRun implements Outage {
  isReported = false;
  private readonly links: readonly NodeLink[];
  /** The nodes that have data to start with. */
  private dataNodes: readonly NodeLink[];
  private readonly params: { readonly operation: string };
  private members: MemberProgress;
  private isDataBack = false;
  private isSnapshotMissing = false;

  private constructor(
    private readonly context: ClusterOperationContext,
    private record: ClusterRecord,
    readonly operation: ClusterOperation,
    private readonly description: UnfinishedOperation,
  ) {
    this.links = context.connections.links.filter(({ nodeAddress }) =>
      operation.nodes.includes(nodeAddress.name),
    );
    this.dataNodes = this.links;
    this.params = { operation: operation.id };
    const followsOutage = context.isResumed || context.cancellation.outage !== undefined;
    if (followsOutage || description.kind === 'readdress') this.members = 'unknown';
    else
      this.members =
        description.kind === 'recover' || description.kind === 'rebuild' ? 'stopped' : 'untouched';
  }

  static async open(context: ClusterOperationContext, record: ClusterRecord): Promise<OperationRun> {
    const description = await describeUnfinishedOperation(context.cluster.state, record);
    if (description === undefined || record.underWay === undefined)
      throw new RangeError('no operation is in progress');
    return new OperationRun(context, record, record.underWay, description);
  }

  requireEnoughNodes(): void {
    if (this.unreachable.length > tolerableNodeFailures(this.record))
      throw combineNodeFailures(this.unreachable);
  }

  pauseAgents(): Promise<void> {
    return this.phase('Pause the agents', async () => {
      const { readdressing } = this.record;
      if (readdressing !== undefined)
        await this.context.cluster.state.write(readdressing.topology, 'cluster.yaml');
      await this.publish(this.record);
    });
  }

  /** A copy can be pruned until the agents are paused, and an agent deletes one that it finds damaged. */
  async replaceMissingCopies({ sha256, bytes }: Pick<SnapshotCopy, 'sha256' | 'bytes'>): Promise<void> {
    if (this.record.readdressing !== undefined) return;
    const holders = await linksWithSnapshot(sha256, this.links);
    const [link] = holders;
    const copy =
      link === undefined ? this.context.original : ({ kind: 'host', link, sha256, bytes } as const);
    // Without any copy, the operation can still finish if the data is already staged. An edit changes the checksum.
    if (copy?.sha256 !== sha256) {
      this.isSnapshotMissing = true;
      return;
    }
    const missing = this.links.filter((each) => !holders.includes(each));
    const views = await runOnAllAgents(missing, (each) => each.call('operation.look', this.params));
    // The operator may have deleted a copy that has served its purpose, to free up disk space.
    const targets = missing.filter((_, at) => !hasNewData(views[at]));
    if (targets.length === 0) return;
    const names = targets.map(({ nodeAddress }) => nodeAddress.name).join(', ');
    await this.phase(`Resend the missing snapshot to ${names}`, async (report) =>
      distributeSnapshot(copy, await storeOnOneHost(copy, targets, report), targets, report),
    );
  }

  /**
   * An address change has no snapshot yet, and another etcd version brings its own restore tool. A recovery stops the
   * members at once, because they could regain quorum and accept writes that its snapshot lacks.
   */
  async stageWhileServing(): Promise<void> {
    const { kind } = this.description;
    if (kind === 'recover' || kind === 'readdress' || this.record.switchTo !== undefined) return;
    await this.onEveryNode('Prepare the restored data on every node', (link, report) =>
      callWithProgress(link, report, 'operation.stage', this.params),
    );
  }

  /** The data can no longer be edited. Patroni stays paused, so the printed steps can have the operator repeat a change. */
  async recheckKeptConfigs(): Promise<void> {
    const { cluster, audited } = this.context;
    const { edited } = this.record;
    const changed = await findChangedConfigs(cluster, edited);
    if (edited === undefined || changed.length === 0) return;
    for (const prefix of changed)
      showNotice(
        warning(
          'existing',
          `the configuration of Patroni cluster ${prefix} has changed since the plan; repeat that change before you resume Patroni`,
        ),
      );
    const keptPatroniConfig = edited.keptPatroniConfig?.filter((prefix) => !changed.includes(prefix));
    this.record = { ...this.record, edited: { ...edited, keptPatroniConfig } };
    await audited.step("record Patroni's configuration as outdated", () =>
      saveClusterRecord(cluster.state, this.record, 'next'),
    );
  }

  async stopMembers(): Promise<void> {
    this.members = 'stopped';
    await this.onEveryNode('Stop etcd and move its data aside', (link) =>
      link.call('operation.quarantine', this.params, stepMsMax),
    );
  }

  async snapshotStoppedMembers(
    deliver: (copy: SnapshotCopy, links: readonly NodeLink[], report: PhaseReporter) => Promise<unknown>,
  ): Promise<void> {
    const { record, operation, links } = this;
    if (record.readdressing === undefined || operation.kind !== 'restore') return;
    await this.phase('Take a snapshot from the most up-to-date member', async (report) => {
      const { sha256, bytes } = await distributeLatestSnapshot(
        this.context.cluster.state,
        record,
        links,
        report,
        (copy) => deliver(copy, links, report),
      );
      const snapshot = { ...operation.snapshot, sha256, bytes };
      await this.publish({ ...record, readdressing: undefined, underWay: { ...operation, snapshot } });
    });
  }

  async switchEtcd(): Promise<void> {
    const { switchTo } = this.record;
    if (switchTo === undefined) return;
    await this.onEveryNode(`Switch to etcd ${switchTo.version}`, async (link) => {
      const program = switchTo.nodes.find(({ node }) => node === link.nodeAddress.name)?.program;
      if (program !== undefined) await link.call('operation.useEtcd', { ...this.params, program }, stepMsMax);
    });
  }

  async placeData(): Promise<void> {
    await this.onEveryNode('Restore the snapshot on every node', (link, report) =>
      callWithProgress(link, report, 'operation.place', this.params),
    );
    this.isSnapshotMissing = false;
  }

  /** A node that was added after the restore has no previous data, so it joins later. */
  async putDataBack(of: string): Promise<void> {
    this.members = 'stopped';
    const views = await this.onEveryNode('Put the previous data back', async (link) => {
      await link.call('operation.putBack', this.params, stepMsMax);
      return link.call('operation.look', { operation: of });
    });
    this.dataNodes = this.links.filter((_, at) => hasNewData(views[at]));
    this.isDataBack = true;
  }

  async startMembers(): Promise<void> {
    clearAuthTokens();
    const start = (link: NodeLink) => link.call('operation.start', this.params, stepMsMax);
    if (this.operation.kind === 'restore') await this.onEveryNode('Start etcd', start);
    else await this.phase('Start etcd', () => startQuorum(this.dataNodes, start, this.record.members.length));
    this.members = 'unknown';
  }

  compareMembers(): Promise<ClusterView> {
    const { cluster, timeoutMs, isResumed } = this.context;
    const { record, description: operation, dataNodes: links } = this;
    const absent = operation.nodes.length - this.links.length;
    const unhealthyMax = isResumed ? tolerableNodeFailures(record) - absent : 0;
    return this.phase('Wait until all members are healthy, and compare their keys', (report) =>
      checkRestoredMembers({ cluster, links, record, timeoutMs, report, unhealthyMax }),
    );
  }

  resumeAgents(observation: ClusterView): Promise<ClusterOperationResult> {
    const { cluster, connections } = this.context;
    this.members = 'serving';
    return this.phase('Resume the agents', async () => {
      // Data with authentication disabled may lack the user.
      await ensureEtcdLogin(cluster.state, cluster.topology, this.links);
      const { record, missed } = await publishSpecs(cluster, withOperationCleared(this.record), connections);
      await reapplyUsersAfterRestore(cluster, record);
      const drift = await detectAuthDrift(cluster, record, { confirmIfSame: true });
      if (drift === 'unknown')
        showNotice(warning('unknown', 'cannot read the authentication settings, which may have changed'));
      const authDrift = drift === 'unknown' ? undefined : drift;
      return { operation: this.description, record, observation, missed, authDrift };
    });
  }

  describe(): string {
    return describeOutage(this.description, this.members);
  }

  async explain(error: unknown): Promise<unknown> {
    if (!(error instanceof Failure)) return error;
    const undoWithout =
      this.operation.kind === 'undo' ? this.unreachable.map(({ nodeAddress }) => nodeAddress.name) : [];
    const failure = await stoppedOperationFailure(error, this.context.cluster, this.description, {
      members: this.members,
      undoWithout,
      isDataBack: this.isDataBack,
      isSnapshotMissing: this.isSnapshotMissing,
    });
    this.isReported = true;
    return failure;
  }

  private get unreachable(): FailedAgent[] {
    return this.context.connections.failures.filter(({ nodeAddress }) =>
      this.operation.nodes.includes(nodeAddress.name),
    );
  }

  private async publish(record: ClusterRecord): Promise<void> {
    this.record = await publishSpecsToAll(this.context.cluster, record, { links: this.links, failures: [] });
  }

  private phase<T>(title: string, run: (report: PhaseReporter) => Promise<T>): Promise<T> {
    return this.context.audited.step(title, () => this.context.progress.phase(title, run));
  }

  private onEveryNode<T>(
    title: string,
    act: (link: NodeLink, report: PhaseReporter) => Promise<T>,
  ): Promise<readonly T[]> {
    return this.phase(title, (report) => runOnAllAgents(this.links, (link) => act(link, report)));
  }
}

/** Whether the data directory has the data of the cluster in the node's current spec. */
function hasNewData(view: OperationView | undefined): boolean {
  return view?.dataDir.kind === 'ours' && view.dataDir.wal.kind === 'present';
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

/** Returns the details to write to the audit log when the operation finishes. */
export function operationAuditDetails({
  record: { clusterId, generation },
}: Pick<ClusterOperationResult, 'record'>) {
  return { after: { clusterId, generation } };
}

/**
 * Performs a rolling restart in this order:
 * - Members that are already down. These are restarted together, because all of them may be needed for quorum.
 * - The canary, if any. The cluster must then stay healthy for the soak period.
 * - The remaining members, one at a time, with the leader last.
 */

import { effectiveQuota, restartDuringAlarmRisk } from '@etcd-agent/etcd';
import { observeUntil } from '@etcd-agent/platform';
import { formatDuration } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { warning } from '../../base/advice/warning.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { system } from '../../base/system.js';
import { queryOptional } from '../../cluster/agents/optional-query.js';
import { queryLatencies } from '../../cluster/agents/query-latencies.js';
import type { AgentConnections } from '../../cluster/link/connect.js';
import { etcdNetwork } from '../../cluster/members/etcd-network.js';
import type { ClusterState, MemberState } from '../../cluster/members/plan/member-states.js';
import { findMemberEntry } from '../../cluster/members/plan/member-states.js';
import type { MaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { openMaintenanceContext } from '../../cluster/record/open-maintenance.js';
import { recordClosedConnections } from '../../cluster/revocation/open-connections.js';
import { syncRevocations } from '../../cluster/revocation/revocation.js';
import type { AuditedOperation } from '../../store/audit/operation.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { Topology } from '../../store/topology/read.js';
import { createDependentUnitGate } from './await-dependents.js';
import { quickHashBytesMax, requireConsistentData, requireEqualRevisions } from './compare-keys.js';
import {
  beginMemberUpdate,
  completeMemberUpdate,
  readRolloutCheckpoint,
  rollBackMemberUpdate,
} from './member-update.js';
import { observeForQuota } from './observe-restarts.js';
import { withoutDownNodes } from './plan/next-member.js';
import { isAlarmFromSmallerQuota, refuseInsufficientQuota } from './plan/quota-rules.js';
import { rebootHost } from './reboot-host.js';
import { RestartRejected, restartMember } from './restart-member.js';
import { runRollingChange } from './rolling-change.js';
import { monitorSoakPeriod, watchCanary } from './soak.js';
import { createMemberConnector } from './transfer-leadership.js';
import { updateMemberPeerURL } from './update-peer-url.js';

export interface Canary {
  readonly node: string;
  readonly soakMs: number;
}

export interface RollingRestartOptions {
  readonly maintenance: MaintenanceContext;
  readonly connections: AgentConnections;
  /**
   * The new topology. Each member receives its new settings and address just before it restarts. The caller must store
   * the topology afterward.
   */
  readonly topology?: Topology | undefined;
  /** The nodes that can be restarted even if they are down. Defaults to all nodes. */
  readonly repairs?: readonly string[];
  /** The nodes whose member or agent may be down. The operator has accepted that the restarts may then cost quorum. */
  readonly bypassed?: readonly string[] | undefined;
  readonly nodes: readonly string[];
  readonly canary?: Canary | undefined;
  /** The SHA-256 of the etcd archive or binary to switch to. */
  readonly program?: string | undefined;
  /** If true, reboot the hosts instead of restarting only etcd. */
  readonly hosts?: boolean | undefined;
  readonly operation: Pick<AuditedOperation, 'step'>;
  readonly resume: (remaining: readonly string[]) => string;
}

/**
 * Performs the rolling restart. Throws Failure at the first error. All agents must already have the configuration from
 * the current cluster record.
 */
export async function restartMembers(context: CommandContext, options: RollingRestartOptions): Promise<void> {
  const { nodes, repairs = nodes, canary, operation, resume, maintenance } = options;
  const rollout = new Rollout(context, options, await openMaintenanceContext(context.stateDir));
  const { observe } = rollout;
  const first = repairs.length === 0 ? undefined : await observe();
  const down = first?.members.filter(({ node, healthy }) => !healthy && repairs.includes(node)) ?? [];
  const repaired = down.map(({ node }) => node);
  if (down.length > 0)
    await operation.step(`restart ${repaired.join(', ')}`, () => rollout.restart(down, first!));

  const dependents = await createDependentUnitGate(context, options.connections.links);
  const healthy = nodes.filter((node) => !repaired.includes(node) || rollout.postponed.has(node));
  const rest = healthy.filter((node) => node !== canary?.node);
  const restart = async (members: readonly string[], later: readonly string[]) => {
    if (members.length === 0) return;
    await runRollingChange({
      nodes: members,
      cancellation: context.cancellation,
      operation,
      observe,
      connect: createMemberConnector(maintenance.credentials),
      latencies: () =>
        queryLatencies(
          maintenance.cluster,
          options.connections.links.map(({ nodeAddress }) => nodeAddress),
        ),
      clock: system.clock,
      dependents,
      verb: 'restart',
      moreBlockers: () => [],
      resume: (remaining) => resume([...remaining, ...later]),
      changeMember: (member, before) => rollout.restart([member], before),
    });
  };
  if (canary !== undefined) {
    await restart(
      healthy.filter((node) => node === canary.node),
      rest,
    );
    const link = options.connections.links.find(({ nodeAddress }) => nodeAddress.name === canary.node)!;
    const problems = await watchCanary(link, observe);
    const title = `Watch the cluster for ${formatDuration(canary.soakMs)}`;
    await operation.step(title, () =>
      context.progress.phase(title, () =>
        monitorSoakPeriod(canary.soakMs, problems, system.clock, resume(rest)),
      ),
    );
  }
  await restart(rest, []);
}

class Rollout {
  /** Members that recovered before their turn among the failed ones, and still need a rolling restart. */
  readonly postponed = new Set<string>();
  private readonly quotaBytes: number;
  /** The alarms that were active before the first restart. */
  private knownAlarms: readonly string[] | undefined;
  private hasWarned = false;
  private mayDiverge = false;

  constructor(
    private readonly context: CommandContext,
    private readonly options: RollingRestartOptions,
    private stored: MaintenanceContext,
  ) {
    this.quotaBytes = effectiveQuota((options.topology ?? stored.cluster.topology).etcd);
  }

  readonly observe = async (): Promise<ClusterState> =>
    withoutDownNodes(await observeForQuota(this.stored, this.quotaBytes), this.options.bypassed ?? []);

  restart(members: readonly MemberState[], before: ClusterState): Promise<void> {
    const { cancellation, progress } = this.context;
    const names = members.map(({ node }) => node).join(', ');
    return cancellation.protect(`${names} is being restarted`, () =>
      progress.phase(`Restart ${this.options.hosts === true ? 'the host of ' : ''}${names}`, async () => {
        refuseInsufficientQuota(members, this.quotaBytes, `cannot restart ${names}`);
        this.refuseNewAlarms(before);
        this.noteDivergenceRisk(before);
        const after = await this.updateMembers(members, before);
        this.refuseNewAlarms(after);
        this.noteDivergenceRisk(after);
        if (this.mayDiverge) await requireEqualRevisions(after, this.stored.credentials);
        // Compare the KV hashes of large databases only during a version change, when members might interpret the data
        // differently. At other times, rely on the agents' own consistency check.
        const versions = new Set([...before.members, ...after.members].map(({ version }) => version));
        const bytesMax = versions.size > 1 ? Number.POSITIVE_INFINITY : quickHashBytesMax;
        await requireConsistentData(after, this.stored.credentials, system.clock, bytesMax);
      }),
    );
  }

  private async updateMembers(members: readonly MemberState[], state: ClusterState): Promise<ClusterState> {
    const { topology, connections } = this.options;
    const before = await readRolloutCheckpoint(this.stored);
    let isRequested = false;
    try {
      if (topology !== undefined) await beginMemberUpdate(before, members, topology, connections);
      await this.reload();
      await this.updateEntries(members, state);
      const withLists = await this.updateRevocations(members.map(({ node }) => node));
      isRequested = true;
      const [after] = await Promise.all(members.map((member) => this.restartOrPostpone(member)));
      await recordClosedConnections(
        this.stored.cluster.state,
        withLists.filter((node) => !this.postponed.has(node)),
      );
      // Retry the peer URL update, in case the cluster had no quorum before the restart.
      await this.updateEntries(members, after!);
      if (topology !== undefined)
        await completeMemberUpdate(
          this.stored,
          members.map(({ node }) => node).filter((node) => !this.postponed.has(node)),
        );
      await this.reload();
      return after!;
    } catch (error) {
      // Roll back only if the change was rejected or failed before the restart was requested. A slow start or a loss of
      // quorum does not prove that the change is bad. Also skip the rollback if the member was already unhealthy,
      // because it has no working configuration to return to.
      const isRejected = !isRequested || error instanceof RestartRejected;
      if (topology === undefined || !isRejected || !members[0]!.healthy) throw error;
      // Do not roll back if the agent is unreachable. It may already have the new spec, in which case the member would
      // start at the new address while the rolled-back state directory listed only the old one.
      const link = connections.links.find(({ nodeAddress }) => nodeAddress.name === members[0]!.node);
      const response = link && (await queryOptional(link, ({ call }) => call('spec.get', {})));
      if (response?.kind !== 'answered') throw error;
      await rollBackMemberUpdate(before, connections);
      await this.reload();
      // If this command is being resumed, the stored state still contains the rejected peer URL. Get the last working
      // URL from etcd's member list instead.
      const address = this.stored.nodeAddresses.find(({ name }) => name === members[0]!.node)!;
      const peerURL = findMemberEntry(address, state.listed)?.peerURLs[0] ?? address.peerURL;
      const now = await this.observe();
      if (now.members.some(({ healthy }) => healthy))
        await updateMemberPeerURL(now, { ...address, peerURL }, this.stored.credentials);
      throw error;
    }
  }

  /** Another member's restart can restore the quorum first. The agent then refuses to stop a member that serves again. */
  private async restartOrPostpone(member: MemberState): Promise<ClusterState> {
    this.postponed.delete(member.node);
    try {
      return await this.restartOne(member);
    } catch (error) {
      if (member.healthy || !(error instanceof RestartRejected) || error.parts.exit !== 'refused')
        throw error;
      const state = await this.observe();
      if (!state.members.some(({ node, healthy }) => node === member.node && healthy)) throw error;
      this.postponed.add(member.node);
      return state;
    }
  }

  private async restartOne(member: MemberState): Promise<ClusterState> {
    const { connections, hosts, program } = this.options;
    const { cluster, record, nodeAddresses } = this.stored;
    const link = connections.links.find(({ nodeAddress }) => nodeAddress.name === member.node)!;
    const options = {
      link,
      member,
      generation: record.generation,
      observe: this.observe,
      clock: system.clock,
      stopsService: nodeAddresses.length < 3 || this.options.bypassed !== undefined,
      program,
      waitForPort: () => waitForPort(nodeAddresses.find(({ name }) => name === member.node)!),
    };
    if (hosts === true) return rebootHost(cluster, options);
    return restartMember({ ...options, repair: !member.healthy });
  }

  /**
   * Updates the certificate revocation lists on the nodes. If an update fails, prints a warning and lets the member
   * restart with its old lists. Returns the nodes that have the current lists.
   */
  private async updateRevocations(nodes: readonly string[]): Promise<string[]> {
    const links = this.options.connections.links.filter(({ nodeAddress }) =>
      nodes.includes(nodeAddress.name),
    );
    const missed = await syncRevocations(this.stored.cluster.state, links, nodes);
    for (const { nodeAddress, failure } of missed)
      this.context.terminal.show(
        warning(
          'existing',
          `the revocation lists on ${nodeAddress.name} were not updated: ${failure.parts.what}`,
        ),
      );
    return nodes.filter((node) => !missed.some(({ nodeAddress }) => nodeAddress.name === node));
  }

  private async updateEntries(members: readonly MemberState[], state: ClusterState): Promise<void> {
    if (!state.members.some(({ healthy }) => healthy)) return;
    for (const address of this.stored.nodeAddresses)
      if (members.some(({ node }) => node === address.name))
        await updateMemberPeerURL(state, address, this.stored.credentials);
  }

  /** The restart is not refused, because raising the quota needs it and may be the only way to end the alarm. */
  private noteDivergenceRisk({ skipsPermissions, listed }: ClusterState): void {
    if (this.mayDiverge || !skipsPermissions || listed.length < 2) return;
    this.mayDiverge = true;
    this.context.terminal.show(
      warning(
        'emergency',
        `${restartDuringAlarmRisk} if a client sends a forbidden request; their revisions are compared after each restart`,
      ),
    );
  }

  private refuseNewAlarms({ alarms, members }: ClusterState): void {
    if (!members.some(({ healthy }) => healthy)) return;
    this.knownAlarms ??= alarms.map(({ type }) => type);
    const added = alarms.filter(({ type }) => !this.knownAlarms!.includes(type));
    const raised = added.find((alarm) => !isAlarmFromSmallerQuota(alarm, members, this.quotaBytes));
    if (raised !== undefined)
      throw new Failure({
        exit: 'degraded',
        what: `etcd raised the ${raised.type} alarm, so the rolling restart was stopped`,
        next: refusalAdvice.alarmActive().next,
      });
    if (added.length === 0 || this.hasWarned) return;
    this.hasWarned = true;
    this.context.terminal.show(
      warning(
        'existing',
        `etcd raised the NOSPACE alarm and rejects writes, but the data fits the quota; afterward, run: ${coordinator()} alarm disarm NOSPACE`,
      ),
    );
  }

  private async reload(): Promise<void> {
    this.stored = await openMaintenanceContext(this.context.stateDir);
  }
}

/** Waits for etcd's client port to open. Times out after one second, so that the caller notices if etcd has exited. */
function waitForPort({ address, clientPort }: NodeAddress): Promise<boolean> {
  const limits = { clock: system.clock, everyMs: 10, untilMs: system.clock.monotonicMs() + 1_000 };
  return observeUntil(() => etcdNetwork.acceptsConnections(address, clientPort, 1_000), Boolean, limits);
}

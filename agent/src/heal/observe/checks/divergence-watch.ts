/**
 * Watches for members that diverge because only some of them check permissions (see `alarmSkipsPermissions`). An agent
 * can miss a restart, and a snapshot from the leader has the same effect, so every such alarm counts as a risk.
 */
import {
  alarmSkipsPermissions,
  compareRevisions,
  type EtcdAdmin,
  type MemberId,
  type MemberStatus,
} from '@etcd-agent/etcd';
import { fallBackTo } from '@etcd-agent/platform';
import type { AgentHost } from '../../../host/agent-host.js';
import { readOptionalText } from '../../../host/read-optional-text.js';
import type { DivergenceFacts, ObservedState } from '../../plan/observed-state.js';
import type { ClusterObservation } from '../cluster/observe-cluster.js';

/** Intervals between revision comparisons, with and without a reason to expect a difference. */
const suspectMs = 3_000;
const routineMs = 60_000;
/** etcd logs each authentication probe as a failed login, so the result is cached. */
const authMs = 60_000;

interface Voter {
  readonly node: string;
  readonly client: EtcdAdmin;
  readonly status: MemberStatus;
}

interface Poll extends Pick<ObservedState, 'cluster' | 'localNode' | 'hashes'> {
  readonly observation: ClusterObservation;
  readonly refresh: boolean;
  /** See `KeyComparison.matchedMs`. */
  readonly matchedMs: number;
}

export class DivergenceWatch {
  private auth: { readonly atMs: number; readonly isEnabled: boolean } | undefined;
  private difference: { readonly ids: readonly MemberId[]; readonly why: string } | undefined;
  private comparedMs = Number.NEGATIVE_INFINITY;
  private isComparing = false;
  private alarmedMs = Number.NEGATIVE_INFINITY;
  /** The ID of the cluster whose data has not matched since such an alarm, or ''. Undefined until it has been read. */
  private unverifiedId: string | undefined;
  private storedId = '';

  constructor(private readonly host: Pick<AgentHost, 'clock' | 'files' | 'paths' | 'log'>) {}

  async observe(poll: Poll): Promise<DivergenceFacts | undefined> {
    const { cluster, localNode, hashes, observation } = poll;
    if (cluster.kind === 'unknown') return undefined;
    const voters = observation.endpoints.flatMap(({ node, admin, status }): Voter[] =>
      admin !== undefined && status?.isLearner === false && cluster.healthy.includes(status.memberId)
        ? [{ node, client: admin, status }]
        : [],
    );
    if (this.difference?.ids.some((id) => !cluster.inSomeList.includes(id))) this.difference = undefined;
    if (poll.refresh) this.auth = undefined;
    const isAffected = voters.some(({ status }) => alarmSkipsPermissions(status.version));
    const isAlarmed = cluster.alarms.some(({ type }) => type === 'NOSPACE');
    const skipsPermissions = isAffected && isAlarmed && (await this.isAuthEnabled(voters));
    await this.updateRecord(poll, skipsPermissions);

    const isUnverified = this.unverifiedId === localNode.clusterId;
    const intervalMs = isUnverified || hashes.kind === 'differ' ? suspectMs : routineMs;
    const isDue = !this.isComparing && this.nowMs - this.comparedMs >= intervalMs;
    const mayDiffer =
      this.difference !== undefined || new Set(voters.map(({ status }) => status.revision)).size > 1;
    if ((isAffected || isUnverified) && isDue && mayDiffer) void this.compare(voters, isUnverified);
    return { skipsPermissions, isUnverified, revisions: this.difference?.why };
  }

  /** Later writes can make the revisions equal again while the keys still differ, so the alarm is recorded on disk. */
  private async updateRecord({ localNode, matchedMs }: Poll, skipsPermissions: boolean): Promise<void> {
    const { files, paths, log } = this.host;
    if (this.unverifiedId === undefined) {
      // Any read failure counts as a recorded alarm, which is the safe assumption.
      const text = await readOptionalText(files, paths.uncheckedAlarm).catch(
        fallBackTo(localNode.clusterId, log, 'cannot read the recorded alarm'),
      );
      this.storedId = text?.trim() ?? '';
      this.unverifiedId = this.storedId;
    }
    if (skipsPermissions || this.difference !== undefined) {
      this.alarmedMs = this.nowMs;
      this.unverifiedId = localNode.clusterId;
    } else if (matchedMs > this.alarmedMs) this.unverifiedId = '';
    const id = this.unverifiedId;
    if (id === this.storedId) return;
    try {
      if (id === '') await files.remove(paths.uncheckedAlarm);
      else await files.writeAtomic(paths.uncheckedAlarm, `${id}\n`, { mode: 0o600 });
      this.storedId = id;
    } catch (error) {
      log.debug({ err: error }, 'cannot record the alarm; retrying with the next poll');
    }
  }

  private async compare(voters: readonly Voter[], isUnverified: boolean): Promise<void> {
    this.isComparing = true;
    try {
      const result = await compareRevisions(voters);
      const isCompared = (id: MemberId) => voters.some(({ status }) => status.memberId === id);
      if (result.kind === 'equal' && this.difference?.ids.every(isCompared)) this.difference = undefined;
      if (result.kind === 'differ' && (isUnverified || (await this.isAuthEnabled(voters)))) {
        const pair = voters.filter(({ node }) => result.nodes.includes(node));
        this.difference ??= { ids: pair.map(({ status }) => status.memberId), why: result.why };
      }
    } catch (error) {
      this.host.log.warn({ err: error }, 'cannot compare revisions between members');
    } finally {
      this.comparedMs = this.nowMs;
      this.isComparing = false;
    }
  }

  /** If no member responds, assumes that authentication is enabled, which is the safe mistake. */
  private async isAuthEnabled(voters: readonly Voter[]): Promise<boolean> {
    if (this.auth !== undefined && this.nowMs - this.auth.atMs < authMs) return this.auth.isEnabled;
    try {
      const isEnabled = await Promise.any(voters.map(({ client }) => client.isAuthEnabled()));
      this.auth = { atMs: this.nowMs, isEnabled };
      return isEnabled;
    } catch {
      return true;
    }
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}

/** Tracks the local etcd service: its failed starts, its crashes and the time it has spent in its current state. */

import type { MemberId } from '@etcd-agent/etcd';
import type { ServiceExit, ServiceState } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import type { AgentHost } from '../../../host/agent-host.js';
import type { CrashFacts, ExitFacts, LocalEtcdState, ServiceFacts } from '../../plan/observed-state.js';
import { crashFacts, noCrashes, serviceFacts } from './local-facts.js';
import { RecentExits } from './recent-exits.js';

/** A start counts as successful once etcd has been up for this long and is responding. */
const stableUptimeMs = 60_000;

/** How long a crash is reported. */
export const recentCrashMs = 10 * 60_000;

export class ServiceHistory {
  private state:
    | { readonly kind: string; readonly pid: number | undefined; readonly sinceMs: number }
    | undefined;
  private failedStarts = 0;
  private ineffectiveRestarts = 0;
  /** The member ID that the local etcd last reported. */
  private reportedMemberId: MemberId | undefined;
  private crashes = noCrashes;
  /** When this agent noticed each recent crash. Unlike `crashes`, this survives a recovery. */
  private crashTimes: number[] = [];
  /** The unresponsive process that the agent last killed. The service manager counts that exit as a crash. */
  private killedPid: number | undefined;

  /** When etcd last served, on the wall clock. */
  private servedMs = 0;
  private isStartRequested = false;
  private readonly recentExits: RecentExits;

  /** PID of the local etcd process that last responded. */
  servingPid: number | undefined;
  exits: readonly ServiceExit[] = [];

  constructor(private readonly host: AgentHost) {
    this.recentExits = new RecentExits(host);
  }

  async observe(state: ServiceState, { etcd, memberId }: MemberSpec, nowMs: number): Promise<ServiceFacts> {
    const pid = 'pid' in state ? state.pid : undefined;
    const { clock, services, paths, config } = this.host;
    // An explicit start resets `exitsInARow`, so a planned restart does not count.
    const hasExited = this.state?.pid !== undefined && this.state.pid !== pid;
    // A stop does not reset it, and leaves the unit failed if etcd has to be killed.
    const wasStopped = this.state?.kind === 'deactivating' || this.state?.pid === this.killedPid;
    if (hasExited && !wasStopped && 'exitsInARow' in state && (state.exitsInARow ?? 0) > 0)
      this.crashTimes.push(nowMs);
    if (pid === undefined || pid !== this.state?.pid) this.exits = (await services.exits?.()) ?? [];
    this.crashTimes = this.crashTimes.filter((atMs) => nowMs - atMs < recentCrashMs);
    if (this.state === undefined || this.state.kind !== state.kind || this.state.pid !== pid)
      this.state = { kind: state.kind, pid, sinceMs: nowMs };
    const service = serviceFacts(state, services, {
      forMs: nowMs - this.state.sinceMs,
      failedStarts: this.failedStarts,
      ineffectiveRestarts: this.ineffectiveRestarts,
      hasResponded: this.reportedMemberId === memberId,
      wallMs: clock.now().getTime(),
    });
    const crashes = crashFacts(state, clock.now());
    await this.recentExits.observe(etcd.dataDir, service, `${this.state.sinceMs}/${crashes?.inARow}`);
    this.crashes = crashes ?? { ...this.crashes, retryInMs: undefined };
    // The unit has Type=notify, so systemd knows that etcd has served even if this agent started later.
    const wasReady = services.kind === 'systemd' && state.kind === 'active';
    const override = `echo >${shellQuote(paths.diskVerified)} && systemctl start --no-block etcd`;
    this.isStartRequested =
      service.isStartWaiting === true || (this.isStartRequested && state.kind === 'activating');
    return {
      ...service,
      ...(this.isStartRequested && pid !== undefined && { isStartShared: true }),
      ...(config.etcdUser && config.etcdUser !== 'etcd' && { user: config.etcdUser }),
      hasServed: wasReady || (pid !== undefined && pid === this.servingPid),
      ...(services.kind === 'systemd' && { override }),
    };
  }

  /** Clears the failure history once etcd is healthy or has been running for longer than `stableUptimeMs`. */
  noteResponse(own: LocalEtcdState, service: ServiceFacts): void {
    const isActive = service.kind === 'active';
    if (own.kind === 'answers') {
      if (own.healthy) this.servedMs = this.host.clock.now().getTime();
      this.ineffectiveRestarts = 0;
      this.reportedMemberId = own.memberId;
      this.servingPid = this.state?.pid ?? this.servingPid;
      // Several successful restarts in a row must not add up to a long backoff.
      if (own.healthy) this.failedStarts = Math.min(this.failedStarts, 1);
      if (isActive && service.forMs > stableUptimeMs) this.failedStarts = 0;
    }
    if ((own.kind === 'answers' && own.healthy) || (isActive && service.upMs > stableUptimeMs)) {
      this.recentExits.forget();
      this.crashes = noCrashes;
    }
    if (service.kind === 'inactive') this.crashes = noCrashes;
  }

  exitsAndCrashes(): { readonly exits: ExitFacts; readonly crashes: CrashFacts } {
    const sinceMs = this.host.clock.now().getTime() - recentCrashMs;
    const wasOutOfMemory = this.exits.some(({ kind, atMs }) => kind === 'outOfMemory' && atMs > sinceMs);
    const last = this.exits.at(-1);
    const isOutOfMemory = last?.kind === 'outOfMemory' && last.atMs > Math.max(sinceMs, this.servedMs);
    return {
      exits: this.recentExits.facts(),
      crashes: {
        ...this.crashes,
        recent: this.crashTimes.length,
        ...(wasOutOfMemory && { wasOutOfMemory }),
        ...(isOutOfMemory && { isOutOfMemory }),
      },
    };
  }

  /**
   * Records an attempt to start etcd. For backoff purposes, the attempt counts as a failure until etcd has stayed up
   * for `stableUptimeMs`.
   */
  noteStart(): void {
    this.failedStarts += 1;
    this.recentExits.noteStart();
  }

  /** Records that an unresponsive etcd was restarted. */
  noteRestart(): void {
    this.ineffectiveRestarts += 1;
    this.killedPid = this.state?.pid;
  }

  forgetData(): Promise<void> {
    this.crashTimes = [];
    return this.recentExits.forgetData();
  }
}

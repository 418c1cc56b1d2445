/** What this node's etcd has done as a process, from observation to observation: how long it has been so, and which starts did not last. */
import type { MemberId } from '@etcd-agent/etcd';
import type { ServiceState } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { crashFacts, noCrashes, serviceFacts } from './local-facts.js';
import type { CrashFacts, ExitFacts, OwnEtcd, ServiceFacts } from './plan/observed-state.js';
import { RecentExits } from './recent-exits.js';

/** An etcd that has run this long, and answers, was started for good. */
const lastingMs = 60_000;

export class ServiceHistory {
  private state:
    | { readonly kind: string; readonly pid: number | undefined; readonly sinceMs: number }
    | undefined;
  private failedStarts = 0;
  private vainRestarts = 0;
  /** The member as which this node's etcd has answered last. */
  private answeredAs: MemberId | undefined;
  private crashes = noCrashes;
  private readonly recentExits: RecentExits;

  /** The process of this node's etcd that has answered last. */
  servingPid: number | undefined;

  constructor(private readonly host: AgentHost) {
    this.recentExits = new RecentExits(host);
  }

  async observe(state: ServiceState, { etcd, memberId }: MemberSpec, nowMs: number): Promise<ServiceFacts> {
    const pid = 'pid' in state ? state.pid : undefined;
    const { clock, services } = this.host;
    if (this.state === undefined || this.state.kind !== state.kind || this.state.pid !== pid)
      this.state = { kind: state.kind, pid, sinceMs: nowMs };
    const service = serviceFacts(state, services, {
      forMs: nowMs - this.state.sinceMs,
      failedStarts: this.failedStarts,
      vainRestarts: this.vainRestarts,
      hasAnswered: this.answeredAs === memberId,
      wallMs: clock.now().getTime(),
    });
    const crashes = crashFacts(state, clock.now());
    await this.recentExits.observe(etcd.dataDir, service, `${this.state.sinceMs}/${crashes?.inARow}`);
    this.crashes = crashes ?? { ...this.crashes, againInMs: undefined };
    return service;
  }

  /** An etcd that answers, or has run for a while, is no longer judged by how its former runs ended. */
  noteAnswer(own: OwnEtcd, service: ServiceFacts): void {
    const isActive = service.kind === 'active';
    if (own.kind === 'answers') {
      this.vainRestarts = 0;
      this.answeredAs = own.memberId;
      this.servingPid = this.state?.pid ?? this.servingPid;
      if (isActive && service.forMs > lastingMs) this.failedStarts = 0;
    }
    if ((own.kind === 'answers' && own.healthy) || (isActive && service.upMs > lastingMs)) {
      this.recentExits.forget();
      this.crashes = noCrashes;
    }
    if (service.kind === 'inactive') this.crashes = noCrashes;
  }

  ends(): { readonly exits: ExitFacts; readonly crashes: CrashFacts } {
    return { exits: this.recentExits.facts(), crashes: this.crashes };
  }

  /** If it does not last, the next start waits longer. */
  noteStart(): void {
    this.failedStarts += 1;
    this.recentExits.noteStart();
  }

  /** Of an etcd that did not answer. */
  noteRestart(): void {
    this.vainRestarts += 1;
  }

  forgetData(): Promise<void> {
    return this.recentExits.forgetData();
  }
}

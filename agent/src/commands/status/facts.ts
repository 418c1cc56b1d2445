/** The input of `etcd-agent status`. */
import type { EtcdErrorKind, Member, MemberStatus } from '@etcd-agent/etcd';
import type {
  DataDirView,
  JoinToken,
  MemberSpec,
  NodeObservation,
  ServiceStateView,
} from '@etcd-agent/protocol';
import type { CredentialFiles } from '../../certificates/client-certificate.js';
import type { Retirement } from '../../host/state/retirement.js';
import type { StoredIdentity } from '../../host/state/store.js';
import type { AgentActivity } from '../../reconciler/watchdog/activity-report.js';

export interface StatusFacts {
  readonly hostname: string;
  readonly now: Date;
  readonly stateDir: string;
  readonly serviceManager: 'systemd' | 'process';
  /** Undefined if etcd logs to the journal. */
  readonly etcdLog?: string | undefined;
  readonly agentPid: number | undefined;
  readonly identity: Pick<StoredIdentity, 'cluster' | 'node'> | undefined;
  readonly token: Pick<JoinToken, 'node' | 'expiresAt'> | undefined;
  readonly spec: MemberSpec | undefined;
  readonly retirement?: Retirement | undefined;
  /** Whether this host lacks the member's IP address. False for a DNS name, which only the running agent checks. */
  readonly lacksAddress: boolean;
  /** Whether this host also lacks the IP address at which the member was queried. */
  readonly lacksEndpoint?: boolean;
  readonly dataDir: DataDirView | undefined;
  readonly service: ServiceStateView;
  /** Empty if this node has no etcd certificate or knows no endpoint. */
  readonly probes: readonly MemberProbe[];
  readonly certificates: NodeObservation['certificates'];
  /** Undefined unless the running agent has reported it. */
  readonly activity: AgentActivity | undefined;
  /** The unit's last refusal to start etcd: the reason, followed by the remedy on any further lines. */
  readonly startBlocked: string | undefined;
  /** Whether etcd runs on a disk that no agent has verified since the host booted. */
  readonly isUnverified: boolean;
  readonly drain?: { readonly node: string; readonly until: string } | undefined;
  readonly etcdctl: EtcdctlFacts | undefined;
  readonly configProblems: readonly string[];
  readonly stateProblems: readonly {
    readonly id: 'stateDiskUnusable' | 'stateFileDamaged' | 'nodeUnconfigured';
    readonly what: string;
    readonly next: string;
  }[];
}

export interface MemberProbe {
  readonly node: string;
  readonly endpoint: string;
  readonly isLocal: boolean;
  readonly status: MemberStatus | undefined;
  /** Whether a linearizable read succeeded. */
  readonly servesReads: boolean;
  /** The member's local view of the member list. */
  readonly members: readonly Member[] | undefined;
  readonly alarms: readonly string[];
  /** The first request that failed. */
  readonly failure: { readonly kind: EtcdErrorKind; readonly reason: string } | undefined;
}

export interface EtcdctlFacts {
  /** Undefined if etcdctl is not installed. */
  readonly program: string | undefined;
  readonly defaultsToV3: boolean;
  readonly files: CredentialFiles;
  readonly hasProxy: boolean;
  /** Whether the operator's own shell may be unable to read `files`. */
  readonly needsSudo: boolean;
}

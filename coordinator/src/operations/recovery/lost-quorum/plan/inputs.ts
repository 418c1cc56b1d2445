/** Input types for recovery planning: each node's disk report, or the reason it is unavailable. */
import type { DataDamage, DiskReport } from '@etcd-agent/protocol';
import type { MemberConnectivity } from '../../../../cluster/members/plan/tls-failure.js';

export interface ReportedDisk {
  readonly report: DiskReport;
  readonly damage: DataDamage;
}

export type ObservedNode = { readonly name: string } & (
  | ({ readonly kind: 'reported' } & ReportedDisk)
  /** The agent is unreachable. `etcdAnswers` is true if etcd on that node still responds. */
  | {
      readonly kind: 'silent';
      readonly why: string;
      readonly etcdAnswers: boolean;
      readonly isSlow?: boolean;
    }
);

export interface RecoveryInputs {
  readonly cluster: { readonly name: string; readonly clusterId: string };
  /** The observed state of every node that is expected to be a member. */
  readonly nodes: readonly ObservedNode[];
  /** Nodes that served a linearizable read to this coordinator. */
  readonly reads: readonly string[];
  /** The result of connecting to each member. */
  readonly contacts?: readonly MemberConnectivity[];
  /** Unreachable nodes that the operator passed to `--without`. Their data is ignored. */
  readonly givenUp: readonly string[];
  /** The surviving member to recover from, if the operator overrode the recommendation with `--from`. */
  readonly from: string | undefined;
}

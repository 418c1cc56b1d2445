import type { DecisionEvidence } from '@etcd-agent/protocol';

/** Advice for one problem: its likely cause and the commands to run next. */
export interface AdviceEntry {
  /** The likely cause, as one sentence with no trailing period. It should describe the problem rather than the fix. */
  readonly cause: string;
  /**
   * Returns one or more suggested commands, with the most likely fix first. A command may have a `<condition>: `
   * prefix.
   */
  readonly next: (about: AdviceContext) => readonly (string | AdviceStep)[];
  /** True for a rule that repairs a member. If the repair is blocked, the advice still says why it is needed. */
  readonly isRepair?: true;
  /** True for a rule that starts or restarts a failed etcd. */
  readonly isRestart?: true;
}

/** A command that only shows more information. */
export type DiagnosticCommand = 'status' | 'explain' | 'events' | 'check';

export interface AdviceStep {
  readonly text: string;
  /** Set if the step only points to a report, so that the report can avoid suggesting itself. */
  readonly pointsTo?: DiagnosticCommand;
}

/** Values that advice text can refer to. */
export interface AdviceContext {
  readonly node: string;
  /** The node's etcd data directory. Defaults to /var/lib/etcd. */
  readonly dataDir?: string | undefined;
  /** The addresses of all nodes. Without them, a step that needs an address is omitted. */
  readonly nodeAddresses?: readonly Readonly<Record<'name' | 'address' | 'peerAddress', string>>[];
  /** The restore or recovery that the cluster record lists as unfinished. */
  readonly operation?: { readonly resume: string; readonly canUndo: boolean } | undefined;
  /** All nodes that have writes that the cluster lacks. Defaults to `node`. */
  readonly nodesWithLostWrites?: readonly Pick<AdviceContext, 'node' | 'dataDir'>[];
  /** Details from the agent about why it has postponed self-healing. */
  readonly evidence?: DecisionEvidence | undefined;
}

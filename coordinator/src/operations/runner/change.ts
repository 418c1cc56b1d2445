/** The interface that a command implements to change a cluster through the runner. */
import type { Cluster } from '../../cluster/core/open-cluster.js';
import type { Reached } from '../../cluster/link/connect.js';
import type { Operation, OperationPlan } from '../../store/audit/operation.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** Any phase can refuse the change by throwing a Failure. Only `execute` may modify the cluster or the state directory. */
export interface Change<Observed, Plan, Result> {
  /** The command without its arguments, such as `member remove`. */
  readonly action: string;
  /**
   * Marks an emergency request to the agents, which skips the state lock and proceeds even if the audit log cannot be
   * written.
   */
  readonly urgent?: boolean;
  observe(scope: Scope): Promise<Observed>;
  /** Validates the whole request. Must be pure. */
  plan(observed: Observed): Plan;
  /** Summarizes the plan for the prompt and the audit log. Must be pure. */
  outline(plan: Plan, observed: Observed): Outline;
  /**
   * Tests the plan without touching any member. Runs once, even in a dry run. Returns warnings, or undefined if there
   * is nothing to test.
   */
  rehearse?(plan: Plan, observed: Observed): Promise<readonly string[]> | undefined;
  /** Every write must happen inside `operation.step`, which the runner uses to track whether anything has changed. */
  execute(plan: Plan, observed: Observed, operation: Steps): Promise<Result>;
  /** Checks the cluster after the last step. */
  verify?(result: Result, observed: Observed): Promise<void>;
  /** The closing entry in the audit log. The outcome defaults to `ok`. */
  audit?(result: Result): {
    readonly outcome?: 'ok' | 'refused' | 'failed';
    readonly after: Readonly<Record<string, unknown>>;
  };
}

export type Steps = Pick<Operation, 'id' | 'step'>;

/** Resources that the runner releases when the command finishes. */
export interface Scope {
  /** Connects to the agents of these nodes. `mayBeExpired` accepts expired agent certificates, in order to replace them. */
  agents(cluster: Cluster, nodeAddresses: readonly NodeAddress[], mayBeExpired?: boolean): Promise<Reached>;
  defer(release: () => void): void;
}

export interface Outline extends Omit<OperationPlan, 'action' | 'plan'> {
  /**
   * One sentence per step; empty if there is nothing to execute. The steps and the question must be identical after
   * replanning, so they must omit volatile values such as sizes and the current leader.
   */
  readonly steps: readonly string[];
  /** Omitted if the change needs no confirmation. */
  readonly confirmation?: Confirmation | undefined;
  /** The reason why there are no steps, for a refusal that the command reports in its output rather than as a Failure. */
  readonly refusal?: string | undefined;
}

export interface Confirmation {
  readonly question: string;
  /** The cluster name, if the operator has to type it. */
  readonly name?: string;
}

/** Options shared by all commands that change a cluster. */
export interface RunOptions<Observed = never, Plan = never> {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  /** The value of `--confirm`. */
  readonly confirm?: string | undefined;
  /** Renders the plan above the question. Defaults to the numbered steps. */
  readonly preview?: (plan: Plan, observed: Observed) => string;
}

export type Outcome<Observed, Plan, Result> = {
  readonly observed: Observed;
  readonly plan: Plan;
  readonly steps: readonly string[];
  /** Messages for stderr if the change did not run: rehearsal warnings and "nothing was changed". */
  readonly notes: readonly string[];
} & (
  | { readonly kind: 'planned' }
  | { readonly kind: 'nothingToDo' }
  | { readonly kind: 'declined' }
  | { readonly kind: 'done'; readonly result: Result }
);

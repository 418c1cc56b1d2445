/** What a command supplies to the runner in order to change a cluster. */
import type { Cluster } from '../../cluster/core/open-cluster.js';
import type { Reached } from '../../cluster/link/connect.js';
import type { Operation, OperationPlan } from '../../store/audit/operation.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** Any phase refuses by throwing a Failure. Only `execute` may change the cluster or the state directory. */
export interface Change<Observed, Plan, Result> {
  /** The command without its arguments, such as `member remove`. */
  readonly action: string;
  /** An emergency request to agents: it takes no state lock, and proceeds even if the audit log cannot be written. */
  readonly urgent?: boolean;
  observe(scope: Scope): Promise<Observed>;
  /** Pure. Validates the whole request. */
  plan(observed: Observed): Plan;
  /** Pure. The part of the plan that the prompt and the audit log show. */
  outline(plan: Plan, observed: Observed): Outline;
  /** Tries the plan without touching a member, and returns warnings. Runs once, in a dry run too. Undefined if there is nothing to try. */
  rehearse?(plan: Plan, observed: Observed): Promise<readonly string[]> | undefined;
  /** Every write belongs inside `operation.step`: that is how the runner knows whether anything has changed. */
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
   * One sentence per step; empty if there is nothing to execute. Steps and question must be the same when the change is planned
   * again, so they leave out whatever varies by itself, such as sizes and the current leader.
   */
  readonly steps: readonly string[];
  /** Omitted if the change needs no confirmation. */
  readonly confirmation?: Confirmation | undefined;
  /** Why there are no steps, for a refusal that the command reports as a document rather than as a Failure. */
  readonly refusal?: string | undefined;
}

export interface Confirmation {
  readonly question: string;
  /** The cluster name, if the operator has to type it. */
  readonly name?: string;
}

/** The options that all changing commands share. */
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
  /** For stderr, unless the change ran: the warnings of a dry run, and the statement that nothing was changed. */
  readonly notes: readonly string[];
} & (
  | { readonly kind: 'planned' }
  | { readonly kind: 'nothingToDo' }
  | { readonly kind: 'declined' }
  | { readonly kind: 'done'; readonly result: Result }
);

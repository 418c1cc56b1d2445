/** Defines the interface between the change runner and the commands that modify a cluster. */

import type { Warning } from '../../base/advice/warning.js';
import type { AgentConnections } from '../../cluster/link/connect.js';
import type { Cluster } from '../../cluster/record/open-cluster.js';
import type { AuditedOperation, OperationPlan } from '../../store/audit/operation.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/**
 * A cluster change, split into phases. Any phase can refuse the change by throwing a Failure, but only `execute` may
 * modify the cluster or the state directory.
 */
export interface Change<Observed, Plan, Result> {
  /** The command without its arguments, such as `member remove`. Names the change in the lock and the audit log. */
  readonly action: string;
  /** If true, the change interrupts members on purpose, so alerts stay silent while it runs. */
  readonly interruptsMembers: boolean;
  /** If true, the plan names the units that depend on etcd on the outline's nodes. Defaults to `interruptsMembers`. */
  readonly affectsDependents?: boolean;
  /**
   * If `interruptsMembers` is true, the runner refuses a stop that endangers Patroni; see `disconnectClients`. Set this
   * only if the members receive SIGTERM, if the change does its own check, or if it stops no member that serves clients.
   */
  readonly patroniCheck?: 'sigterm' | 'own' | 'notNeeded';
  /**
   * If true, the change waits for automatic maintenance to finish and blocks it until the change ends. Must be false
   * for a repair, which must never wait.
   */
  readonly excludesMaintenance: boolean;
  /**
   * If true, the change takes serving members out of service, so it does not start while a host is drained.
   * With `ofItsNodes`, only a drain of the outline's nodes matters.
   */
  readonly respectsDrain?: true | 'ofItsNodes';
  readonly duringAdoption: AdoptionPolicy;
  /** Every other change is refused once a destruction has begun. */
  readonly destroysCluster?: true;
  /**
   * If true, this is an emergency change. It runs without locking the state directory and proceeds even if the audit
   * log cannot be written.
   */
  readonly urgent?: boolean;
  /** The nodes that count as unreachable if their agents are too old. Any other such agent refuses the change. */
  readonly dispensableAgents?: readonly string[] | 'all';
  /** If true for what it has observed, the change runs even if the agents have a newer copy of the state. */
  endsOutage?(observed: Observed): boolean;
  observe(scope: ResourceScope): Promise<Observed>;
  /** Validates the request and builds the plan. Must have no side effects. */
  plan(observed: Observed): Plan;
  /** Summarizes the plan for the prompt and the audit log. Must be pure. */
  outline(plan: Plan, observed: Observed): ChangeOutline;
  /**
   * Tests the plan without modifying any member. If the plan has any steps, this method is called exactly once, even in
   * a dry run. Returns warnings, or undefined if there is nothing to test. Refuse a foreseeable harm with `refuseHarm`.
   */
  rehearse?(plan: Plan, observed: Observed): Promise<readonly Warning[]> | undefined;
  /**
   * Executes the plan. All writes must happen inside `operation.step`, so that the runner can tell whether anything has
   * changed.
   */
  execute(plan: Plan, observed: Observed, operation: AuditedSteps): Promise<Result>;
  /** Checks the cluster after the last step. */
  verify?(result: Result, observed: Observed): Promise<void>;
  /** Returns the details for the final audit log entry. The outcome defaults to `ok`. */
  audit?(result: Result): {
    readonly outcome?: 'ok' | 'refused' | 'failed';
    readonly after: Readonly<Record<string, unknown>>;
  };
}

/**
 * Whether a change may run before `adopt finish`. Choose `refused` if the change would make `adopt undo` impossible or
 * incomplete. Otherwise, choose `onceTaken` if it needs an agent and the coordinator's own credentials on every member.
 */
export type AdoptionPolicy = 'allowed' | 'onceTaken' | 'refused';

export type AuditedSteps = Pick<AuditedOperation, 'id' | 'step'>;

/** Resources that the runner releases when the command finishes. */
export interface ResourceScope {
  /** Connects to the agents on these nodes. During renewal, set `mayBeExpired` to accept expired certificates. */
  agents(
    cluster: Cluster,
    nodeAddresses: readonly NodeAddress[],
    mayBeExpired?: boolean,
  ): Promise<AgentConnections>;
  defer(release: () => void): void;
}

export interface ChangeOutline extends Omit<OperationPlan, 'action' | 'plan'> {
  /**
   * A one-sentence description of each step, or an empty list if there is nothing to do. The runner recomputes the plan
   * after confirmation and expects the same steps and prompt, so omit volatile values such as sizes and the current
   * leader.
   */
  readonly steps: readonly string[];
  /** The nodes whose members the change removes. */
  readonly removed?: readonly string[];
  /** The confirmation prompt. Omitted if the change needs no confirmation. */
  readonly confirmation?: Confirmation | undefined;
  /** Follows `confirmation`. Its facts may be volatile, so `steps` must identify its subject. */
  readonly separateConfirmation?: SeparateConfirmation | undefined;
  /**
   * Why the change was refused. Set this if the command reports the refusal in its output instead of throwing Failure.
   */
  readonly refusal?: string | undefined;
}

export interface Confirmation {
  readonly question: string;
  /** The cluster name that the operator must type to confirm. Omitted for a yes/no prompt. */
  readonly name?: string;
  /** For a yes/no prompt: the cluster name that `--confirm` must give in addition to `--yes`. */
  readonly nameWithYes?: string;
  /** For a yes/no prompt of a command that has `--confirm`: the name that takes the place of `--yes`. */
  readonly cluster?: string;
  /** If true, a run without a terminal needs no consent, because the change interrupts nothing. */
  readonly isOptional?: boolean;
}

/** A consent that `--yes` and `--confirm` do not give. The operator types `answer`, or passes it to `option`. */
export interface SeparateConfirmation {
  readonly facts: readonly string[];
  /** A verb phrase, such as "move this data aside". */
  readonly action: string;
  readonly answer: string;
  readonly option: string;
  /** The value of `option`. */
  readonly given: string | undefined;
}

/** Options shared by all commands that change a cluster. */
export interface RunChangeOptions<Observed = never, Plan = never> {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  /** The value of `--confirm`. */
  readonly confirm?: string | undefined;
  /**
   * The value of `--disconnect-clients`. A command that stops serving members must define that option, because the
   * runner's refusals print it. Pass `emergency` for a change that no application may block. Defaults to false.
   */
  readonly disconnectClients?: boolean | 'emergency';
  /** Renders the plan that is shown before the confirmation prompt. Defaults to a numbered list of the steps. */
  readonly preview?: (plan: Plan, observed: Observed) => string;
  /** Set if the change is one stage of a larger plan, which is confirmed and reported by `runStages`. */
  readonly stage?: {
    /** Throws Failure if the change's plan exceeds what the operator confirmed. */
    approve(plan: Plan, observed: Observed): void;
    /** Called before each step. */
    onStep(): void;
  };
}

export type ChangeOutcome<Observed, Plan, Result> = {
  readonly observed: Observed;
  readonly plan: Plan;
  readonly steps: readonly string[];
  /** The warnings of the rehearsal. */
  readonly warnings: readonly Warning[];
  /**
   * The messages to print to stderr if the change was not executed. They consist of the warnings, if any, and the
   * "nothing was changed" notice.
   */
  readonly notes: readonly string[];
} & (
  | { readonly kind: 'planned' }
  | { readonly kind: 'nothingToDo' }
  | { readonly kind: 'declined' }
  | { readonly kind: 'done'; readonly result: Result }
);

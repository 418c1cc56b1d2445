/**
 * Runs several changes under one plan and one confirmation. Each stage takes the state lock, plans again and writes its
 * own audit record, but stops if its plan exceeds the confirmed one.
 */
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import { refusalAdvice } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { readClusterRecord } from '../../cluster/record/open-cluster.js';
import { markInterruptedChangeDone } from '../../store/audit/audit-log.js';
import { StateDir } from '../../store/state/state-dir.js';
import type { Change, Confirmation, ResourceScope, RunChangeOptions } from './change.js';
import { isConfirmedByFlags, promptForConfirmation } from './confirm.js';
import { refuseOutdatedState } from './outdated-gate.js';
import { declinedFailure, nothingChangedNotice, runChange, withNothingChangedNotice } from './run-change.js';

export interface ChangeStage {
  readonly name: string;
  /** Replaces the name for the operator, but not in JSON. */
  readonly title?: string;
  /** The dangerous actions that the stage is allowed to take, such as `restart etcd1`. */
  readonly effects: readonly string[];
}

export interface StagedPlan<S extends ChangeStage> {
  readonly stages: readonly S[];
  readonly confirmation: Confirmation;
}

/** Connects a running stage to the confirmed plan. */
export interface StageGuard {
  /** Throws Failure if the operator did not confirm all of these effects. */
  approve(effects: readonly string[]): void;
  /** Must be called before the stage writes anything. */
  onStep(): void;
}

export interface StagedChange<S extends ChangeStage, P extends StagedPlan<S>> {
  /** The audit log actions that are known to be complete if the plan has no stages. */
  readonly actions: readonly string[];
  /** Observes the cluster, validates the whole request and picks the stages. */
  plan(): Promise<P>;
  preview(plan: P): string;
  /** Runs between the confirmation and the first stage. Throws Failure if the plan is outdated. */
  recheck?(plan: P): Promise<void>;
  execute(stage: S, guard: StageGuard): Promise<void>;
}

export type StagedOutcome<P> = {
  readonly plan: P;
  /** The number of stages that completed. */
  readonly done: number;
  readonly hasActed: boolean;
  /** The "nothing was changed" notice, if it applies. */
  readonly notes: readonly string[];
} & (
  | { readonly kind: 'planned' | 'nothingToDo' | 'done' }
  | { readonly kind: 'failed'; readonly error: unknown }
);

/** Throws if the plan is refused or declined. If a stage fails, returns the error with the progress made so far. */
export async function runStages<S extends ChangeStage, P extends StagedPlan<S>>(
  context: CommandContext,
  change: StagedChange<S, P>,
  options: Pick<RunChangeOptions, 'dryRun' | 'yes' | 'confirm'>,
): Promise<StagedOutcome<P>> {
  const refused = (error: unknown) => Promise.reject(withNothingChangedNotice(error));
  await refuseOutdatedState(context, options.dryRun === true).catch(refused);
  const incarnation = await readIncarnation(context.stateDir);
  const plan = await change.plan().catch(refused);
  let done = 0;
  let hasActed = false;
  const progress = () => ({ plan, done, hasActed, notes: hasActed ? [] : [nothingChangedNotice] });
  if (options.dryRun === true) return { kind: 'planned', ...progress() };
  if (plan.stages.length === 0) {
    // The previous run may have been interrupted after its last write, but before it completed its audit record.
    const state = await StateDir.open(context.stateDir);
    for (const action of change.actions) await markInterruptedChangeDone(state, action);
    return { kind: 'nothingToDo', ...progress() };
  }

  context.terminal.show(change.preview(plan));
  const confirm = async () =>
    isConfirmedByFlags(plan.confirmation, options) ||
    (await promptForConfirmation(plan.confirmation, context.terminal));
  if (!(await confirm().catch(refused))) throw declinedFailure();
  if ((await readIncarnation(context.stateDir)) !== incarnation)
    throw withNothingChangedNotice(
      new Failure({
        exit: 'refused',
        what: `another command has replaced the cluster in ${context.stateDir} since the plan was made`,
        ...refusalAdvice.changedConcurrently(),
      }),
    );
  await change.recheck?.(plan).catch(refused);
  for (const stage of plan.stages) {
    try {
      if (context.cancellation.requested) throw new Failure({ exit: 'interrupted', what: 'interrupted' });
      context.terminal.show(`Stage ${done + 1} of ${plan.stages.length}: ${stage.title ?? stage.name}`);
      await change.execute(stage, {
        approve: (effects) => refuseUnconfirmed(stage, effects),
        onStep: () => {
          hasActed = true;
        },
      });
      done += 1;
    } catch (error) {
      return { kind: 'failed', error, ...progress() };
    }
  }
  return { kind: 'done', ...progress() };
}

/** Options that run a change as a stage. `effects` lists the dangerous actions in its plan. */
export function stageRunOptions<O, P>(
  guard: StageGuard,
  effects: (plan: P, observed: O) => readonly string[],
): RunChangeOptions<O, P> {
  return {
    yes: true,
    stage: { approve: (plan, observed) => guard.approve(effects(plan, observed)), onStep: guard.onStep },
  };
}

/** Options for a dry run that is part of planning the stages. */
export const previewRunOptions = { dryRun: true, stage: { approve() {}, onStep() {} } } as const;

/** Calls `observe` with a scope, as a dry run does, without locking the state directory. */
export async function withResourceScope<T>(
  context: CommandContext,
  observe: (scope: ResourceScope) => Promise<T>,
): Promise<T> {
  const change: Change<T, void, void> = {
    action: 'plan',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    observe,
    plan() {},
    outline: () => ({ steps: [] }),
    execute: async () => {},
  };
  return (await runChange(context, change, previewRunOptions)).observed;
}

/** No lock is held at the prompt, so a colleague can destroy the cluster and create another in its place. */
async function readIncarnation(stateDir: string): Promise<string | undefined> {
  const record = await readClusterRecord(StateDir.unchecked(stateDir)).catch(
    ignoreErrors(Failure, FileError),
  );
  return record?.bootstrapId;
}

function refuseUnconfirmed(stage: ChangeStage, effects: readonly string[]): void {
  const added = effects.filter((effect) => !stage.effects.includes(effect));
  if (added.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'the cluster has changed since the plan was made',
    where: added.map((effect) => `not in the confirmed plan: ${effect}`),
    ...refusalAdvice.changedConcurrently(),
  });
}

/** Formats the plan and the progress of a command that runs several stages. */
import type { OutputNote } from '../../base/advice/next-step.js';
import { type ExitCodeName, Failure } from '../../base/failure.js';
import type { StagedOutcome } from '../../operations/runner/run-stages.js';
import { formatFailure } from './format-failure.js';

interface ShownStage {
  readonly name: string;
  readonly title?: string;
  readonly nodes: readonly string[];
  readonly steps: readonly string[];
}

type ShownOutcome = StagedOutcome<{ readonly stages: readonly ShownStage[] }>;

interface StagesDocument {
  readonly outcome: ShownOutcome['kind'];
  readonly changed: boolean;
  readonly stages: readonly (ShownStage & { readonly status: 'done' | 'failed' | 'pending' })[];
  readonly error: string | null;
}

export function stageLines(stages: readonly ShownStage[]): string[] {
  return stages.flatMap(({ name, title = name, steps }, at) => [
    ` ${at + 1}. ${title}`,
    ...steps.map((step) => `      ${step}`),
  ]);
}

/** Every outcome produces the same fields. */
export function stagesDocument(outcome: ShownOutcome): StagesDocument {
  const { plan, done, kind } = outcome;
  const statusAt = (at: number) =>
    at < done ? 'done' : kind === 'failed' && at === done ? 'failed' : 'pending';
  return {
    outcome: kind,
    changed: kind === 'planned' ? plan.stages.length > 0 : outcome.hasActed,
    stages: plan.stages.map(({ name, nodes, steps }, at) => ({ name, status: statusAt(at), nodes, steps })),
    error: outcome.kind === 'failed' ? messageOf(outcome.error) : null,
  };
}

export function failedStageView(
  outcome: ShownOutcome & { readonly kind: 'failed' },
  resume: string,
): { table: string; exit: ExitCodeName; notes: OutputNote[] } {
  const { stages } = stagesDocument(outcome);
  const exit = outcome.error instanceof Failure ? outcome.error.parts.exit : 'failed';
  const labels = { done: 'done', pending: 'pending', failed: exit === 'degraded' ? 'incomplete' : 'failed' };
  return {
    table: stages.map(({ name, status }) => `${name}: ${labels[status]}`).join('\n'),
    exit,
    notes: [formatFailure(outcome.error).text.trimEnd(), ...outcome.notes, `to resume: ${resume}`],
  };
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

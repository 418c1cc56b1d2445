/**
 * Writes a multi-step command's plan, step outcomes and final result to the audit log. Each line is synced to disk
 * before the command continues, so the log shows how far an interrupted command got. See audit-log.ts for the parser.
 */
import { stripStateFlag } from '../../base/advice/suggested-commands.js';
import { system } from '../../base/system.js';
import type { StateDir } from '../state/state-dir.js';
import { auditOutcomeOf, auditUserName } from './audit.js';

type OperationOutcome = 'ok' | 'refused' | 'failed';

/** Details written to the audit log before the operation changes anything. Must not contain secrets. */
export interface OperationPlan {
  /** The command name without arguments, such as `snapshot save`. */
  readonly action: string;
  /** The names of the affected nodes. */
  readonly nodes?: readonly string[];
  /** The planned steps in order, one sentence each. */
  readonly plan?: readonly string[];
  readonly before?: Readonly<Record<string, unknown>>;
  /** The command that resumes this operation after an interruption. Omit if it is not resumable. */
  readonly resume?: string;
  /** The ID of an earlier operation to resume. */
  readonly id?: string;
}

export interface AuditedOperation {
  readonly id: string;
  /** Calls `run` and logs its outcome and duration. Rethrows any error. */
  step<T>(name: string, run: () => Promise<T>): Promise<T>;
  finish(outcome: OperationOutcome, after?: Readonly<Record<string, unknown>>): Promise<void>;
  /**
   * Logs the operation as refused or failed, depending on the error. Never throws, so that a write error (such as a
   * full disk) cannot mask the original error.
   */
  fail(error: unknown, after?: Readonly<Record<string, unknown>>): Promise<void>;
}

export async function beginOperation(
  state: Pick<StateDir, 'append'>,
  begin: OperationPlan,
): Promise<AuditedOperation> {
  const { id = system.randomUUID(), resume, ...plan } = begin;
  const facts = { ...plan, ...(resume === undefined ? {} : { resume: stripStateFlag(resume) }) };
  const line = (entry: Readonly<Record<string, unknown>>) =>
    state.append(JSON.stringify({ at: new Date().toISOString(), operation: id, ...entry }), 'audit.jsonl');
  await line({ event: 'began', by: auditUserName(), ...facts });
  return {
    id,
    async step(name, run) {
      const from = performance.now();
      const ms = () => Math.round(performance.now() - from);
      try {
        const value = await run();
        await line({ event: 'step', step: name, outcome: 'ok', ms: ms() });
        return value;
      } catch (error) {
        await line({ event: 'step', step: name, ...auditOutcomeOf(error), ms: ms() }).catch(() => {});
        throw error;
      }
    },
    finish: (outcome, after) => line({ event: 'ended', outcome, ...(after === undefined ? {} : { after }) }),
    fail: (error, after) =>
      line({ event: 'ended', ...auditOutcomeOf(error), ...(after === undefined ? {} : { after }) }).catch(
        () => {},
      ),
  };
}

type After<T> = (value: T) => Readonly<Record<string, unknown>>;

/** Wraps `run` in an audited operation and logs its result or error. */
export async function runAudited<T>(
  state: StateDir,
  begin: OperationPlan,
  run: (operation: AuditedOperation) => Promise<T>,
  after: After<T> = () => ({}),
): Promise<T> {
  const operation = await beginOperation(state, begin);
  try {
    const value = await run(operation);
    await operation.finish('ok', after(value));
    return value;
  } catch (error) {
    await operation.fail(error);
    throw error;
  }
}

/**
 * Writes single-step actions to the append-only audit log (see operation.ts for multi-step commands). Each entry is one
 * line of JSON, synced to disk, that records the action, who ran it and the outcome.
 */
import { userInfo } from 'node:os';
import { Failure } from '../../base/failure.js';
import type { StateDir } from '../state/state-dir.js';

export interface AuditEntry {
  readonly action: string;
  readonly node?: string;
  readonly outcome: 'ok' | 'refused' | 'failed';
  /** Additional context. Must not contain secrets. */
  readonly detail?: Readonly<Record<string, unknown>>;
}

export async function appendAuditEntry(state: StateDir, entry: AuditEntry): Promise<void> {
  await state.append(
    JSON.stringify({ at: new Date().toISOString(), by: auditUserName(), ...entry }),
    'audit.jsonl',
  );
}

/**
 * Writes a failed command to the audit log. Never throws, so that a write error (such as a full disk) cannot mask the
 * original error.
 */
export async function auditFailure(
  state: StateDir,
  entry: Pick<AuditEntry, 'action' | 'node' | 'detail'>,
  error: unknown,
): Promise<void> {
  const { outcome, why } = auditOutcomeOf(error);
  await appendAuditEntry(state, { ...entry, outcome, detail: { ...entry.detail, why } }).catch(() => {});
}

export function auditOutcomeOf(error: unknown): {
  readonly outcome: 'refused' | 'failed';
  readonly why: string;
} {
  const refused = error instanceof Failure && error.parts.exit === 'refused';
  return {
    outcome: refused ? 'refused' : 'failed',
    why: error instanceof Error ? error.message : String(error),
  };
}

/** Returns the current user name. Under sudo, the result includes the invoking user, for example `ann as root`. */
export function auditUserName(environment: NodeJS.ProcessEnv = process.env): string {
  const { username } = userInfo();
  return environment.SUDO_USER === undefined ? username : `${environment.SUDO_USER} as ${username}`;
}

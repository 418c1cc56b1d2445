/**
 * Detects authentication changes caused by a restore that could not keep the current users, as in an emergency. The
 * coordinator then keeps a copy of the previous settings. It discards the copy when the cluster's settings match it again,
 * or when the operator accepts the new settings by running `auth enable` or `auth disable`.
 */
import * as z from 'zod';
import { coordinator } from '../../base/advice/suggested-commands.js';
import type { Remedy } from '../../base/failure.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { Cluster } from '../record/open-cluster.js';
import { tryReadAuthState } from './auth-state.js';
import { authChanges } from './plan/authentication.js';

const file = ['admin', 'auth.json'] as const;

export const authRecordSchema = z.strictObject({
  enabled: z.boolean(),
  users: z.array(z.strictObject({ name: z.string(), roles: z.array(z.string()) })).optional(),
  /** Set if a restore may have changed the authentication settings. Cleared once the settings are confirmed. */
  unconfirmed: z.literal(true).optional(),
});

export type AuthRecord = z.infer<typeof authRecordSchema>;

export interface AuthDrift {
  /** Set if the restore has disabled authentication. */
  readonly isDisabled?: true;
  readonly changes: readonly string[];
  readonly next: string;
}

export function readAuthRecord(state: StateDir) {
  return state.json(authRecordSchema, ...file);
}

export function confirmAuth(state: StateDir, enabled: boolean): Promise<void> {
  return state.writeJson({ enabled }, ...file);
}

export function saveAuthRecord(state: StateDir, record: AuthRecord): Promise<void> {
  return state.writeJson(record, ...file);
}

/**
 * Reports how a restore changed the authentication settings. Does not query etcd if the settings have already been
 * confirmed. If `confirmIfSame` is true and nothing changed, marks the settings as confirmed. Callers that set this
 * option must hold the state lock.
 */
export async function detectAuthDrift(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  { confirmIfSame = false } = {},
): Promise<AuthDrift | 'unknown' | undefined> {
  const before = await readAuthRecord(cluster.state);
  if (before?.unconfirmed !== true) return undefined;
  if (record?.completedAt === undefined || record.underWay !== undefined) return undefined;
  const current = (await tryReadAuthState(cluster, record)) ?? (await tryReadAuthState(cluster, record));
  if (current === undefined) return 'unknown';
  const changes = authChanges(before, current);
  // Equal names and roles prove nothing about the passwords.
  if (before.enabled && current.enabled && before.users === undefined)
    changes.push('users, passwords and permissions are those of the restored data; repeat any later change');
  if (changes.length > 0)
    return {
      changes: changes.map((change) => `since the restore, ${change}`),
      ...(before.enabled && !current.enabled && { isDisabled: true }),
      ...confirmAuthAdvice(before),
    };
  if (confirmIfSame) await confirmAuth(cluster.state, current.enabled);
  return undefined;
}

/**
 * Suggests the commands that explicitly enable or disable authentication after a restore. `enabled` is true if
 * authentication was enabled before the restore.
 */
function confirmAuthAdvice({ enabled }: { readonly enabled: boolean }): Remedy {
  return {
    next: enabled
      ? `${coordinator()} auth enable   # or "auth disable", to run without authentication`
      : `${coordinator()} auth disable   # or "auth enable", to keep authentication`,
  };
}

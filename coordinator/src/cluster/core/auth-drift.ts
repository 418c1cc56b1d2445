/**
 * etcd stores authentication settings with its data, so a restore replaces them too. The previous settings stay on
 * record until the cluster matches them again, or until `auth enable` or `auth disable` confirms the new ones.
 */
import * as z from 'zod';
import { refusals } from '../../base/advice/refusals.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { Cluster } from './open-cluster.js';
import { authChanges, type KnownAuth } from './plan/authentication.js';
import { tryReadAccess } from './with-access.js';

const file = ['admin', 'auth.json'] as const;

const authRecordSchema = z.strictObject({
  enabled: z.boolean(),
  users: z.array(z.strictObject({ name: z.string(), roles: z.array(z.string()) })).optional(),
  /** A restore may have changed these settings. */
  unconfirmed: z.literal(true).optional(),
});

export interface AuthDrift {
  readonly changes: readonly string[];
  readonly next: string;
}

export function readAuthRecord(state: StateDir) {
  return state.json(authRecordSchema, ...file);
}

export function confirmAuth(state: StateDir, enabled: boolean): Promise<void> {
  return state.writeJson({ enabled }, ...file);
}

/** Returns the settings expected after a restore, ignoring unconfirmed changes from an earlier restore. */
export async function expectedAuth(cluster: Cluster, record: ClusterRecord): Promise<KnownAuth | undefined> {
  const stored = await readAuthRecord(cluster.state);
  return stored?.unconfirmed === true ? stored : ((await tryReadAccess(cluster, record)) ?? stored);
}

export function recordAuthBeforeRestore(state: StateDir, { enabled, users }: KnownAuth): Promise<void> {
  return state.writeJson({ enabled, users, unconfirmed: true }, ...file);
}

/** Queries etcd only after an unconfirmed restore. If `confirmIfSame` is set, the caller must hold the state lock. */
export async function authDrift(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  { confirmIfSame = false } = {},
): Promise<AuthDrift | undefined> {
  const before = await readAuthRecord(cluster.state);
  if (before?.unconfirmed !== true) return undefined;
  const current = await tryReadAccess(cluster, record);
  if (current === undefined) return undefined;
  const changes = authChanges(before, current).map((change) => `since the restore, ${change}`);
  if (changes.length > 0) return { changes, ...refusals.confirmAuth(before) };
  if (confirmIfSame) await confirmAuth(cluster.state, current.enabled);
  return undefined;
}

/** Checks how a restore will change the authentication settings. */
import { type AuthSettings, divergesWithAuth, type EtcdVersion } from '@etcd-agent/etcd';
import { Failure } from '../../../../base/failure.js';
import {
  authChanges,
  authDivergenceWarning,
  type KnownAuthSettings,
} from '../../../../cluster/auth/plan/authentication.js';
import { loginUserMissingAdvice } from './advice.js';

/** Throws Failure if the agents and the coordinator, who log in as `user`, would be locked out of the restored data. */
export function requireLoginUser({ enabled, users }: AuthSettings, user: string | undefined): void {
  if (user === undefined || !enabled) return;
  if (users.some(({ name, roles }) => name === user && roles.includes('root'))) return;
  throw new Failure({
    exit: 'refused',
    what: `the snapshot has authentication enabled but no user ${user} with the root role`,
    ...loginUserMissingAdvice(),
  });
}

/**
 * Returns warnings about differences between the current authentication settings and those in the snapshot. `before` is
 * undefined if neither the cluster nor the state directory can provide the current settings.
 */
export function authWarnings(
  before: KnownAuthSettings | undefined,
  snapshot: AuthSettings,
  etcd: EtcdVersion,
): string[] {
  const { enabled } = snapshot;
  const changes =
    before === undefined
      ? [
          `authentication is ${enabled ? 'enabled' : 'disabled'}; the cluster's current setting could not be read for comparison`,
        ]
      : authChanges(before, snapshot);
  if (enabled) changes.push('users, passwords and permissions revert to those in the snapshot');
  return [
    ...changes.map((change) => `after the restore, ${change}`),
    ...(enabled && divergesWithAuth(etcd) ? [authDivergenceWarning(etcd)] : []),
  ];
}

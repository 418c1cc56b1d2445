/** Warns about how a restore will change the authentication settings. Pure. */
import { type AuthSettings, divergesWithAuth, type EtcdVersion } from '@etcd-agent/etcd';
import { authChanges, divergenceText, type KnownAuth } from '../../../cluster/core/plan/authentication.js';

/** `before` is undefined if the cluster is unreachable and the state directory has no record of the settings. */
export function authWarnings(
  before: KnownAuth | undefined,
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
    ...(enabled && divergesWithAuth(etcd) ? [divergenceText(etcd)] : []),
  ];
}

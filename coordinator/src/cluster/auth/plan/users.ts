/**
 * Tells the users that the coordinator manages from those that an operator created. The mark is a role in etcd itself, so
 * it is right even after a restore, or with an outdated state directory.
 */
import type { Grant } from '../../../store/state/records.js';
import type { EtcdAuthState } from '../auth-state.js';

export type UserOwner = 'none' | 'coordinator' | 'operator';

export function managedRoleOf(user: string): string {
  return `etcd-agent/${user}`;
}

/** The role is created first and deleted last, so it also marks a user whose creation was interrupted. */
export function ownerOf(name: string, { users, roles }: Pick<EtcdAuthState, 'users' | 'roles'>): UserOwner {
  const user = users.find((each) => each.name === name);
  if (user === undefined) return 'none';
  const marks = user.roles.length === 0 ? roles : user.roles;
  return marks.includes(managedRoleOf(name)) ? 'coordinator' : 'operator';
}

/** In sorted order. */
export function rolesOf(name: string, grant: Grant): string[] {
  return grant === 'root' ? [managedRoleOf(name), 'root'] : [managedRoleOf(name)];
}

export function prefixesOf(grant: Grant): readonly string[] {
  return grant === 'root' ? [] : grant;
}

export function grantedText(name: string, grant: Grant): string {
  return `granted: the etcd user ${name} has ${describeGrant(grant)}`;
}

export function describeGrant(grant: Grant): string {
  if (grant === 'root') return 'the root role, which compaction requires';
  return grant.length === 0 ? 'access to no keys' : `read and write access to ${grant.join(', ')}`;
}

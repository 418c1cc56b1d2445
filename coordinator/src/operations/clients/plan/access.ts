/** Who can use etcd while its access control is on. Pure. */
import type { EtcdUser } from '@etcd-agent/etcd';

export interface Application {
  readonly name: string;
  /** By it etcd knows the application; without one it has to give a name and a password. */
  readonly commonName: string | undefined;
}

export interface LockedOut {
  readonly application: string;
  readonly user: string;
  readonly lacks: 'user' | 'role';
  readonly needsPassword: boolean;
}

/** What etcd knows. */
export interface Access {
  readonly users: readonly EtcdUser[];
  /** It has no user without a password. */
  readonly needsPasswords: boolean;
}

/** Applications that etcd would turn away. */
export function lockedOut(
  applications: readonly Application[],
  { users, needsPasswords }: Access,
): LockedOut[] {
  return applications.flatMap(({ name: application, commonName }) => {
    const user = commonName ?? application;
    const known = users.find(({ name }) => name === user);
    if (known !== undefined && known.roles.length > 0) return [];
    // The operator's own: made when access control is switched on.
    if (user === 'root') return [];
    return [
      {
        application,
        user,
        lacks: known === undefined ? 'user' : 'role',
        needsPassword: needsPasswords || commonName === undefined,
      },
    ];
  });
}

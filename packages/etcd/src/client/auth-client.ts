/** Client for managing etcd authentication and users, built on the etcd3 library. */
import { randomBytes } from 'node:crypto';
import { type EtcdVersion, featuresOf } from '../versions/versions.js';
import type { EtcdError } from './admin.js';
import { etcd3Transport, withEtcd3 } from './etcd3-client.js';
import { type EtcdConnection, openRpc, type Rpc } from './rpc.js';

export interface EtcdUser {
  readonly name: string;
  readonly roles: readonly string[];
}

export interface AuthSettings {
  readonly enabled: boolean;
  readonly users: readonly EtcdUser[];
}

/**
 * Creates a client for etcd's auth API. Connections are handled as in `connectEtcd`. Failed calls throw EtcdError.
 * @param oldest the oldest etcd version in the cluster. The client sends only requests that this version supports. Even
 * read-only auth requests are written to the raft log, and a member that does not support a log entry panics every time
 * it starts.
 */
export async function connectAuthClient(
  connection: EtcdConnection,
  oldest: EtcdVersion,
): Promise<EtcdAuthClient> {
  return new EtcdAuthClient(openRpc(connection, await etcd3Transport()), oldest);
}

export class EtcdAuthClient {
  constructor(
    private readonly rpc: Rpc,
    private readonly oldest: EtcdVersion,
  ) {}

  async isOn(): Promise<boolean> {
    if (!featuresOf(this.oldest).tellsAccess) return probeAuth(this.rpc);
    return (await withEtcd3(this.rpc, ({ auth }) => auth.authStatus())).enabled;
  }

  /** Returns a number that increases with every change to a user or role, or undefined before etcd 3.5. */
  async revision(): Promise<string | undefined> {
    if (!featuresOf(this.oldest).tellsAccess) return undefined;
    return (await withEtcd3(this.rpc, ({ auth }) => auth.authStatus())).authRevision;
  }

  users(): Promise<readonly EtcdUser[]> {
    return listUsers(this.rpc);
  }

  /** Whether every user needs a password, even with certificate authentication. True for etcd 3.3 and older. */
  needsPasswords(): boolean {
    return !featuresOf(this.oldest).passwordless;
  }

  /**
   * Creates the root user and role if they are missing; etcd requires both to enable authentication. The root user
   * authenticates by certificate.
   */
  async addRoot(): Promise<void> {
    const root = (await this.users()).find(({ name }) => name === 'root');
    await withEtcd3(this.rpc, async ({ auth }) => {
      const { roles = [] } = await auth.roleList();
      if (!roles.includes('root')) await auth.roleAdd({ name: 'root' });
      const needsPassword = this.needsPasswords();
      if (root === undefined)
        await auth.userAdd({
          name: 'root',
          // The password is random and never stored.
          ...(needsPassword
            ? { password: randomBytes(20).toString('hex') }
            : { options: { no_password: true } }),
        });
      if (root?.roles.includes('root') !== true) await auth.userGrantRole({ user: 'root', role: 'root' });
    });
  }

  enable(): Promise<void> {
    return withEtcd3(this.rpc, async ({ auth }) => void (await auth.authEnable()));
  }

  disable(): Promise<void> {
    return withEtcd3(this.rpc, async ({ auth }) => void (await auth.authDisable()));
  }

  /** Closes the connection. Safe to call more than once. */
  close(): void {
    this.rpc.close();
  }
}

/**
 * Checks whether authentication is enabled by logging in with an empty user name, which cannot exist. Requires quorum.
 * Unlike AuthStatus, which crashes members older than 3.5, a failed login is never written to the raft log.
 */
export function probeAuth(rpc: Rpc): Promise<boolean> {
  return rpc.authenticate({ name: '', password: () => '' }).then(
    () => true,
    (error: EtcdError) => {
      if (error.reason.includes('authentication is not enabled')) return false;
      if (error.reason.includes('authentication failed')) return true;
      throw error;
    },
  );
}

/** Requires the root role if authentication is enabled. */
export function listUsers(rpc: Rpc): Promise<EtcdUser[]> {
  return withEtcd3(rpc, async ({ auth }) => {
    const users: EtcdUser[] = [];
    for (const name of (await auth.userList()).users)
      users.push({ name, roles: (await auth.userGet({ name })).roles });
    return users;
  });
}

/** Client for managing etcd authentication and users, built on the etcd3 library. */
import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { prefixRange, wireRangeEnd } from '../keys/key-range.js';
import { type EtcdVersion, featuresOf } from '../versions/versions.js';
import type { EtcdError } from './admin.js';
import { etcd3Transport, withEtcd3 } from './etcd3-client.js';
import type { Login } from './login-session.js';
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

  isOn(): Promise<boolean> {
    return isAuthEnabled(this.rpc, this.oldest);
  }

  /** Returns a number that increases with every change to a user or role, or undefined before etcd 3.5. */
  async revision(): Promise<string | undefined> {
    if (!featuresOf(this.oldest).tellsAccess) return undefined;
    return (await withEtcd3(this.rpc, ({ auth }) => auth.authStatus())).authRevision;
  }

  users(): Promise<readonly EtcdUser[]> {
    return listUsers(this.rpc);
  }

  roles(): Promise<readonly string[]> {
    return withEtcd3(this.rpc, async ({ auth }) => (await auth.roleList()).roles ?? []);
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

  /** Creates the role if it is missing, and lets it read and write the prefixes. Sends only the necessary changes. */
  async ensureRole(role: string, prefixes: readonly string[], revokesOthers: boolean): Promise<void> {
    const exists = (await this.roles()).includes(role);
    const desired = prefixes.map(rangeOf);
    await withEtcd3(this.rpc, async ({ auth }) => {
      if (!exists) await auth.roleAdd({ name: role });
      const { perm: current = [] } = await auth.roleGet({ role });
      for (const range of desired)
        if (!current.some((each) => isSameRange(each, range)))
          await auth.roleGrantPermission({ name: role, perm: { ...range, permType: 'Readwrite' } });
      for (const each of revokesOthers ? current : [])
        if (!desired.some((range) => isSameRange(each, range)))
          await auth.roleRevokePermission({ role, key: each.key, range_end: each.range_end });
    });
  }

  /** Returns the prefixes that `ensureRole` has granted. */
  async grantedPrefixes(role: string): Promise<string[]> {
    const { perm = [] } = await withEtcd3(this.rpc, ({ auth }) => auth.roleGet({ role }));
    return perm.filter((each) => isSameRange(each, rangeOf(String(each.key)))).map(({ key }) => String(key));
  }

  deleteRole(role: string): Promise<void> {
    return withEtcd3(this.rpc, async ({ auth }) => void (await auth.roleDelete({ role })));
  }

  addUser({ name, password }: Login): Promise<void> {
    return withEtcd3(this.rpc, async ({ auth }) => void (await auth.userAdd({ name, password: password() })));
  }

  deleteUser(name: string): Promise<void> {
    return withEtcd3(this.rpc, async ({ auth }) => void (await auth.userDelete({ name })));
  }

  grantRole(user: string, role: string): Promise<void> {
    return withEtcd3(this.rpc, async ({ auth }) => void (await auth.userGrantRole({ user, role })));
  }

  revokeRole(name: string, role: string): Promise<void> {
    return withEtcd3(this.rpc, async ({ auth }) => void (await auth.userRevokeRole({ name, role })));
  }

  /** Also invalidates the user's tokens. */
  changePassword({ name, password }: Login): Promise<void> {
    return withEtcd3(this.rpc, async ({ auth }) => {
      await auth.userChangePassword({ name, password: password() });
    });
  }

  /** Requires authentication to be enabled. */
  acceptsLogin(login: Login): Promise<boolean> {
    return this.rpc.authenticate(login).then(
      () => true,
      (error: EtcdError) => {
        if (error.reason.includes('authentication failed')) return false;
        throw error;
      },
    );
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

interface PermittedRange {
  readonly key?: Buffer;
  readonly range_end?: Buffer;
}

function rangeOf(prefix: string): Required<PermittedRange> {
  const range = prefixRange(Buffer.from(prefix));
  return { key: Buffer.from(range.from), range_end: Buffer.from(wireRangeEnd(range)) };
}

function isSameRange(a: PermittedRange, b: PermittedRange): boolean {
  return isDeepStrictEqual([a.key, a.range_end], [b.key, b.range_end]);
}

/** Sends only a request that `oldest` supports. Requires quorum. */
export async function isAuthEnabled(rpc: Rpc, oldest: EtcdVersion): Promise<boolean> {
  return featuresOf(oldest).tellsAccess ? (await rpc.call('Auth/AuthStatus')).flag(2) : probeAuth(rpc);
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
    // Each request waits for a raft commit, which concurrent ones share.
    const { users } = await auth.userList();
    return Promise.all(users.map(async (name) => ({ name, roles: (await auth.userGet({ name })).roles })));
  });
}

/**
 * Connects the etcd3 library to a member only while it is needed. An idle agent must have one connection to each member,
 * because the coordinator reports any further connection as an application.
 */
import { type EtcdAdmin, EtcdError, type LockOutcome } from './admin.js';
import { connectEtcd } from './etcd3-admin.js';
import type { EtcdConnection } from './etcd3-client.js';

/** Long enough for consecutive calls to share a connection. */
const lingerMs = 100;

export class OnDemandAdmin {
  private loading: Promise<EtcdAdmin> | undefined;
  private readonly users = new Set<object>();
  private linger: NodeJS.Timeout | undefined;
  private isClosed = false;

  constructor(
    private readonly connection: EtcdConnection,
    private readonly connect = connectEtcd,
  ) {}

  async use<T>(call: (admin: EtcdAdmin) => Promise<T>): Promise<T> {
    const done = this.retain();
    try {
      if (!this.isClosed) this.loading ??= this.connect(this.connection);
      const admin = await this.loading;
      if (this.isClosed || admin === undefined)
        throw new EtcdError('unreachable', this.connection.endpoint, 'the client was closed');
      return await call(admin);
    } finally {
      done();
    }
  }

  /** A held lock keeps the connection open until it is released or its lease expires. */
  lock(key: string, owner: string, ttlSeconds: number): Promise<LockOutcome> {
    return this.use(async (admin) => {
      const outcome = await admin.lock(key, owner, ttlSeconds);
      if (outcome.kind === 'busy') return outcome;
      const done = this.retain();
      let isExpired = false;
      const expiry = setTimeout(() => {
        isExpired = true;
        done();
      }, ttlSeconds * 1_000).unref();
      const release = async () => {
        if (!isExpired) await this.use(() => outcome.release());
        clearTimeout(expiry);
        done();
      };
      return { kind: 'held', release };
    });
  }

  close(): void {
    this.isClosed = true;
    this.disconnect();
  }

  /** Keeps the connection open until the returned function is called. Further calls of that function do nothing. */
  private retain(): () => void {
    const user = {};
    this.users.add(user);
    clearTimeout(this.linger);
    return () => {
      if (this.users.delete(user) && this.users.size === 0)
        this.linger = setTimeout(() => this.disconnect(), lingerMs).unref();
    };
  }

  private disconnect(): void {
    this.loading?.then((admin) => admin.close()).catch(() => {});
    this.loading = undefined;
  }
}

/** Implements {@link MaintenanceClient} with the etcd3 library. */
import type { Etcd3 } from 'etcd3';
import { type EtcdConnection, openEtcd3 } from './etcd3-client.js';
import { asEtcdError } from './etcd3-errors.js';
import type { DatabaseSizes, MaintenanceClient } from './maintenance-client.js';

/** Creates a {@link MaintenanceClient}. Connection behavior and errors are the same as for `connectEtcd`. */
export async function connectMaintenance(connection: EtcdConnection): Promise<MaintenanceClient> {
  return new Etcd3Maintenance(connection.endpoint, await openEtcd3(connection));
}

class Etcd3Maintenance implements MaintenanceClient {
  constructor(
    readonly endpoint: string,
    private readonly client: Etcd3,
  ) {}

  sizes(): Promise<DatabaseSizes> {
    return this.call(async () => {
      const reply = await this.client.maintenance.status();
      // The cast is needed because the library's types omit `dbSizeInUse`. Zero means that etcd did not report it,
      // since a live database is never empty.
      const used = Number((reply as { dbSizeInUse?: string }).dbSizeInUse ?? 0);
      return { fileBytes: Number(reply.dbSize), usedBytes: used === 0 ? undefined : used };
    });
  }

  compact(revision: string, deadlineMs: number): Promise<void> {
    return this.call(async () => {
      await this.client.kv.compact({ revision, physical: true }, { deadline: Date.now() + deadlineMs });
    });
  }

  defragment(deadlineMs: number): Promise<void> {
    return this.call(async () => {
      await this.client.maintenance.defragment({ deadline: Date.now() + deadlineMs });
    });
  }

  close(): void {
    this.client.close();
  }

  private call<T>(run: () => Promise<T>): Promise<T> {
    return asEtcdError(this.endpoint, run);
  }
}

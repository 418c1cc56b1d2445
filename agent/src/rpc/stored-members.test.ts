import { expect, it } from 'vitest';
import type { RpcCallContext } from './call-context.js';
import { maintenanceHandlers } from './handlers/maintenance-handlers.js';

it('the member list for an upgrade is still read after thirty attempts have overlapped commits', async () => {
  let retries = 0;
  const readRange = async () => {
    // Like an overlapped read, a read of an empty file fails with a BoltError.
    if (retries < 30) return new Uint8Array();
    throw new Error('the next attempt was made');
  };
  const context = {
    host: { files: { readRange }, clock: { sleep: async () => retries++ } },
    reconciler: { healer: { spec: async () => ({ etcd: { dataDir: '/var/lib/etcd' } }) } },
  } as unknown as RpcCallContext;

  await expect(maintenanceHandlers['etcd.storedMembers']({}, context)).rejects.toThrow('the next attempt');
});

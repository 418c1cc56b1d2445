import { expect, it } from 'vitest';
import { SnapshotGrants } from '../../backup/transfer/snapshot-grants.js';
import type { RpcCallContext } from '../call-context.js';
import { fakeAgent, restoreOperation } from '../testing/fake-agent.js';
import { snapshotHandlers } from './snapshot-handlers.js';

/** Tries to remove a snapshot while the given operation is active, and returns whether it was removed. */
async function removed(hold: object | undefined): Promise<boolean> {
  let gone = false;
  const store = {
    trial: async () => undefined,
    spec: async () => ({ memberId: 'a', cluster: { bootstrapId: 'b' }, hold }),
  };
  const heal = { read: async () => ({}), journal: async () => undefined };
  const forget = async () => {
    gone = true;
    return { removed: true };
  };
  const context = { host: { store, heal }, snapshots: { forget } } as unknown as RpcCallContext;
  await Promise.resolve(snapshotHandlers['snapshot.forget']({ sha256: 'a'.repeat(64) }, context)).catch(
    (error: unknown) =>
      expect(error).toMatchObject({ kind: 'refused', hint: 'coordinator restore --resume' }),
  );
  return gone;
}

it('no snapshot is removed during an unfinished restore, which may need it to resume', async () => {
  expect(await removed({ id: 'o', kind: 'restore', command: 'coordinator restore --resume' })).toBe(false);
  expect(await removed(undefined)).toBe(true);
});

it.each([0, 4_096])(
  'a peer can read the chunk at offset %i only with its own current grant',
  async (offset) => {
    let nowMs = 0;
    const peer = { role: 'peer', name: 'etcd1', certificateSha256: 'c'.repeat(64) };
    const sha256 = 'a'.repeat(64);
    const chunk = { bytes: 8_192, attachment: new Uint8Array(4_096) };
    const grants = new SnapshotGrants({ monotonicMs: () => nowMs });
    const snapshots = { read: async () => chunk, recordTransfer() {} };
    const read = (caller = peer, requested = sha256) =>
      snapshotHandlers['peer.snapshot']({ sha256: requested, offset }, {
        grants,
        snapshots,
        caller,
      } as never);
    const unauthorised = { kind: 'unauthorised' };

    await expect(read()).rejects.toMatchObject(unauthorised);
    await snapshotHandlers['snapshot.grant']({ sha256, peer, idleMs: 1_000 }, { grants } as never);
    expect(await read()).toBe(chunk);
    await expect(read({ ...peer, name: 'etcd2' })).rejects.toMatchObject(unauthorised);
    await expect(read(peer, 'b'.repeat(64))).rejects.toMatchObject(unauthorised);
    nowMs += 1_000;
    await expect(read()).rejects.toMatchObject(unauthorised);
  },
);

it('an upload saves a new snapshot, but not during a restore or without credentials', async () => {
  const taken: string[] = [];
  let config: object | null = null;
  const { host, call, spec } = fakeAgent({
    schedule: { takeNow: async () => taken.push('snapshot') },
    uploader: { status: async () => ({ config }), uploadNow: async () => [...taken] },
  });
  await expect(call('s3.upload', {})).rejects.toThrow('S3 credentials');
  config = {};
  expect(await call('s3.upload', {})).toEqual(['snapshot']);
  await host.store.saveSpec({ ...spec, hold: restoreOperation });
  await expect(call('s3.upload', {})).rejects.toThrow('is in progress');
  expect(taken).toHaveLength(1);
});

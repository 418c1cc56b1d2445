import { expect, it } from 'vitest';
import type { RpcCallContext } from '../call-context.js';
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

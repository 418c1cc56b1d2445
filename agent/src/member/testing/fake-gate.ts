/** Permits for tests that are not about the decision itself. */
import { Fault } from '@etcd-agent/protocol';
import type { DataPermit, UseReason } from '../../host/plan/data-use.js';

export const testPermit = <R extends UseReason>(reason: R) => reason as DataPermit<R>;
export const permitAnyStart = async () => testPermit('boot');

/** @param refusal returns why a request is refused, if it is */
export function fakeGate(refusal: (reason: UseReason) => string | undefined = () => undefined) {
  async function permit<R extends UseReason>(reason: R): Promise<DataPermit<R>> {
    const why = refusal(reason);
    if (why !== undefined) throw new Fault('refused', why);
    return testPermit(reason);
  }
  return {
    async refuseKnownHazards() {},
    permitStart: permit,
    permitOfflineDefrag: () => permit('defrag'),
    permitOnlineDefrag: async (_assessment: unknown, node: string) => ({
      node,
      data: await permit('defrag'),
    }),
  };
}

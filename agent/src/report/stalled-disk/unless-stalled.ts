/** Keeps the requests of `status` and `check` from waiting for a disk that is known to be stalled. */
import type { Clock } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import type { ActiveConditions } from '../../heal/active-conditions.js';

/** A read usually still succeeds, from the page cache. */
const readMsMax = 3_000;

interface StallContext {
  readonly host: { readonly clock: Pick<Clock, 'sleep'> };
  readonly self: { readonly node: string };
  readonly reconciler: { readonly healer: { readonly conditions: ActiveConditions } };
}

/** Returns the result of `read`, or rejects with a Fault that names the disk. The read is not canceled. */
export function unlessStalled<T>({ host, self, reconciler }: StallContext, read: Promise<T>): Promise<T> {
  const stall = reconciler.healer.conditions.find('diskStalled');
  if (stall === undefined) return read;
  const timeout = host.clock.sleep(readMsMax).then(() => {
    throw new Fault('failed', stall.reason, `coordinator explain ${self.node}`);
  });
  return Promise.race([read, timeout]);
}

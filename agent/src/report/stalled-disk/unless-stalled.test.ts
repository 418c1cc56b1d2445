import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ActiveConditions } from '../../heal/active-conditions.js';
import { unlessStalled } from './unless-stalled.js';

test('a read that hangs fails with the name of the disk, but only during a stall', async () => {
  const conditions = new ActiveConditions({ monotonicMs: () => 0 });
  const context = {
    host: { clock: { sleep: async () => {} } },
    self: { node: 'etcd0' },
    reconciler: { healer: { conditions } },
  };
  expect(await unlessStalled(context, setImmediate('slow'))).toBe('slow');
  conditions.raise('diskStalled', '/dev/vdb is stalled');
  expect(await unlessStalled(context, Promise.resolve('cached'))).toBe('cached');
  await expect(unlessStalled(context, setImmediate('slow'))).rejects.toThrow('/dev/vdb is stalled');
});

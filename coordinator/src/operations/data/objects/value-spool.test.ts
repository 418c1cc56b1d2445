import { expect, it } from 'vitest';
import { testDirectory } from '../../../testing/certified-cluster.js';
import { withValueSpool } from './value-spool.js';

it('returns each value as it was stored, even if the caller reuses its buffer', async () => {
  await withValueSpool(testDirectory(), async (spool) => {
    const buffer = Buffer.from('one');
    const first = spool.store(buffer);
    buffer.write('two');
    expect(String(spool.load(first, 3))).toBe('one');
    spool.store(Buffer.alloc(300_000));
    const last = spool.store(buffer);
    expect(String(spool.load(last, 3))).toBe('two');
    expect(() => spool.load(last, 4)).toThrow('truncated');
  });
});

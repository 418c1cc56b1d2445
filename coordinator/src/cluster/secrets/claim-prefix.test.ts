import { expect, it } from 'vitest';
import { MemoryStateDir } from '../../store/state/memory-state.js';
import { bucketPrefixOwnerId, claimBucketPrefix } from './claim-prefix.js';

it("accepts its own prefix after a CA rotation, and refuses another cluster's", async () => {
  const state = new MemoryStateDir('state', { 'ca/agent-ca.pem': 'first' });
  const marker = Buffer.from(JSON.stringify({ owner: await bucketPrefixOwnerId(state) }));
  const bucket = { destination: { prefix: '' }, get: async () => marker } as never;
  await claimBucketPrefix(state, bucket, 'c1');
  await state.write('rotated', 'ca', 'agent-ca.pem');
  await claimBucketPrefix(state, bucket, 'c1');
  await expect(claimBucketPrefix(new MemoryStateDir('other', {}), bucket, 'c1')).rejects.toThrow(
    'another cluster',
  );
});

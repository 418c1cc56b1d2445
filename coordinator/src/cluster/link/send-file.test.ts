import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { fileChunkBytesMax } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { sendFile } from './send-file.js';

test('an agent gets three chunks at a time, and the whole file after losing a part', async () => {
  const data = randomBytes(6.5 * fileChunkBytesMax);
  const chunks = { handled: 0, pending: 0, pendingMax: 0 };
  let stored = Buffer.of();
  const call = async (method: string, { offset, attachment }: { offset: number; attachment: Buffer }) => {
    if (method !== 'snapshot.binaryPiece') return { received: 0 };
    chunks.pendingMax = Math.max(chunks.pendingMax, ++chunks.pending);
    await setImmediate();
    chunks.pending -= 1;
    if (++chunks.handled === 3) stored = stored.subarray(0, 100);
    if (offset === stored.length) stored = Buffer.concat([stored, attachment]);
    return { received: stored.length };
  };
  const read = async (offset: number, bytes: number) => data.subarray(offset, offset + bytes);
  await sendFile({ call } as never, 'snapshot', { bytes: data.length, read } as never, () => {});
  expect([stored.equals(data), chunks.pendingMax]).toEqual([true, 3]);
});

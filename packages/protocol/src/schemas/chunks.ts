/** Schemas for transferring a file to or from an agent in chunks. Each chunk is written to disk before the next is sent. */
import * as z from 'zod';
import { sha256Schema } from './scalars.js';

/** A chunk must be small enough to fit in one WebSocket message, and to be synced to a slow disk before the RPC times out. */
export const fileChunkBytesMax = 1024 * 1024;

/** A file chunk that starts at `offset`, as raw bytes. `sha256` identifies the file. */
export const binaryChunkSchema = z.strictObject({
  sha256: sha256Schema,
  offset: z.int().min(0),
  attachment: z.custom<Uint8Array>(
    (value) => value instanceof Uint8Array && value.length <= fileChunkBytesMax,
    `must be at most ${fileChunkBytesMax} raw bytes`,
  ),
});
export type BinaryChunk = z.infer<typeof binaryChunkSchema>;

/** The number of bytes received so far. The next chunk must start at this offset. */
export const bytesReceivedSchema = z.strictObject({ received: z.int().min(0) });

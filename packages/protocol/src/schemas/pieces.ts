/** Chunked file transfer over a link, in either direction. Each chunk is written to disk before the next is sent. */
import * as z from 'zod';
import { sha256Schema } from './ids.js';

/**
 * Chunk size before base64 encoding. Small enough to fit easily in a frame and for a slow disk to sync within the call
 * timeout.
 */
export const pieceBytesMax = 1024 * 1024;

const pieceBase64 = z
  .string()
  .max(Math.ceil(pieceBytesMax / 3) * 4)
  .regex(/^[A-Za-z0-9+/]*={0,2}$/, 'is not base64');

/** A chunk starting at `offset` in the file with this hash. */
export const pieceSchema = z.strictObject({
  sha256: sha256Schema,
  offset: z.int().min(0),
  data: pieceBase64,
});
export type Piece = z.infer<typeof pieceSchema>;

/** The number of bytes received so far, which is the offset of the next chunk. */
export const receivedSchema = z.strictObject({ received: z.int().min(0) });

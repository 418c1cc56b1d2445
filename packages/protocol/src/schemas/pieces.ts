/** Chunked file transfer over a link, in either direction. Each chunk is written to disk before the next is sent. */
import * as z from 'zod';
import { sha256Schema } from './ids.js';

/**
 * Chunk size before base64 encoding. A chunk fits easily in a frame, and even a slow disk can sync it within the call
 * timeout.
 */
export const pieceBytesMax = 1024 * 1024;

const pieceBase64 = z
  .string()
  .max(Math.ceil(pieceBytesMax / 3) * 4)
  .regex(/^[A-Za-z0-9+/]*={0,2}$/, 'is not base64');

/** A file chunk that starts at `offset`. `sha256` identifies the file. */
export const pieceSchema = z.strictObject({
  sha256: sha256Schema,
  offset: z.int().min(0),
  data: pieceBase64,
});
export type Piece = z.infer<typeof pieceSchema>;

/** The number of bytes received so far, which is the offset of the next chunk. */
export const receivedSchema = z.strictObject({ received: z.int().min(0) });

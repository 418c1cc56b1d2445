import { BoltError } from '../disk/bolt-page.js';
import { MalformedDataError } from '../protobuf.js';

/** An error handler that turns damage into undefined, and rethrows any other error, such as a failed read. */
export function ifDamaged(error: unknown): undefined {
  if (error instanceof BoltError || error instanceof MalformedDataError) return undefined;
  throw error;
}

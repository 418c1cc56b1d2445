/** The `quota set` command that advice about a full database suggests. */
import { exactSizeText, quotaBytesMax } from '../sizes.js';
import { coordinator } from './suggested-commands.js';

/** Returns the command that doubles the quota, up to the largest size that `quota set` accepts. */
export function doubleQuotaCommand(bytes: number): string {
  return `${coordinator()} quota set ${exactSizeText(Math.min(2 * bytes, quotaBytesMax))}`;
}

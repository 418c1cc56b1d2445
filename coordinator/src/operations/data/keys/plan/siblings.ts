/** A prefix matches bytes, so `/db1` also matches its sibling `/db10/`. */
import type { Override } from '../../../../base/advice/warning.js';

export const slash = 0x2f;

/** Both arguments are escaped. */
export function isOwnPath(path: string, prefix: string): boolean {
  return path === prefix || path === `${prefix}/`;
}

/** Whether a key that starts with the prefix is neither that key nor under its path. */
export function isSiblingKey(key: Uint8Array, prefix: Uint8Array): boolean {
  if (prefix.length === 0 || prefix.at(-1) === slash) return false;
  return key.length > prefix.length && key[prefix.length] !== slash;
}

export function siblingsOverride(isGiven: boolean): Override {
  return { flag: '--with-siblings', isGiven, effect: 'includes the other paths' };
}

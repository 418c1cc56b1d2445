/**
 * Removes the applications' key prefixes from a support bundle. Agents report the largest ones if the data nears the
 * quota. The coordinator removes them, and not the agents, because `status` needs them for its advice.
 */

import { redactForSharing } from '@etcd-agent/platform';
import { keyPrefixListLabel } from '@etcd-agent/protocol';

const removed = '[key prefixes removed]';
const evidenceName = String.raw`prefix\d`;
const evidenceField = new RegExp(`^${evidenceName}$`);
/** Matches a message, an advised command or logged evidence to the end of its line, since a key can contain quotes. */
const prefixes = new RegExp(`(${keyPrefixListLabel}| data list (?=\\S)|"${evidenceName}":).*`, 'g');

export function redactKeyPrefixes(text: string): string {
  return text.replace(prefixes, `$1${removed}`);
}

/** A replacer for `JSON.stringify`, which keeps the document valid. */
export function redactKeyPrefixField(name: string, value: unknown): unknown {
  if (typeof value !== 'string') return value;
  return evidenceField.test(name) ? removed : redactForSharing(redactKeyPrefixes(value));
}

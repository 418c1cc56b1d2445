/** Reports the deleted keys whose layout does not reveal whether they belonged to a Namespace or CRD. */
import { applicationKeyRanges, decodeLatin1, formatKey, kubernetes, walkKeys } from '@etcd-agent/etcd';
import { dataRestoreCommand } from '../../../base/advice/refusals.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { FailoverKeyClient } from '../keys/failover-key-client.js';
import { formatRestoreSourceFlags, type KeyRestoreSource } from '../keys/restore-request.js';
import { keyRangeUnderPrefix } from './live-reader.js';

type Client = Pick<FailoverKeyClient, 'call'>;

const pageKeys = 2_000;
const commandsMax = 20;

/** Reads no values. Omits leased keys, which are never restored. */
export async function listUnparsedKeys(keyClient: Client, root: string, revision: string): Promise<string[]> {
  const found: string[] = [];
  for (const range of applicationKeyRanges(kubernetes.registryPrefixesOf(root).map(keyRangeUnderPrefix))) {
    const pages = walkKeys({ range, revision, limit: () => pageKeys, call: (run) => keyClient.call(run) });
    for await (const { keys } of pages) {
      const unleased = keys.filter(({ lease }) => lease === '0').map(({ key }) => decodeLatin1(key));
      found.push(...unleased.filter((key) => kubernetes.isUnparsedKey(key, root)));
    }
  }
  return found;
}

/** Returns the keys that no longer exist, starting with those that name the target. */
export async function missingUnparsedKeys(
  keyClient: Client,
  { root, name }: kubernetes.CascadeTarget,
  earlier: readonly string[],
): Promise<string[]> {
  if (earlier.length === 0) return [];
  const live = new Set(await listUnparsedKeys(keyClient, root, '0'));
  const rankOf = (key: string): number => (key.split('/').includes(name) ? 0 : 1);
  return earlier.filter((key) => !live.has(key)).sort((a, b) => rankOf(a) - rankOf(b));
}

export function unparsedKeyWarnings(
  selection: KeyRestoreSource & { readonly sourceRevision: string; readonly unparsed?: readonly string[] },
): Warning[] {
  const { unparsed = [], deleted, sourceRevision } = selection;
  if (unparsed.length === 0) return [];
  // The revisions of a deletion cover only the keys that were parsed.
  const source = deleted ? `--until ${sourceRevision}` : formatRestoreSourceFlags(selection);
  const commands = unparsed
    .slice(0, commandsMax)
    .map((key) => `${dataRestoreCommand(formatKey(Buffer.from(key, 'latin1')), true)} ${source}`);
  const lines = [
    `deleted keys with an unknown layout (${unparsed.length}) are not restored; if they belong to this deletion, run:`,
    ...commands,
    ...(unparsed.length > commands.length ? [`(${unparsed.length - commands.length} more)`] : []),
  ];
  return [warning('unknown', lines.join('\n  '))];
}

/** A restore keeps Patroni's configuration as the review read it. The cluster serves until it is stopped, so that can change. */

import type { KeyEdit } from '@etcd-agent/etcd';
import { decodeLatin1, formatKey, parseJsonObject, valueDigest } from '@etcd-agent/etcd';
import { LiveKeyReader } from '../../../cluster/members/live-key-reader.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { LockReport } from './plan/lock-report.js';

type Edited = NonNullable<ClusterRecord['edited']>;

/** Maps each kept `config` key, as a latin1 string, to the digest of its settings. */
export function keptConfigDigests(
  { patroni }: LockReport,
  edits: readonly KeyEdit[],
): Record<string, string> {
  const keys = patroni
    .filter(({ keptKeys }) => keptKeys.includes('config'))
    .map(({ prefix }) => `${prefix}config`);
  const digests: Record<string, string> = {};
  for (const edit of edits)
    if (edit.kind === 'put' && keys.includes(formatKey(edit.key)))
      digests[decodeLatin1(edit.key)] = settingsDigest(edit.value);
  return digests;
}

/** Returns the printable prefixes of the Patroni clusters whose configuration has changed since the review. */
export async function findChangedConfigs(cluster: Cluster, edited: Edited | undefined): Promise<string[]> {
  const digests = edited?.configDigests ?? {};
  const keys = Object.keys(digests);
  const changed: string[] = [];
  if (keys.length === 0) return changed;
  const live = await LiveKeyReader.open(cluster);
  try {
    await live.read(keys, ({ key, value }) => {
      if (settingsDigest(value) !== digests[decodeLatin1(key)])
        changed.push(formatKey(key).slice(0, -'config'.length));
    });
  } finally {
    live.close();
  }
  return changed;
}

/** Ignores the pause, which both the restore and its advice add. */
function settingsDigest(config: Uint8Array): string {
  const { pause: _, ...settings } = parseJsonObject(decodeLatin1(config)) ?? {};
  return valueDigest(Buffer.from(JSON.stringify(settings)));
}

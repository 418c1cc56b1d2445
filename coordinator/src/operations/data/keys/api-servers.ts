/** Finds the keys that a running Kubernetes API server uses. */
import { decodeLatin1, kubernetes, prefixRange } from '@etcd-agent/etcd';
import type { FailoverKeyClient } from './failover-key-client.js';
import { keysAtRevision } from './key-difference.js';
import { parseEscapedKey } from './key-text.js';

/** Narrows escaped prefixes to their watched parts, which are latin1 strings. */
export function findWatchedPrefixes(
  keyClient: FailoverKeyClient,
  prefixes: readonly string[],
): Promise<string[]> {
  return kubernetes.findWatchedPrefixes(
    (prefix) => keysAtRevision(keyClient, prefixRange(Buffer.from(prefix, 'latin1')), '0'),
    prefixes.map((prefix) => decodeLatin1(parseEscapedKey(prefix))),
    Date.now(),
  );
}

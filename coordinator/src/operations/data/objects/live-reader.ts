/** Reads the current Kubernetes objects through the key client. */
import { decodeLatin1, type KeyRange, type kubernetes, prefixRange, walkKeys } from '@etcd-agent/etcd';
import type { FailoverKeyClient } from '../keys/failover-key-client.js';
import { keysAtRevision } from '../keys/key-difference.js';

const pageKeys = 2_000;

export function createLiveObjectReader(keyClient: FailoverKeyClient): kubernetes.LiveKeyReader {
  return {
    read: (key) => keyClient.call((client) => client.read(Buffer.from(key, 'latin1'))),
    entries: (prefix) => keysAtRevision(keyClient, keyRangeUnderPrefix(prefix), '0'),
    async *keys(prefix) {
      const pages = walkKeys({
        range: keyRangeUnderPrefix(prefix),
        revision: '0',
        limit: () => pageKeys,
        call: (run) => keyClient.call(run),
      });
      for await (const { keys } of pages) yield* keys.map(({ key }) => decodeLatin1(key));
    },
  };
}

export function keyRangeUnderPrefix(prefix: string): KeyRange {
  return prefixRange(Buffer.from(prefix, 'latin1'));
}

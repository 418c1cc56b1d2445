/** Reads the current Kubernetes objects through the key client. */
import { type KeyRange, type kubernetes, latin1, prefixRange, walkKeys } from '@etcd-agent/etcd';
import type { FailoverKeyClient } from '../keys/failover-key-client.js';
import { keysAtRevision } from '../keys/key-difference.js';

const pageKeys = 2_000;

export function liveReader(reach: FailoverKeyClient): kubernetes.LiveReader {
  return {
    read: (key) => reach.call((client) => client.read(Buffer.from(key, 'latin1'))),
    entries: (prefix) => keysAtRevision(reach, rangeUnder(prefix), '0'),
    async *keys(prefix) {
      const pages = walkKeys({
        range: rangeUnder(prefix),
        revision: '0',
        limit: () => pageKeys,
        call: (run) => reach.call(run),
      });
      for await (const { keys } of pages) yield* keys.map(({ key }) => latin1(key));
    },
  };
}

export function rangeUnder(prefix: string): KeyRange {
  return prefixRange(Buffer.from(prefix, 'latin1'));
}

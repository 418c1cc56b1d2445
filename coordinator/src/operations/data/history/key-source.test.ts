import { EtcdError } from '@etcd-agent/etcd';
import { expect, it, vi } from 'vitest';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { FakeKeyspace } from '../../../testing/fake-keyspace.js';
import * as pointInTimeModule from '../../backup/history/point-in-time.js';
import * as snapshotFileModule from '../../backup/snapshots/snapshot-file.js';
import * as failoverKeyClientModule from '../keys/failover-key-client.js';
import { type SourceOptions, withKeyRestoreSource } from './key-source.js';

const deleted = { revision: '5', lastRevision: '6' };
const until = { kind: 'revision', revision: 4, typed: '4' } as const;

it.each<[Partial<SourceOptions>, number, string[]]>([
  [{ revision: '4' }, 4, ['4']],
  [{ until }, 4, ['4']],
  [{ until }, 5, ['replay to 4']],
  [{ until, from: 'archive' }, 4, ['replay to 4']],
  [{ deleted }, 4, ['4']],
  [{ deleted, from: 'archive' }, 4, ['replay to 6']],
  [{ deleted }, 5, ['replay to 4', 'replay to 6']],
])('with %j and a compaction at revision %i, the keys come from %j', async (options, compacted, expected) => {
  const { context } = await certifiedCluster();
  const { client, keyClient } = new FakeKeyspace();
  client.count = async (_, revision) => {
    if (revision !== '0' && Number(revision) < compacted) throw new EtcdError('compacted', '', '');
    return { count: 0, revision: '9' };
  };
  vi.spyOn(failoverKeyClientModule, 'openKeyClient').mockResolvedValue(keyClient);
  vi.spyOn(snapshotFileModule, 'readSnapshot').mockResolvedValue(compacted);
  vi.spyOn(pointInTimeModule, 'withPointInTimeSnapshot').mockImplementation(
    (_context, _cluster, request, use) => use({ path: `replay to ${request.until.typed}` } as never),
  );
  const { source } = await withKeyRestoreSource(
    context,
    options as SourceOptions,
    { prefix: Buffer.from('/') },
    async (chosen) => chosen,
  );
  expect('revision' in source ? [source.revision] : [source.path, source.afterPath].filter(Boolean)).toEqual(
    expected,
  );
});

import type { WriteLoad } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { clusterLoadView } from './data-top.js';

it('data top shows rates, marks approximate counts and shortens long keys only in the table', () => {
  const total = { writes: 900, bytes: 4096, sampledWrites: 25, sampledBytes: 10_240 };
  const name = 'k'.repeat(200);
  const row = { ...total, name, truncated: false, user: 'app', otherUsers: true, approximate: true };
  const load: WriteLoad = {
    ...{ sampleMs: 2_000, recentMs: 240_000, firstIndex: '1', lastIndex: '900', total, partial: false },
    operations: { puts: 900, deletes: 0, rangeDeletes: 0, leaseGrants: 0, leaseRevocations: 0 },
    keys: { rows: [row], overflowed: true },
    prefixes: { rows: [], overflowed: false },
    users: { rows: [{ ...row, name: 'app' }], overflowed: false },
  };
  const view = clusterLoadView(
    { members: [], isFull: false, writes: { node: 'etcd1', load }, reads: [], silent: [] },
    600_000,
  );
  expect(view.table).toContain('Recent writes (WAL of etcd1, last 4 min): 4.00 KiB; puts: 900');
  expect(view.table).toMatch(/^12\.5 +5\.00 KiB +900\+ +4\.00 KiB\+ +app and others +k{120}\.\.\.$/m);
  expect(view.document).toMatchObject({ kind: 'DataTop', writes: { keys: { rows: [{ name }] } } });
  expect(view.notes?.join('\n')).toMatch(/etcd1 is not healthy.*approximate/s);
  const writes = { node: 'etcd1', load: { ...load, partial: true } };
  const partial = clusterLoadView({ members: [], isFull: false, writes, reads: [], silent: [] }, 600_000);
  expect(partial.table).toContain('Writes now: unknown');
  expect(partial.notes?.[0]).toContain('etcd1: reading the WAL timed out');
  expect(view.notes?.join()).not.toContain('NOSPACE');
  const blank = {
    node: 'etcd1',
    load: { ...load, keys: { rows: [{ ...row, name: ' ' }], overflowed: false } },
  };
  const full = clusterLoadView({ members: [], isFull: true, writes: blank, reads: [], silent: [] }, 600_000);
  expect(full.notes?.[0]).toContain('NOSPACE alarm is active');
  expect(full.table).toMatch(/ \\x20$/m);
});

import type { DiskReport } from '@etcd-agent/protocol';
import { expect, it } from 'vitest';
import { findUnmanagedData } from './unmanaged-data.js';

function find(change: object, etcd: object = { kind: 'notRunning' }) {
  const data = {
    kind: 'wal',
    clusterId: 'other',
    end: { kind: 'read', term: '5' },
    database: { kind: 'notRead' },
    ...change,
  };
  const record = { clusterId: 'own', previous: [{ bootstrapId: 'b', clusterId: 'previous' }] };
  return findUnmanagedData({ node: 'etcd0', data, etcd } as DiskReport, record);
}

it.each([
  ['a missing WAL', { kind: 'none' }],
  ['data from before a restore', { clusterId: 'previous' }],
  [
    'our own WAL that is damaged in its first term',
    { clusterId: 'own', end: { kind: 'read', term: '1', torn: true } },
  ],
])('%s needs no separate confirmation', (_, change) => {
  expect(find(change)).toEqual([]);
});

it("another cluster's data is found at any term, with the revision that a running etcd reports", () => {
  expect(find({})).toMatchObject([{ isForeign: true, revision: null, isStopped: true }]);
  expect(find({}, { kind: 'answers', revision: '7' })).toMatchObject([{ revision: '7', isStopped: false }]);
});

it('an etcd that does not respond is not considered stopped', () => {
  expect(find({}, { kind: 'silent', why: 'timeout' })).toMatchObject([{ isStopped: false }]);
});

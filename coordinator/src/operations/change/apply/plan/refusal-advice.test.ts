import { expect, test } from 'vitest';
import { refuseDisallowedChanges } from './refuse-changes.js';

const dropped = { path: 'nodes.etcd3', before: 'etcd3', after: null };
const added = { path: 'nodes.new', before: null, after: 'new' };

test.each([
  ['an older file', [dropped], /^coordinator topology +#.*\nor, to remove etcd3.*--remove etcd3$/],
  ['a renamed node', [dropped, added], /nodes.md#rename-a-node/],
  [
    'a new data directory',
    [{ path: 'nodes[0].dataDir', before: '/a', after: '/b' }],
    /change-its-data-directory/,
  ],
])('the refusal of %s names a route that keeps the members', (_, changes, next) => {
  const record = { completedAt: '', unwanted: [] } as never;
  expect(() =>
    refuseDisallowedChanges(changes as never, record, { file: 'cluster.yaml', leaving: [] }),
  ).toThrow(
    expect.objectContaining({ parts: expect.objectContaining({ next: expect.stringMatching(next) }) }),
  );
});

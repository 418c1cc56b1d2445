import { expect, test } from 'vitest';
import { HistoryFile, type HistoryWrite } from '../testing/history-file.js';
import { storedObject } from '../testing/kubernetes-objects.js';
import { LogFilter } from './log-filter.js';

const namespace = '/registry/namespaces/shop';
const pod = '/registry/pods/shop/a';
const deletionOf = (key: string, revision: number) =>
  ({ key: Buffer.from(key), revision, operation: 'delete', value: Buffer.of(), hasLease: false }) as const;

test('the old history is read only when the listing reaches it, and its cascade is still found', async () => {
  const writes: HistoryWrite[] = [
    { key: namespace, value: storedObject('Namespace/shop') },
    { key: pod, value: storedObject('Pod/a') },
    { key: namespace, value: storedObject('Namespace/shop', { isMarked: true }) },
    { key: pod },
    { key: namespace },
    ...Array.from({ length: 60_000 }, () => ({ key: 'other', value: '' })),
    { key: pod, value: storedObject('Pod/a/2') },
    { key: pod },
  ];
  const { readAt } = new HistoryFile(writes);
  const filter = new LogFilter('/registry/', () => false);
  await filter.open(readAt);
  await filter.readPast(readAt, writes.length);
  expect(filter.isPartOfDeletion(deletionOf(pod, 4))).toBe(false);
  await filter.readPast(readAt, 4);
  expect(filter.isPartOfDeletion(deletionOf(pod, 4))).toBe(true);
  expect(filter.deletions(0, 5)).toMatchObject([{ first: 3, last: 3 }]);
});

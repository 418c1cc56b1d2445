import { expect, test } from 'vitest';
import { BackupNode } from '../testing/backup-node.js';
import { refuseDuringOperation, requireOperationSpec } from './operation-spec.js';

test.each([
  ['no operation', undefined],
  ['another restore', { kind: 'restore', id: 'two' }],
  ['an undo with the same ID', { kind: 'undo', id: 'one' }],
])('a step of a restore is refused if %s is in progress', async (_, hold) => {
  const { host } = new BackupNode({ hold });
  await expect(requireOperationSpec(host, 'one', 'restore')).rejects.toMatchObject({ kind: 'refused' });
});

test('other changes are refused only while an operation is in progress', async () => {
  const node = new BackupNode();
  await refuseDuringOperation(node.host);
  node.changeSpec({ hold: { kind: 'restore', id: 'one' } });
  await expect(refuseDuringOperation(node.host)).rejects.toMatchObject({ kind: 'refused' });
  expect(await requireOperationSpec(node.host, 'one', 'restore')).toEqual(node.spec);
});

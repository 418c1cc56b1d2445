import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { findEtcdBinary } from './etcd-binary.js';

test('--etcd accepts an executable file and rejects its directory', () => {
  expect(findEtcdBinary(process.execPath)).toBe(process.execPath);
  expect(() => findEtcdBinary(dirname(process.execPath))).toThrow('is not an executable file');
});

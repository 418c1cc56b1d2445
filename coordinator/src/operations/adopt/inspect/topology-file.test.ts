import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { testDirectory } from '../../../testing/certified-cluster.js';
import { checkTopologyWritable, writeTopology } from './topology-file.js';

it('replaces an existing file only on request, even if it appears after the check', async () => {
  const file = join(testDirectory(), 'cluster.yaml');
  await checkTopologyWritable(file, false);
  writeFileSync(file, 'own');
  await expect(checkTopologyWritable(file, false)).rejects.toThrow('already exists');
  await expect(writeTopology(file, 'new', false)).rejects.toThrow('EEXIST');
  expect(readFileSync(file, 'utf8')).toBe('own');
  await checkTopologyWritable(file, true);
  await writeTopology(file, 'new', true);
  expect(readFileSync(file, 'utf8')).toBe('new');
  await expect(checkTopologyWritable(dirname(file), true)).rejects.toThrow('not a regular file');
});

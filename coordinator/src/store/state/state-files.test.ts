import { expect, it } from 'vitest';
import { MemoryStateDir } from './memory-state.js';
import { readStateFiles, writeStateFiles } from './state-files.js';

it('copies every key and record, and writes the topology last so that a partial copy cannot be opened', async () => {
  const paths = [
    'cluster.yaml',
    'bootstrap.json',
    'backup-key.json',
    's3-owner.json',
    'before-adoption.json',
    'ca/a',
    'admin/a',
    'link/a',
    'nodes/a',
    'tokens/a',
    'cfssl/a',
  ];
  const files = Object.fromEntries(paths.map((path) => [path, path]));
  const copy = new MemoryStateDir('copy', {});
  await writeStateFiles(
    copy,
    await readStateFiles(
      new MemoryStateDir('state', { ...files, 'ca/.tmp': '', 'ca/a.damaged': '', 'commit.json': '' }),
    ),
  );
  expect(await readStateFiles(copy)).toEqual(files);
  expect((await copy.names()).at(-1)).toBe('cluster.yaml');
});

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { inputBytesMax } from '../../../base/input-file.js';
import { certifiedCluster } from '../../../testing/certified-cluster.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import type { CliOptions } from '../../definitions/index.js';
import { adoptTakeHandler } from './adopt.js';
import * as foreignConnectionModule from './foreign-connection.js';

it.each([
  ['cluster.yaml', 'name: other', 'not a topology of cluster c1'],
  ['notes.txt', '', 'not a topology of cluster c1'],
  ['state/cluster.yaml', threeNodeTopology, 'part of the state directory'],
  ['huge.yaml', `${threeNodeTopology}#${'x'.repeat(inputBytesMax)}`, 'not a topology of cluster c1'],
  ['own.yaml', threeNodeTopology, 'the change began'],
])('adopt take overwrites only a topology of its own cluster: %s', async (name, text, message) => {
  const { context, directory } = await certifiedCluster();
  const write = join(directory, name);
  writeFileSync(write, text);
  vi.spyOn(foreignConnectionModule, 'foreignConnectionFromFlags').mockRejectedValue(
    new Error('the change began'),
  );
  await expect(adoptTakeHandler(context, { write } as CliOptions<'adopt take'>)).rejects.toThrow(message);
});

import { expect, test } from 'vitest';
import { bootstrapMemberId, clusterIdOf } from '../ids.js';
import { boltFile } from '../testing/bolt-writer.js';
import { hasFounded, readLineage } from './lineage.js';

const membersOf = (token: string, count = 3) =>
  Array.from({ length: count }, (_, at) => bootstrapMemberId([`https://10.0.0.${at}:2380`], token));
const bucketOf = (ids: string[]) => new Map(ids.map((id) => [id.replace(/^0+/, ''), new Uint8Array(1)]));

test('a database identifies its cluster after every founder was replaced, and not another one at the same addresses', async () => {
  const founders = membersOf('first');
  const content = new Map([
    ['members', bucketOf(membersOf('joined'))],
    ['members_removed', bucketOf(founders)],
  ]);
  const file = boltFile(content, { pageBytes: 4096, perPage: 10, inlineMax: 2 });
  const { memberIds } = await readLineage(async (offset, length) => file.subarray(offset, offset + length));
  expect(hasFounded(memberIds, [clusterIdOf(membersOf('second')), clusterIdOf(founders)])).toBe(true);
  expect(hasFounded(memberIds, [clusterIdOf(membersOf('second'))])).toBe(false);
});

test('the origin of a database with very many members is unknown', () => {
  expect(hasFounded(membersOf('many', 40), [clusterIdOf(membersOf('other'))])).toBeUndefined();
});

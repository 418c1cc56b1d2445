import { expect, test } from 'vitest';
import { parseObjectPath } from '../key-layout.js';
import type { ObjectRemovals } from '../removals.js';
import { findFamilies } from './families.js';

test('a Namespace whose mark was compacted is still the root of its contents', () => {
  const removal = (key: string, revision: number) => ({
    path: parseObjectPath(`/registry/${key}`, '/registry/'),
    kind: 'thing',
    owners: [],
    revision,
    endRevision: revision,
    isComplete: false,
  });
  const namespace = removal('namespaces/x', 9);
  const secret = removal('secrets/x/a', 5);
  const removals = { ofTargets: [namespace], ofOthers: [secret] } as unknown as ObjectRemovals;
  const [family] = findFamilies(removals, () => true).values();
  expect(family?.members).toEqual([namespace, secret]);
});

import { expect, test } from 'vitest';
import { compareSpecs } from './missed-changes.js';

const agent = { name: 'n0', clientURLs: [], certificateSha256: 'a' };
const older = { node: 'n0', generation: 1, etcd: { version: '3.5.16' }, agents: [agent] };

test.each([
  ['an upgrade', { etcd: { version: '3.6.0' }, agents: [{ ...agent, publicKeySha256: 'b' }] }, []],
  ['a setting', { etcd: { version: '3.5.16', snapshotCount: 1 } }, ['the etcd settings']],
  ['a removal', { unwanted: ['n1'] }, ['the nodes']],
  ['a replaced key', { agents: [{ ...agent, certificateSha256: 'b' }] }, ["the agents' certificates"]],
])('%s is described', (_, change, subjects) => {
  expect(compareSpecs(older as never, { ...older, generation: 2, ...change } as never).subjects).toEqual(
    subjects,
  );
});

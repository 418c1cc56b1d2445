import { expect, it } from 'vitest';
import { differences } from './differences.js';
import { changesMembers, notApplicable } from './may-apply.js';
import { parseTopology } from './read.js';

const read = (more: string) =>
  parseTopology(`name: c\nnodes: [{ name: etcd0, address: 10.0.0.1 }]\n${more}`, 'c.yaml', () => '');

it.each(['made', 'running'] as const)('defaultHosts can be changed in the cluster stage "%s"', (stage) => {
  const changes = differences(read('').topology, read('pki: { defaultHosts: [] }').topology);
  expect(changes).toEqual([{ path: 'pki.defaultHosts', before: null, after: [] }]);
  expect([notApplicable(changes, stage), changesMembers(changes)]).toEqual([[], false]);
});

it('warns that listenClient keeps 127.0.0.1 in the certificates', () => {
  const { warnings } = read('etcd: { listenClient: [127.0.0.1] }\npki: { defaultHosts: [nodeName] }');
  expect(warnings.map(({ path }) => path)).toContain('pki.defaultHosts');
});

import { expect, it } from 'vitest';
import { changesMembers, unsupportedChanges } from './changes/change-rules.js';
import { diffTopologies } from './changes/differences.js';
import { parseTopology } from './read.js';

const read = (more: string) =>
  parseTopology(`name: c\nnodes: [{ name: etcd0, address: 10.0.0.1 }]\n${more}`, 'c.yaml', () => '');

it.each(['made', 'running'] as const)(
  'pki.defaultHosts can be changed without affecting the members, before and after bootstrap (stage: %s)',
  (stage) => {
    const changes = diffTopologies(read('').topology, read('pki: { defaultHosts: [] }').topology);
    expect(changes).toEqual([{ path: 'pki.defaultHosts', before: null, after: [] }]);
    expect([unsupportedChanges(changes, stage), changesMembers(changes)]).toEqual([[], false]);
  },
);

it('warns that 127.0.0.1 stays in the certificates if pki.defaultHosts omits it but etcd.listenClient includes it', () => {
  const { warnings } = read('etcd: { listenClient: [127.0.0.1] }\npki: { defaultHosts: [nodeName] }');
  expect(warnings.map(({ path }) => path)).toContain('pki.defaultHosts');
});

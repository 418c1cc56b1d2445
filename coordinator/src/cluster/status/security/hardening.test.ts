import { expect, test } from 'vitest';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { parseTopology } from '../../../store/topology/read.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { type HardeningFacts, hardeningItems } from './hardening.js';

const { topology } = parseTopology(threeNodeTopology, 'c.yaml', () => '');
const cluster = { topology, nodeAddresses: nodeAddressesOf(topology) };
const items = (facts: Partial<HardeningFacts>) =>
  hardeningItems({ cluster, adopted: undefined, certificates: [], caKeyFiles: [], ...facts });

test('if a CA key is found on a host, the advice is to rotate the CA, not to delete a file that other software may use', () => {
  const path = '/etc/kubernetes/cert/ca-key.pem';
  const [item] = items({ caKeyFiles: [{ node: 'etcd0', paths: [path] }] });
  expect(item).toMatchObject({ id: 'caKeyOnHost', what: expect.stringContaining(path) });
  expect(item!.next.join('\n')).toContain('certs rotate-ca');
  expect(item!.next.join('\n')).not.toMatch(/\b(rm|mv|shred|delete)\b/);
});

test.each([
  [undefined, []],
  [{ isOnByDefault: true, hasKeys: false }, ['v2Api']],
  [{ isOnByDefault: false, hasKeys: true }, ['v2Keys', 'v2Api']],
  [{ isOnByDefault: false, hasKeys: null }, ['v2Keys', 'v2Api']],
])('an adopted cluster with the v2 API usage %j gets the hardening recommendations %j', (v2, ids) => {
  expect(items({ v2 }).map(({ id }) => id)).toEqual(ids);
});

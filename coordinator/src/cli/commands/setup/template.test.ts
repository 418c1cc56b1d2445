import { expect, it } from 'vitest';
import type { Failure } from '../../../base/failure.js';
import { parseTopology } from '../../../store/topology/read.js';
import type { TemplateApplication } from '../../../store/topology/short-template.js';
import { topologyTemplate } from '../../../store/topology/template.js';
import { parseTemplateNodes } from '../../../store/topology/template-nodes.js';
import { templateHandler } from './template.js';

const three = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];

async function template(addresses: string[], application?: TemplateApplication, name?: string) {
  const { table = '', notes } = await templateHandler({} as never, {
    addresses,
    name,
    application,
    schema: false,
  });
  return { table, notes: JSON.stringify(notes), ...parseTopology(table, 'cluster.yaml', () => '') };
}

it('three addresses give a production topology without a warning', async () => {
  const { topology, warnings } = await template(three);
  expect(warnings).toEqual([]);
  expect(topology).toMatchObject({
    nodes: three.map((address, at) => ({ name: `etcd${at}`, address })),
    etcd: { install: { from: 'release', version: '3.6.18' }, autoCompactionMode: 'periodic' },
    pki: { key: { algo: 'ecdsa' } },
    healing: { mode: 'heal', stopped: '30m' },
    maintenance: { emergencyRetention: 'auto' },
    snapshots: { every: '6h', continuous: true },
  });
});

it('Patroni gets compaction, and Kubernetes gets watch progress notifications instead', async () => {
  expect((await template(three, 'patroni')).table).toContain('autoCompactionRetention: 8h');
  const { etcd } = (await template(three, 'kubernetes')).topology;
  expect(etcd.autoCompactionRetention ?? etcd.autoCompactionMode).toBeUndefined();
  expect(JSON.stringify(etcd.options)).toMatch(/watch.progress.notify.interval":"5s"/i);
});

it.each([undefined, 'patroni', 'kubernetes'] as const)(
  'nine nodes for %s fit in 30 lines',
  async (application) => {
    const addresses = Array.from({ length: 9 }, (_, at) => `${'a'.repeat(60)}.db${at}.example.org`);
    expect((await template(addresses, application)).table.split('\n').length).toBeLessThanOrEqual(30);
  },
);

it('names, DNS names and IPv6 addresses can be mixed, and stay text', async () => {
  const { topology } = await template([
    'DB1.example.org',
    'etcd0=[fd00::2]',
    'null=fd00::',
    '007=no',
    '10.0.0.5',
  ]);
  expect(topology.nodes).toEqual([
    { name: 'etcd1', address: 'db1.example.org' },
    { name: 'etcd0', address: 'fd00::2' },
    { name: 'null', address: 'fd00::' },
    { name: '007', address: 'no' },
    { name: 'etcd4', address: '10.0.0.5' },
  ]);
});

it('an even number of nodes causes a warning outside the file', async () => {
  const { table, notes } = await template(three.slice(1));
  expect(notes).toContain('use an odd number');
  expect(table).not.toContain('odd');
});

it.each([
  ['10.0.0.1', 'listed twice'],
  ['b=10.0.0.1', 'listed twice'],
  ['a=10.0.0.2', 'listed twice'],
  ['FD00:0::1', 'listed twice'],
  ['10.0.0.256', 'not an IP address'],
  ['10.0.2', 'not an IP address'],
  ['10.0.0.l', 'not an IP address'],
  ['10.0.0.2,10.0.0.1', 'listed twice'],
  ['', 'not an IP address'],
  ['10.0.0.2:2379', 'remove the port ":2379"'],
  ['[fd00::2]:2379', 'remove the port ":2379"'],
  ['fd00:::2', 'such as 10.0.0.1'],
  ['root@db1', 'remove the user "root@" (for ssh, use apply --user)'],
  ['https://db1:2379', 'remove the scheme "https://" and the port ":2379"'],
  ['10.0.0.2/24', 'remove the prefix length "/24"'],
  ['db1\nname: x', 'not an IP address'],
  ['fe80::1%eth0', 'not an IP address'],
  ['b=', 'not an IP address'],
  ['=10.0.0.2', 'the name'],
  ['0.0.0.0', 'not a unicast address'],
  ['localhost', 'loopback'],
])('%j is refused', async (word, message) => {
  const error = await template(['a=10.0.0.1', 'fd00::1', word]).catch((each: Failure) => each);
  expect((error as Failure).parts).toMatchObject({
    exit: 'usage',
    where: [expect.stringContaining(message)],
  });
});

it('without addresses, the annotated file is printed and --for is refused', async () => {
  expect((await template([])).table).toBe(topologyTemplate.trimEnd());
  await expect(template([], 'patroni')).rejects.toThrow('--for requires the addresses');
});

it.each(['prod', '007', 'null', '1e3', 'a'.repeat(63)])(
  '--name %s is the name in both templates',
  async (name) => {
    for (const addresses of [three, []])
      expect((await template(addresses, undefined, name)).topology.name).toBe(name);
  },
);

it('without --name, the cluster is called etcd-cluster', async () => {
  for (const addresses of [three, []]) expect((await template(addresses)).topology.name).toBe('etcd-cluster');
});

it.each(['', 'my cluster', 'prod-', 'a'.repeat(64), 'a\nb: c'])(
  '--name %j is refused with the rule for names',
  async (name) => {
    for (const addresses of [three, []])
      await expect(template(addresses, undefined, name)).rejects.toMatchObject({
        parts: { exit: 'usage', what: expect.stringMatching(/^--name .* use 1 to 63 letters, digits, dots/) },
      });
  },
);

it('--schema refuses --name', async () => {
  const options = { addresses: [], name: 'prod', application: undefined, schema: true };
  await expect(templateHandler({} as never, options)).rejects.toThrow('no --name');
});

it.each([
  [['10.0.0.1,10.0.0.2,10.0.0.3']],
  [['10.0.0.1,', '10.0.0.2,', '10.0.0.3']],
  [['10.0.0.1 10.0.0.2, etcd2=10.0.0.3']],
])('the list %j gives the same topology as three arguments', async (words) => {
  expect((await template(words)).table).toBe((await template(three)).table);
});

it('a topology file with a user in an address names the user too', () => {
  const text = 'name: c\nnodes: [{ name: a, address: root@db1 }]';
  expect(() => parseTopology(text, 'c.yaml', () => '')).toThrow(
    expect.objectContaining({
      parts: expect.objectContaining({ where: [expect.stringContaining('remove the user "root@"')] }),
    }),
  );
});
it('a list of hosts may have Windows line ends and blank lines', () => {
  expect(parseTemplateNodes(['10.0.0.1\r', '\r', 'db=10.0.0.2\r'])).toEqual(
    parseTemplateNodes(['10.0.0.1', 'db=10.0.0.2']),
  );
});

import { linuxFiles, type runProgram } from '@etcd-agent/platform';
import { expect, it } from 'vitest';
import { firewalldFacts } from './firewalld-facts.js';
import { parseZones, zoneForConnection } from './firewalld-zones.js';

/** Formats a zone like `firewall-cmd --list-all-zones`. */
function zone(name: string, settings: Record<string, string> = {}, ...rules: string[]): string {
  const all = { target: 'default', interfaces: '', sources: '', services: 'ssh', ports: '', ...settings };
  const lines = Object.entries(all).map(([key, value]) => `  ${key}: ${value}`);
  return [`${name} (active)`, ...lines, '  rich rules: ', ...rules.map((rule) => `\t${rule}`), '', ''].join(
    '\n',
  );
}

const definitions: Record<string, string> = {
  '/usr/lib/firewalld/services/etcd-server.xml': '<service><port port="2380" protocol="tcp"/></service>',
  '/etc/firewalld/services/control.xml': '<service><include service="etcd-server"/></service>',
};

function inspect(run: typeof runProgram) {
  return firewalldFacts(
    { ...linuxFiles, readText: async (path) => definitions[path] ?? linuxFiles.readText('/nonexistent') },
    {
      dataDir: '/var/lib/etcd',
      listeners: [
        { door: 'peer', host: '203.0.113.1', port: 2380, sources: ['203.0.113.2', '203.0.113.130'] },
      ],
    },
    '198.51.100.1',
    run,
  );
}

async function states(runtime: string, permanent = runtime): Promise<string[]> {
  const facts = await inspect(async (_program, [option]) => {
    const stdout =
      option === '--get-default-zone' ? 'public\n' : option === '--permanent' ? permanent : runtime;
    return { kind: 'exited', code: 0, stdout, stderr: '' };
  });
  return facts!.ports.map(({ zone, state }) => `${zone} ${state}`);
}

const rule = (source: string, action = 'accept') =>
  `rule family="ipv4" source ${source} port port="2380" protocol="tcp" ${action}`;

it.each([
  ['no rule', zone('public'), 'closed'],
  ['the port', zone('public', { ports: '80/tcp 2380/tcp' }), 'open'],
  ['a port range', zone('public', { ports: '2379-2400/tcp' }), 'open'],
  ['only UDP', zone('public', { ports: '2380/udp' }), 'closed'],
  ['a service that includes the port', zone('public', { services: 'control' }), 'open'],
  ['the ACCEPT target', zone('public', { target: 'ACCEPT' }), 'open'],
  ['a rich rule for all nodes', zone('public', {}, rule('address="203.0.113.0/24"')), 'open'],
  ['a rich rule for one node', zone('public', {}, rule('address="203.0.113.130"')), 'closed'],
  ['a rich rule for all other hosts', zone('public', {}, rule('NOT address="203.0.113.0/24"')), 'closed'],
  ['a rich rule that rejects', zone('public', {}, rule('address="203.0.113.0/24"', 'reject')), 'closed'],
])(
  'determines whether a port is open to the other nodes in a firewalld zone with %s',
  async (_, text, state) => {
    expect(await states(text)).toEqual([`public ${state}`]);
  },
);

it('reports a port that is missing from the permanent configuration', async () => {
  expect(await states(zone('public', { ports: '2380/tcp' }), zone('public'))).toEqual(['public runtimeOnly']);
});

it('evaluates each node in the zone of its source address', async () => {
  const text =
    zone('internal', { sources: '203.0.113.0/255.255.255.128' }) + zone('public', { ports: '2380/tcp' });
  expect(await states(text)).toEqual(['internal closed', 'public open']);
});

it('prefers the zone of the interface to the default zone', () => {
  const zones = parseZones(zone('work', { interfaces: 'eth0 eth1' }) + zone('public'));
  expect(
    zoneForConnection(zones, 'public', { source: '203.0.113.2', device: 'eth1', port: 1, services: [] }),
  ).toBe('work');
});

it('reports nothing if firewalld is stopped, and rejects if it fails', async () => {
  const exiting = (code: number) => inspect(async () => ({ kind: 'exited', code, stdout: '', stderr: '' }));
  expect(await exiting(252)).toBeUndefined();
  await expect(exiting(1)).rejects.toThrow();
});

import { expect, test } from 'vitest';
import type { Failure } from '../../../base/failure.js';
import { patronictlHint } from '../../../cluster/patroni/plan/patronictl.js';
import { patroniRegistration } from '../../../testing/patroni.js';
import { type RunningCluster, runningCluster } from '../../../testing/running-cluster.js';
import { guardRebootDowntime, type RebootedHost } from './plan/reboot-downtime.js';
import { restartChange } from './restart-change.js';

test('with authentication, a restart is refused until an older Patroni is paused', async () => {
  const cluster = await runningCluster();
  await cluster.editRecord({ etcdVersion: '3.6.18' });
  cluster.keys.set('/service/db/members/pg1', patroniRegistration('3.0.2'));
  cluster.etcd = {
    isOn: async () => true,
    users: async () => [],
    roles: async () => [],
    needsPasswords: () => false,
  };
  const restart = () =>
    cluster.run(restartChange(cluster.context, { nodes: [] } as never), {
      yes: true,
      disconnectClients: false,
    });
  const { parts } = await restart().catch((error) => error);
  expect(parts.next).toMatch(/patronictl pause --wait db.*patronictl resume --wait db/s);
  expect(cluster.history).toEqual([]);
  cluster.keys.set('/service/db/config', '{"pause":true}');
  expect((await restart()).kind).toBe('done');
});

/** The host n1 has the address 10.0.0.11, and 192.0.2.11 on another network. The first member is the primary. */
async function withPatroni(...hosts: string[]): Promise<RunningCluster> {
  const cluster = await runningCluster();
  for (const [index, host] of hosts.entries())
    cluster.keys.set(`/service/db/members/pg${index}`, patroniRegistration('4.1.6', host));
  cluster.keys.set('/service/db/leader', 'pg0');
  cluster.etcd = {
    isOn: async () => false,
    users: async () => [],
    roles: async () => [],
    needsPasswords: () => false,
  };
  const known: Record<string, string[]> = {
    'db.example': ['192.0.2.11'],
    own: ['127.0.1.1'],
    localhost: ['127.0.0.1'],
  };
  cluster.node('n1').handlers['dns.resolve'] = ({ names }) => ({
    lookups: names.map((name) => ({ name, addresses: known[name] ?? [] })),
    local: ['127.0.0.1', '10.0.0.11', '192.0.2.11', '2001:db8::11'],
  });
  for (const name of ['n0', 'n2'])
    cluster.node(name).handlers['dns.resolve'] = () => ({ lookups: [], local: [] });
  return cluster;
}

async function warningsOf(
  cluster: RunningCluster,
  nodes: string[],
  reboot = true,
  allowDowntime = false,
): Promise<readonly string[]> {
  const request = { nodes, reboot, pending: false, canary: undefined, yes: false, allowDowntime };
  return (await cluster.run(restartChange(cluster.context, request), { dryRun: true })).warnings;
}

async function refusalOf(cluster: RunningCluster, nodes: string[]): Promise<Failure['parts']> {
  const request = { nodes, reboot: true, pending: false, canary: undefined, yes: true };
  const { parts } = await cluster.run(restartChange(cluster.context, request)).catch((error) => error);
  expect(parts.exit).toBe('refused');
  expect(cluster.history).toEqual([]);
  return parts;
}

test.each(['10.0.0.11:5432', '192.0.2.11', '[2001:db8::11]:5432', 'DB.example', 'own'])(
  'a reboot of the host of the primary at %s is refused with the switchover',
  async (host) => {
    const { what, next } = await refusalOf(await withPatroni(host, '10.0.0.12'), ['n1']);
    expect(what).toContain(
      'n1 runs pg0, the primary of Patroni cluster /service/db/; rebooting it causes a failover',
    );
    expect(next).toContain(`# ${patronictlHint}\npatronictl switchover db --candidate pg1\n`);
    expect(next).toMatch(/^or: .* --allow-downtime /m);
  },
);

test('--allow-downtime accepts the failover', async () => {
  expect(await warningsOf(await withPatroni('10.0.0.11', '10.0.0.12'), ['n1'], true, true)).toEqual([
    expect.stringMatching(/^warning: n1 runs pg0, .* causes a failover$/),
  ]);
});

test.each(['10.0.0.12', 'other.example', 'localhost', '127.0.0.1', 'not a host'])(
  "a reboot of a replica's host does not warn about the primary at %s",
  async (host) => {
    expect(await warningsOf(await withPatroni(host, '10.0.0.11'), ['n1'])).toEqual([]);
  },
);

test("a restart of etcd on the primary's host causes no failover", async () => {
  expect(await warningsOf(await withPatroni('10.0.0.11', '10.0.0.12'), ['n1'], false)).toEqual([]);
});

test("if every replica's host reboots too, the switchover comes between two reboots", async () => {
  expect((await refusalOf(await withPatroni('10.0.0.11', '10.0.0.12', '10.0.0.10'), [])).next).toMatch(
    /restart n0 n2 --reboot\npatronictl switchover db\n.* restart n1 --reboot$/m,
  );
});

test('without a replica, or while Patroni is paused, the refusal announces downtime instead of a failover', async () => {
  const cluster = await withPatroni('10.0.0.11', '10.0.0.12');
  cluster.keys.set('/service/db/config', '{"pause":true}');
  expect((await refusalOf(cluster, ['n1'])).what).toContain('paused, so the database is down');
  cluster.keys.delete('/service/db/members/pg1');
  expect((await refusalOf(cluster, ['n1'])).what).toContain('no other host runs a replica');
});

test.each([1, 2])('a reboot in a cluster of %d members needs --allow-downtime', (memberCount) => {
  const facts = { memberCount, clusters: [], hosts: [{ nodeAddress: { name: 'n0' } } as RebootedHost] };
  expect(() => guardRebootDowntime(facts, false)).toThrow('etcd is down until each host returns');
  expect(guardRebootDowntime(facts, true)).toHaveLength(1);
});

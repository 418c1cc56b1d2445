import { expect, test } from 'vitest';
import { patronictlHint } from '../../../cluster/patroni/plan/patronictl.js';
import { patroniRegistration } from '../../../testing/patroni.js';
import { type RunningCluster, runningCluster } from '../../../testing/running-cluster.js';
import { restartChange } from './restart-change.js';

test('with authentication, a restart says to pause an older Patroni, and is not refused', async () => {
  const cluster = await runningCluster();
  await cluster.editRecord({ etcdVersion: '3.6.18' });
  cluster.keys.set('/service/db/members/pg1', patroniRegistration('3.0.2'));
  cluster.etcd = { isOn: async () => true, users: async () => [], needsPasswords: () => false };
  const { kind, warnings } = await cluster.run(restartChange(cluster.context, { nodes: [] } as never));
  expect(kind).toBe('done');
  expect(warnings.join()).toMatch(
    /pg1 3.0.2[\s\S]*patronictl pause --wait db[\s\S]*patronictl resume --wait db/,
  );
});

/** The host n1 has the address 10.0.0.11, and 192.0.2.11 on another network. The first member is the primary. */
async function withPatroni(...hosts: string[]): Promise<RunningCluster> {
  const cluster = await runningCluster();
  for (const [index, host] of hosts.entries())
    cluster.keys.set(`/service/db/members/pg${index}`, patroniRegistration('4.1.6', host));
  cluster.keys.set('/service/db/leader', 'pg0');
  cluster.etcd = { isOn: async () => false, users: async () => [], needsPasswords: () => false };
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
): Promise<readonly string[]> {
  const request = { nodes, reboot, pending: false, canary: undefined, yes: false };
  return (await cluster.run(restartChange(cluster.context, request), { dryRun: true })).warnings;
}

test.each(['10.0.0.11:5432', '192.0.2.11', '[2001:db8::11]:5432', 'DB.example', 'own'])(
  'a reboot of the host of the primary at %s announces the failover, and prints the switchover',
  async (host) => {
    expect(await warningsOf(await withPatroni(host, '10.0.0.12'), ['n1'])).toEqual([
      [
        'warning: n1 runs pg0, the primary of Patroni cluster /service/db/; rebooting it causes a failover',
        '  switch over to pg1 first:',
        '    patronictl switchover db --candidate pg1',
        `  ${patronictlHint}`,
      ].join('\n'),
    ]);
  },
);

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
  expect((await warningsOf(await withPatroni('10.0.0.11', '10.0.0.12', '10.0.0.10'), [])).join()).toMatch(
    /restart n0 n2 --reboot\n +patronictl switchover db\n.* restart n1 --reboot$/m,
  );
});

test('without a replica, or while Patroni is paused, the warning announces downtime instead of a failover', async () => {
  const cluster = await withPatroni('10.0.0.11', '10.0.0.12');
  cluster.keys.set('/service/db/config', '{"pause":true}');
  expect((await warningsOf(cluster, ['n1'])).join()).toMatch(/paused, so the database is down.*switchover/s);
  cluster.keys.delete('/service/db/members/pg1');
  expect((await warningsOf(cluster, ['n1'])).join()).toMatch(/no other host runs a replica, .* returns$/);
});

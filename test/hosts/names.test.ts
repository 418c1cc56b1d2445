/** Tests DNS names as node addresses and a separate peer network on booted hosts, while an application writes. */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ClientApplication } from './lab/application.js';
import { mustRun, pollUntil } from './lab/commands.js';
import { type DnsRecords, setClientRecords, setHostRecords } from './lab/dns-records.js';
import { installEtcdctl } from './lab/etcd-packages.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  eventsSince,
  healStatus,
  runPreflightCheck,
  slowThreshold,
  startAgents,
  waitForHealthyCluster,
} from './lab/operator.js';
import { type HostName, hostAddresses, hostNames, networkNamespaceOf, runDir } from './lab/paths.js';

const nameOf = (host: HostName) => `${host}.lab.test`;
const peerAddressOf = (host: HostName) => hostAddresses[host].replace('192.168.124.', '192.168.125.');
const records: DnsRecords = Object.fromEntries(hostNames.map((host) => [nameOf(host), hostAddresses[host]]));
const hangMs = 5_000;

await hostSuite(
  (host) => {
    setHostRecords(host, records);
    installEtcdctl(host);
  },
  defineTests,
  // Debian 13 has etcd 3.5.16, on which a peer address cannot be changed.
  { equip: () => agentFromPackage, release: 'bookworm' },
);

function defineTests(lab: Lab): void {
  const [first, second, third] = lab.hosts as [LabHost, LabHost, LabHost];
  const file = join(runDir, 'cluster.yaml');
  let application: ClientApplication | undefined;
  afterAll(() => application?.close());

  function writeTopology(
    change: (host: HostName) => object = () => ({}),
    added: readonly object[] = [],
  ): void {
    const topology = {
      name: 'named',
      nodes: [...hostNames.map((name) => ({ name, address: nameOf(name), ...change(name) })), ...added],
      etcd: { heartbeatInterval: 500, electionTimeout: 2500 },
      healing: { watch: '1s', hang: `${hangMs}ms`, hangUptime: '3s', hold: '0s', slowThreshold },
      pki: { key: { algo: 'ecdsa', size: 256 } },
    };
    writeFileSync(file, JSON.stringify(topology));
  }

  async function succeeds(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await lab.coordinator(args, { timeoutMs: 300_000 });
    expect(code, stderr).toBe(0);
    return stdout + stderr;
  }

  const apply = () => lab.coordinator(['apply', '-f', file, '--no-converge', '--yes']);
  const confs = () => lab.hosts.map((host) => readFileSync(host.path('/etc/etcd/etcd.conf'), 'utf8'));
  const etcdPid = (host: LabHost) => host.must('systemctl', 'show', '--value', '-p', 'MainPID', 'etcd');

  async function expectAllWrites(): Promise<void> {
    for (const host of lab.hosts) expect(await application!.missingOn(host), host.name).toEqual([]);
  }

  async function wipeIsRepaired(host: LabHost): Promise<void> {
    const before = await waitForHealthyCluster(lab);
    rmSync(host.path('/var/lib/etcd/default.etcd/member/wal'), { recursive: true });
    await pollUntil(`${host.name} has a new member ID`, 120_000, async () => {
      const id = (await waitForHealthyCluster(lab))[host.name];
      return id === before[host.name] ? { notYet: id! } : { value: id };
    });
    await expectAllWrites();
  }

  /** Waits until the agent has reported the DNS failure for long enough that it would have restarted a hung etcd. */
  async function outlastsHang(host: LabHost): Promise<void> {
    await pollUntil(`${host.name} reports the DNS failure`, 90_000, async () => {
      const waiting = (await healStatus(lab)).find(({ node }) => node === host.name)?.waiting ?? [];
      return waiting.some(({ rule }) => rule === 'dnsFailure')
        ? { value: true }
        : { notYet: JSON.stringify(waiting) };
    });
    await new Promise((resolve) => setTimeout(resolve, 2 * hangMs));
  }

  beforeAll(async () => {
    setClientRecords(records);
    writeTopology();
    await succeeds('init', '-f', file);
    await startAgents(lab);
  });

  test("bootstrap is refused if a node's DNS name does not resolve, resolves to loopback or resolves differently between hosts", async () => {
    const { [nameOf('etcd1')]: _, ...incomplete } = records;
    setHostRecords(first, incomplete);
    setHostRecords(second, { ...records, [nameOf('etcd1')]: '127.0.1.1' });
    setHostRecords(third, { ...records, [nameOf('etcd0')]: hostAddresses.etcd1 });
    const { findings } = await runPreflightCheck(lab);
    expect(findings.filter((each) => each.check === 'dns')).toMatchObject([
      { node: 'etcd0', result: 'fail', next: expect.stringContaining('getent ahosts etcd1.lab.test') },
      { node: 'etcd1', result: 'fail', next: expect.stringContaining('/etc/hosts') },
      { node: 'etcd2', result: 'fail', next: expect.stringContaining('getent ahosts etcd0.lab.test') },
    ]);
    setHostRecords(first, records);
    setHostRecords(third, records);
    await lab.expect(6, 'bootstrap', '--yes');
    expect(lab.hosts.filter((host) => existsSync(host.path('/etc/etcd/etcd.conf')))).toEqual([]);
  });

  test('a cluster with DNS names bootstraps, and a wiped member is repaired', async () => {
    setHostRecords(second, records);
    expect(await succeeds('bootstrap', '--yes')).toContain('https://etcd0.lab.test:2379');
    for (const host of lab.hosts) host.address = nameOf(host.name);
    application = new ClientApplication(lab);
    await application.waitForWrite(third);
    await wipeIsRepaired(third);
    // The agents and etcd's own gateway are not mistaken for applications.
    const plan = await succeeds('member', 'remove', 'etcd0', '--disconnect-clients', '--dry-run');
    expect(plan.match(/\S+(?= is connected to)/g)).toEqual(['192.168.124.2']);
  });

  test('a DNS outage or a changed record causes no restart and no repair', async () => {
    const ids = await waitForHealthyCluster(lab);
    const pids = await lab.onAll(etcdPid);
    const sinceMs = Date.now();
    // A restarted agent has no open connection to its etcd. With the changed record, it still reaches the other members.
    setHostRecords(first, {});
    for (const host of [second, third])
      setHostRecords(host, { ...records, [nameOf('etcd1')]: '192.168.124.99' });
    await lab.onAll((host) => host.must('systemctl', 'restart', 'etcd-agent'));
    await Promise.all([outlastsHang(first), outlastsHang(second)]);
    await lab.expect(6, 'restart', '--yes');

    // Only the record of one node is missing, so its agent sees a healthy quorum and an etcd that does not answer.
    const { [nameOf('etcd2')]: _, ...incomplete } = records;
    for (const host of lab.hosts) setHostRecords(host, incomplete);
    await lab.onAll((host) => host.must('systemctl', 'restart', 'etcd-agent'));
    await outlastsHang(third);
    await application!.waitForWrite(third);

    for (const host of lab.hosts) setHostRecords(host, records);
    await pollUntil('no agent is waiting', 60_000, async () => {
      const waiting = (await healStatus(lab)).flatMap((each) => each.waiting);
      return waiting.length === 0 ? { value: true } : { notYet: JSON.stringify(waiting) };
    });
    expect(await waitForHealthyCluster(lab)).toEqual(ids);
    expect(await Promise.all(lab.hosts.map(etcdPid)), JSON.stringify(eventsSince(lab, sinceMs))).toEqual(
      pids,
    );
  });

  test('the apply command refuses an unusable peer address or DNS name, and changes nothing', async () => {
    const before = confs();
    const refused = async (change: (host: HostName) => object) => {
      writeTopology(change);
      const { code, stderr } = await apply();
      expect(code, stderr).toBe(6);
      expect(confs()).toEqual(before);
      return stderr;
    };
    const onFirst = (peerAddress: string) => (host: HostName) => (host === 'etcd0' ? { peerAddress } : {});
    expect(await refused(onFirst('typo.lab.test'))).toContain('getent ahosts typo.lab.test');
    expect(await refused(onFirst(peerAddressOf('etcd0')))).toContain(peerAddressOf('etcd0'));
    writeTopology(undefined, [{ name: 'etcd3', address: 'typo.lab.test' }]);
    expect(await apply()).toMatchObject({ code: 6, stderr: expect.stringContaining('getent ahosts typo') });
    await addPeerNetwork();
    // The other members would connect from the peer network, which their certificates do not cover.
    expect(await refused(onFirst(peerAddressOf('etcd0')))).toContain(peerAddressOf('etcd1'));
  });

  test('the apply command moves peer traffic to a separate network, and member replacement and snapshot restore still work', async () => {
    await addPeerNetwork();
    const exported = join(runDir, 'before');
    await mustRun('cp', ['-a', lab.stateDir, exported]);
    writeTopology((host) => ({ peerAddress: peerAddressOf(host) }));
    const { code, stderr } = await apply();
    expect(code, stderr).toBe(0);
    await wipeIsRepaired(first);
    for (const host of lab.hosts) {
      const sockets = await host.must(
        'ss',
        '-Htn',
        'state',
        'established',
        'state',
        'listening',
        '( sport = :2380 or dport = :2380 )',
      );
      expect(new Set(sockets.match(/192\.168\.\d+/g))).toEqual(new Set(['192.168.125']));
    }

    // A copy of the state from before the move learns the peer addresses from the agents.
    await succeeds('--state', exported, 'state', 'refresh');
    expect(readFileSync(join(exported, 'cluster.yaml'), 'utf8')).toContain(peerAddressOf('etcd2'));

    const snapshot = join(runDir, 'named.db');
    const saved = application!.acknowledgedBefore(Date.now());
    await succeeds('snapshot', 'save', snapshot);
    await succeeds('restore', snapshot, '--yes', '--confirm', 'named');
    await waitForHealthyCluster(lab);
    const keys = new Set(await application!.request('keys', second));
    expect(saved.filter((key) => !keys.has(key))).toEqual([]);
  });
}

/** Idempotent, because the rotation decides which test needs the network first. */
async function addPeerNetwork(): Promise<void> {
  for (const host of hostNames)
    await mustRun('ip', [
      '-n',
      networkNamespaceOf(host),
      'addr',
      'replace',
      `${peerAddressOf(host)}/24`,
      'dev',
      'eth0',
    ]);
}

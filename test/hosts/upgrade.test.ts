/**
 * Upgrades etcd on real hosts from the distribution's 3.4 to a 3.5 archive while an application writes. A host loses
 * power during the upgrade and during an address change, and the same command resumes each time. The tests run in
 * order.
 */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { needs } from '../tools/needs.js';
import { reboot } from '../worlds/hosts/faults.js';
import { fastHealing } from '../worlds/hosts/hosts-world.js';
import { ClientApplication } from './lab/application.js';
import { pollUntil } from './lab/commands.js';
import { installEtcdctl } from './lab/etcd-packages.js';
import { setEtcdSource } from './lab/etcd-source.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { addAddress, removeAddress } from './lab/network.js';
import { createCluster, waitForAgentPort, waitForHealthyCluster, waitUntilHealthy } from './lab/operator.js';
import { runDir, subnet } from './lab/paths.js';

/** An unused address in the lab's subnet. */
const newAddress = '192.168.124.33';
const current = '/usr/local/lib/etcd-agent/etcd/current/etcd';

if (needs('etcd 3.5.37'))
  await hostSuite(installEtcdctl, defineTests, { equip: () => agentFromPackage, release: 'bookworm' });

interface Agent {
  readonly name: string;
  readonly pendingRestart: unknown;
}

function defineTests(lab: Lab): void {
  let application: ClientApplication | undefined;
  afterAll(() => application?.close());
  const upgrade = () =>
    lab.coordinator(['upgrade', '--yes', '--snapshot', join(runDir, `before-${Date.now()}.db`)]);

  async function status(): Promise<{ members: readonly { version: string }[]; agents: readonly Agent[] }> {
    const { stdout } = await lab.coordinator(['status', '-o', 'json']);
    return JSON.parse(stdout) as Awaited<ReturnType<typeof status>>;
  }

  function waitForBinarySwitch(hosts: readonly LabHost[]): Promise<LabHost> {
    return pollUntil('a host switches binaries', 300_000, async () => {
      const host = hosts.find((each) => existsSync(each.path(current)));
      return host === undefined ? { notYet: 'none has' } : { value: host };
    });
  }

  test('before the upgrade, bootstrap starts three members on etcd 3.4, and none has a pending restart', async () => {
    await createCluster(lab, { ...fastHealing, continuous: 'false' });
    application = new ClientApplication(lab);
    const { members, agents } = await status();
    expect(members.map(({ version }) => version)).toEqual(['3.4.23', '3.4.23', '3.4.23']);
    // The unit has recorded the settings that etcd started with.
    const nothing = { settings: [], trust: false, program: false };
    expect(agents.map(({ pendingRestart }) => pendingRestart)).toEqual([nothing, nothing, nothing]);
  });

  test('upgrade resumes after a host loses power while switching binaries', async () => {
    const { file, sha256 } = etcdArchive(runDir, '3.5.37');
    await setEtcdSource(lab, `{ from: file, file: "${file}", sha256: "${sha256}" }`);
    await lab.expect(0, 'auth', 'disable', '--yes');
    const running = upgrade();
    const first = await waitForBinarySwitch(lab.hosts);
    const second = await waitForBinarySwitch(lab.hosts.filter((host) => host !== first));
    await second.powerCut();
    const { code, stderr } = await running;
    expect(code, stderr).not.toBe(0);
    await second.boot();
    await waitForAgentPort(second);
    await waitUntilHealthy(lab);
    const rerun = await upgrade();
    expect(rerun.code, rerun.stderr).toBe(0);
    await lab.expect(0, 'auth', 'enable', '--yes');
    const { members } = await status();
    expect(members.map(({ version }) => version)).toEqual(['3.5.37', '3.5.37', '3.5.37']);
    // The agent's package extends the PATH, but does not hide the distribution's etcdctl.
    expect(await first.must('bash', '-lc', 'etcdctl version; etcdutl version')).toMatch(
      /3\.4\.23.*3\.5\.37/s,
    );
    await reboot(second);
    await waitForHealthyCluster(lab);
    for (const host of lab.hosts) expect(await application!.missingOn(host), host.name).toEqual([]);
  });

  test('an address change resumes after a power cut, even though the old address is gone', async () => {
    const host = lab.hosts[1]!;
    await addAddress(host.name, newAddress);
    const topology = join(runDir, 'cluster.yaml');
    const text = readFileSync(topology, 'utf8');
    writeFileSync(topology, text.replace(`address: ${host.address}`, `address: ${newAddress}`));
    const apply = () => lab.coordinator(['apply', '-f', topology, '--no-converge', '--yes']);
    const planned = await lab.coordinator(['apply', '-f', topology, '--no-converge', '--dry-run']);
    expect(planned.stderr).toContain(`${subnet.application} is connected to ${host.name}`);
    const running = apply();
    await pollUntil('etcd.conf has the new address', 300_000, async () =>
      readFileSync(host.path('/etc/etcd/etcd.conf'), 'utf8').includes(newAddress)
        ? { value: true }
        : { notYet: 'it has the old address' },
    );
    await host.powerCut();
    const { code, stderr } = await running;
    expect(code, stderr).not.toBe(0);
    // When an interface's primary address is removed, Linux also removes its other addresses in that subnet.
    await removeAddress(host.name);
    await addAddress(host.name, newAddress);
    await host.boot();
    await waitForAgentPort(host);
    const rerun = await apply();
    expect(rerun.code, rerun.stderr).toBe(0);
    host.address = newAddress;
    await waitForHealthyCluster(lab);
    await reboot(host);
    await waitForHealthyCluster(lab);
    for (const each of lab.hosts) expect(await application!.missingOn(each), each.name).toEqual([]);
  });
}

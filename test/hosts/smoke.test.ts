/**
 * A short run through installation, a repair, a reboot and a restore, with the template's timers. The hosts boot the tar
 * file in ETCD_AGENT_TEST_ROOTFS, or else have the EL-like profile, except that ETCD_AGENT_TEST_DEBIAN=trixie selects plain
 * Debian 13. Use nothing here that only Debian has.
 */
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { requestedEtcdVersionOr } from '../support/etcd-binaries.js';
import { sleep } from '../support/wait.js';
import { reboot, wipeDataDir } from '../worlds/hosts/faults.js';
import { HostsWorld } from '../worlds/hosts/hosts-world.js';
import { elLike, sudoUser } from './lab/el-profile.js';
import { dnf, emulateEl8, publishRpms } from './lab/el8.js';
import { uninstallEtcd } from './lab/etcd-packages.js';
import { distributionOnly, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { expectNoLibatomic, removeLibatomic } from './lab/libatomic.js';
import { slowThreshold, waitForHealthyCluster } from './lab/operator.js';
import { agentPackage } from './lab/packages.js';
import { runDir } from './lab/paths.js';
import { mainPid } from './lab/services.js';
import * as ssh from './lab/ssh.js';

const quietMs = 5 * 60_000;
/** A static build. Debian's builds need a newer glibc than EL 8 has. */
const etcdVersion = requestedEtcdVersionOr('3.6.18');
const image = process.env.ETCD_AGENT_TEST_ROOTFS;
/** Debian 13 cannot have the profile. */
const isElLike = image === undefined && process.env.ETCD_AGENT_TEST_DEBIAN !== 'trixie';

if (isElLike) {
  await hostSuite(emulateEl8, defineTests, { equip: () => elLike({ layers: ['dnf'], checkout: 'no' }) });
} else if (image === undefined) {
  await hostSuite(uninstallEtcd, defineTests, { equip: () => distributionOnly });
} else {
  // npm runs scripts in the checkout's root, and passes the user's directory in INIT_CWD.
  await hostSuite(() => {}, defineTests, { image: resolve(process.env.INIT_CWD ?? '.', image) });
}

function defineTests(lab: Lab): void {
  // An image may have no sudo.
  const user = isElLike ? sudoUser : 'root';
  let world: HostsWorld;

  beforeAll(async () => {
    await ssh.createOperatorSshConfig({});
    await lab.onAll(async (host) => {
      if (isElLike) await installElBase(host);
      if (image !== undefined) await removeLibatomic(host);
      await ssh.enableSshd(host);
      await ssh.authoriseOperatorKey(host, user);
      await ssh.addKnownHost(host);
    });
  });
  afterAll(() => world?.close());

  test('apply installs the matching package and etcd, and creates a healthy cluster', async () => {
    const { deb, rpm } = await agentPackage();
    const file = join(runDir, 'cluster.yaml');
    writeFileSync(file, await topology(lab));
    const install = ['--package', deb, '--package', rpm, '--user', user, '--ssh-config', ssh.sshConfig];
    await lab.expect(0, 'apply', '-f', file, '--yes', ...install);
    await waitForHealthyCluster(lab);
    world = new HostsWorld(lab, lab.hosts);
  });

  // The start script ignores a check that cannot run, so only its verdict proves that it did.
  test("etcd's unit checks the database with the packaged Node.js, although no host has libatomic", async () => {
    await lab.onAll(expectNoLibatomic);
    const host = await world.follower();
    await world.application.waitForWrite(host);
    await world.round(async () => {
      // The agent would consume the verdict.
      const agent = await mainPid(host, 'etcd-agent');
      await host.sh(`kill -STOP ${agent}`);
      const library = '/usr/lib/etcd-agent/lib/libatomic.so.1';
      await host.must('mv', library, `${library}.hidden`);
      expect(await databaseVerdictOfRestart(host), 'without the bundled libatomic').toBe('');
      await host.must('mv', `${library}.hidden`, library);
      expect(await databaseVerdictOfRestart(host)).toContain('"kind":"sound"');
      await host.sh(`kill -CONT ${agent}`);
    });
  });

  test('a wiped member rejoins with every acknowledged write', async () => {
    const host = await world.follower();
    await world.application.waitForWrite(host);
    await world.round(() => wipeDataDir(host, 'killed'), { replaced: [host] });
  });

  test("the leader's host reboots and keeps its member", async () => {
    const host = await world.leader();
    // The journal may not survive the reboot.
    await expectNoAgentFailure(host);
    await world.round(() => reboot(host));
  });

  test('a restore returns every member to the snapshot', async () => {
    const { application } = world;
    const file = join(runDir, 'snapshot.db');
    const savedKeys = application.acknowledgedBefore(Date.now());
    await lab.expect(0, 'snapshot', 'save', file);
    // The second write certainly starts after the snapshot.
    await application.waitForWrite(lab.host('etcd0'));
    await application.waitForWrite(lab.host('etcd0'));
    await lab.expect(0, 'restore', file, '--yes', '--confirm', 'etcd-cluster');
    await waitForHealthyCluster(lab);
    for (const host of lab.hosts) {
      const missing = await application.missingOn(host);
      expect(missing, `later writes that ${host.name} lacks`).not.toEqual([]);
      expect(missing.filter((key) => savedKeys.includes(key))).toEqual([]);
    }
    // The next test must not expect the writes that the restore has discarded.
    await world.close();
    world = new HostsWorld(lab, lab.hosts);
  });

  test('no service restarts for five minutes, and systemd has never killed an agent', async () => {
    const invocations = () =>
      lab.onAll((host) =>
        host.must('systemctl', 'show', '-p', 'Id,InvocationID,MainPID,NRestarts', 'etcd', 'etcd-agent'),
      );
    const before = await invocations();
    await world.round(() => sleep(quietMs));
    await lab.onAll(expectNoAgentFailure);
    expect(await invocations()).toEqual(before);
    await lab.expect(0, 'status');
  });
}

/** The template has the lab's addresses. `labTopology` would drop its snapshots, because the hosts have no etcdctl yet. */
async function topology(lab: Lab): Promise<string> {
  const { stdout } = await lab.expect(0, 'template');
  const install = JSON.stringify({ from: 'file', ...etcdArchive(runDir, etcdVersion) });
  return (
    stdout
      .replace(/^etcd:\n/m, `etcd:\n  install: ${install}\n`)
      .replace(/^( +key:).*$/m, '$1 { algo: ecdsa, size: 256 }')
      // The hosts share this machine's CPU.
      .replace(/# slowThreshold: \w+/, `slowThreshold: ${slowThreshold}`)
  );
}

/** Installs the stand-in for EL's base packages, which the .rpm requires. */
async function installElBase(host: LabHost): Promise<void> {
  await publishRpms(host);
  await dnf(host, 'install', 'distribution');
}

function databaseVerdictOfRestart(host: LabHost): Promise<string> {
  const verdict = '/run/etcd-agent/database-verdict';
  return host.sh(`rm -f ${verdict}; systemctl restart etcd; cat ${verdict}`);
}

/** Checks systemd's messages since the boot, which show a crash, a start timeout or a watchdog kill. */
async function expectNoAgentFailure(host: LabHost): Promise<void> {
  const log = await host.must('journalctl', '-b', '-o', 'cat', '_PID=1', 'UNIT=etcd-agent.service');
  expect(log, `the journal of ${host.name}`).toMatch(/^Started /m);
  expect(log, `the journal of ${host.name}`).not.toMatch(/Watchdog timeout|Failed with result/);
}

/**
 * Creates a cluster with the packages that the previous release builds, and replays the upgrade and rollback steps of
 * CHANGELOG.md while an application writes. Two hosts use the .deb, and the third identifies as EL and uses the .rpm.
 * A colleague has a second state directory on another host. The tests run in order.
 */
import { copyFileSync, cpSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { ManualPage } from '../support/manual/page.js';
import { previousRelease } from '../support/releases.js';
import { needs } from '../tools/needs.js';
import type { RecoveryWindow } from '../worlds/history/archived-cluster.js';
import { dataDir } from '../worlds/hosts/hosts-world.js';
import { ClientApplication } from './lab/application.js';
import { pollUntil, waitMsMax } from './lab/commands.js';
import { treeHash } from './lab/data-dir.js';
import { dnf, emulateEl8, publishRpms } from './lab/el8.js';
import { distributionOnly, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { slowThreshold } from './lab/operator.js';
import { agentPackage, coordinatorPackage, coordinatorRpm, releasedPackages } from './lab/packages.js';
import { checkoutDir } from './lab/paths.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';
import { mainPid, waitForNewPid } from './lab/services.js';

const changelog = readFileSync(join(checkoutDir, 'CHANGELOG.md'), 'utf8');
const changelogPage = new ManualPage('CHANGELOG.md');
const upgradeStep = changelogPage.step('coordinator apply -f', { section: '070' });
const rollbackStep = changelogPage.step('--allow-downgrades', { section: '070' });
const refresh = 'coordinator state refresh';
const issueCertificate = (name: string) => `coordinator certs client ${name} --out ${name}`;

if (needs('etcd 3.6.18', `release ${previousRelease}`))
  await hostSuite(
    (host) => {
      if (host.name === 'etcd2') emulateEl8(host);
    },
    defineTests,
    {
      equip: (name) => (name === 'etcd2' ? { layers: ['dnf'], checkout: 'no' } : distributionOnly),
      release: 'bookworm',
    },
  );

function defineTests(lab: Lab): void {
  const first = lab.host('etcd0');
  const replaced = lab.host('etcd1');
  const colleague = replaced;
  const drained = lab.host('etcd2');
  const shell = (commands: string) => replayShellBlock(first, commands);
  const etcdctl = (args: string) =>
    first.sh(
      `eval "$(coordinator env)"; /usr/local/lib/etcd-agent/etcd/current/etcdctl --command-timeout=30s ${args}`,
    );
  const put = async (value: string): Promise<number> =>
    JSON.parse(await etcdctl(`put /app/key ${value} -w json`)).header.revision;
  const status = async () => JSON.parse((await first.run('coordinator', 'status', '-o', 'json')).stdout);
  const certificates = (host: LabHost) => host.must('coordinator', 'certs', 'list');
  const etcdPids = () => Promise.all(lab.hosts.map((host) => mainPid(host, 'etcd')));
  const quarantines = () =>
    readdirSync(replaced.path('/var/lib/etcd'))
      .filter((name) => name.includes('.quarantine-'))
      .map((name) => [name, treeHash(replaced.path(`/var/lib/etcd/${name}`))]);
  const snapshots = async (): Promise<string[]> =>
    (await first.must('coordinator', 'snapshot', 'list')).match(/\S+\.snapshot\.db/g) ?? [];
  const waitForSuccess = (command: string) =>
    pollUntil(`${command} succeeds`, waitMsMax, async () => {
      const { code, stdout, stderr } = await first.run('sh', '-c', command);
      return code === 0 ? { value: true } : { notYet: stdout + stderr };
    });

  /** Only the archive has this value after the compaction. */
  const archive = async (value: string): Promise<number> => {
    const revision = await put(value);
    await etcdctl(`compact --physical ${await put('current')}`);
    await waitForSuccess(`coordinator snapshot verify --until ${revision}`);
    return revision;
  };
  const expectNoLostWrites = async () => {
    for (const host of lab.hosts) {
      await application.waitForWrite(host);
      expect(await application.missingOn(host), host.name).toEqual([]);
    }
  };
  const expectWipeRepaired = async (host: LabHost) => {
    const memberId = async () => (await application.request('status', host)).header.member_id;
    const previousId = await memberId();
    const pid = await mainPid(host, 'etcd');
    await host.sh(`mv ${dataDir}/member /var/lib/wiped; kill -KILL ${pid}; rm -r /var/lib/wiped`);
    await waitForNewPid(host, 'etcd', pid, waitMsMax);
    await waitForSuccess('coordinator status');
    expect(await memberId()).not.toBe(previousId);
    await expectNoLostWrites();
  };

  let application: ClientApplication;
  let upgradedRevision: number;
  let before: { revision: number; pids: unknown; quarantines: string[][]; snapshots: string[] };
  afterAll(() => application?.close());

  test('the previous release creates a cluster with snapshots, an archive and a quarantine', async () => {
    const { deb, rpm, coordinatorDeb } = await releasedPackages(previousRelease);
    await prepareOperatorHost(lab, first);
    await publishRpms(lab.host('etcd2'));
    // The previous packages stay next to the new ones, as they would for an operator.
    for (const file of [deb, rpm, coordinatorDeb, (await agentPackage()).rpm])
      copyFileSync(file, first.path(`/root/${basename(file)}`));
    const { file, sha256 } = etcdArchive(first.path('/root'), '3.6.18');
    const topology = {
      name: 'prod',
      nodes: lab.hosts.map(({ name, address }) => ({ name, address })),
      etcd: { install: { from: 'file', file: basename(file), sha256 } },
      pki: { key: { algo: 'ecdsa', size: 256 } },
      healing: { slowThreshold },
      snapshots: { every: '6h', continuous: true },
    };
    first.write('/root/cluster.yaml', JSON.stringify(topology));
    await shell(`apt-get install -y ./${basename(coordinatorDeb)}`);
    const packages = `${basename(deb)} ${basename(rpm)}`;
    await shell(
      `coordinator apply -f cluster.yaml --converge --package ${packages} --recovery-file recovery.txt`,
    );
    colleague.write('/root/recovery.txt', await first.must('cat', '/root/recovery.txt'));
    await shell('rm recovery.txt');
    await shell(`coordinator member replace ${replaced.name} --yes`);
    await shell('coordinator monitoring export monitoring');
    await waitForSuccess('coordinator snapshot verify latest');
    const revision = await archive('archived');
    await waitForSuccess('coordinator status');

    before = { revision, pids: await etcdPids(), quarantines: quarantines(), snapshots: await snapshots() };
    expect(before.quarantines).toHaveLength(1);
    expect(before.snapshots).not.toEqual([]);
  }, 1_800_000);

  test('a colleague imports the state with the previous release, and outdates the first directory', async () => {
    const { coordinatorDeb } = await releasedPackages(previousRelease);
    for (const file of [coordinatorDeb, await coordinatorPackage()])
      copyFileSync(file, colleague.path(`/root/${basename(file)}`));
    await replayShellBlock(
      colleague,
      `apt-get install -y ./${basename(coordinatorDeb)}
      coordinator state import /var/lib/etcd-agent/coordinator.state --recovery-file recovery.txt
      rm recovery.txt
      ${issueCertificate('before-upgrade')}`,
    );
    expect(await certificates(first)).not.toContain('before-upgrade');
  });

  test("the changelog's commands upgrade every agent, and etcd keeps running", async () => {
    // The application reads its certificate from this directory.
    cpSync(first.path('/var/lib/etcd-coordinator'), lab.stateDir, { recursive: true });
    application = new ClientApplication(lab);
    await application.waitForWrite(first);
    const { rpm, version } = await agentPackage();
    const [install, apply, ...rest] = upgradeStep.text.split('\n');

    await shell(install!);
    const nodes = lab.hosts.map(({ name }) => name);
    expect((await status()).problems).toContainEqual(expect.objectContaining({ id: 'buildsDiffer', nodes }));
    // The changelog says to pass the package for nodes of another kind.
    expect(await replayShellBlock(first, `${apply} --package ${basename(rpm)}`, 6)).toContain(refresh);
    await shell(refresh);
    expect(await certificates(first)).toContain('before-upgrade');
    expect(await replayShellBlock(first, apply!, 3)).toContain('etcd-agent is not updated on etcd2');
    await shell([`${apply} --package ${basename(rpm)}`, ...rest].join('\n'));
    await shell('coordinator monitoring export monitoring');

    expect(await status()).toMatchObject({
      problems: [{ id: 'authDisabled', severity: 'note' }],
      agents: nodes.map((name) => ({ name, version })),
    });
    expect(await etcdPids()).toEqual(before.pids);
    expect(readdirSync(first.path('/root/monitoring')).filter((name) => name.endsWith('.new'))).toEqual([]);
    expect(await shell(`${apply} --package ${basename(rpm)} -o json`)).toContain('"nothingToDo"');
  }, 900_000);

  test('the writes, snapshots and quarantine are kept, and the archive continues', async () => {
    await expectNoLostWrites();
    expect(await snapshots()).toEqual(expect.arrayContaining(before.snapshots));
    expect(quarantines()).toEqual(before.quarantines);
    await waitForSuccess(`coordinator snapshot verify --until ${await put('upgraded')}`);
    expect(await etcdPids()).toEqual(before.pids);
  });

  test("the colleague's directory follows the first one after the upgrade of its coordinator", async () => {
    await shell(issueCertificate('after-upgrade'));
    await replayShellBlock(colleague, upgradeStep.text.split('\n')[0]!);
    expect(await replayShellBlock(colleague, issueCertificate('refused'), 6)).toContain(refresh);
    await replayShellBlock(colleague, `${refresh}; coordinator status`);
    expect(await certificates(colleague)).toContain('after-upgrade');
  });

  test("the previous release's coordinator reports the status of the new agents", async () => {
    const { coordinatorDeb, version } = await releasedPackages(previousRelease);
    await shell(`dpkg-deb -x ${basename(coordinatorDeb)} previous`);
    const home = 'previous/usr/lib/etcd-coordinator';
    const previous = `${home}/bin/node ${home}/bundle/start.cjs`;
    expect(await shell(`${previous} --version`)).toContain(version);
    expect(await shell(`${previous} status --verbose`)).toContain('3 of 3 voters healthy');
  });

  test('the new agents repair a wipe', async () => {
    await expectWipeRepaired(first);
    await application.close();
  });

  test("the changelog's dnf command upgrades the coordinator, and repeating it does not downgrade it", async () => {
    const host = lab.host('etcd2');
    const previous = (await releasedPackages(previousRelease)).coordinatorRpm;
    for (const file of [previous, await coordinatorRpm()])
      copyFileSync(file, host.path(`/root/${basename(file)}`));
    await dnf(host, 'install', `/root/${basename(previous)}`);
    const [, command] = /`(dnf upgrade .+?)`/.exec(changelog)!;
    // The emulated host has no release package, from which dnf would read this.
    await replayShellBlock(host, `${command} --releasever=8\n`.repeat(2));
    expect(await host.must('coordinator', '--version')).toBe((await agentPackage()).version);
  });

  test('a point from before the upgrade can be restored', async () => {
    await shell(`coordinator restore --until ${before.revision} --yes --confirm prod`);
    expect(await etcdctl('get /app/key --print-value-only')).toBe('archived');
    expect(quarantines()).toEqual(expect.arrayContaining(before.quarantines));
    await waitForSuccess('coordinator status');
  });

  test("a refresh gives both directories the colleague's last change", async () => {
    await replayShellBlock(colleague, `${refresh}; ${issueCertificate('before-rollback')}`);
    for (const host of [first, colleague]) {
      await replayShellBlock(host, refresh);
      expect(await certificates(host)).toContain('before-rollback');
    }
    await shell(`echo 'a long enough passphrase' > passphrase
      coordinator state export state.enc --passphrase-file passphrase`);
  });

  test("the changelog's commands roll back every package during a drain, and etcd keeps running", async () => {
    application = new ClientApplication(lab);
    upgradedRevision = await archive('before-rollback');
    await waitForSuccess('coordinator status');
    await drained.must('etcd-agent', 'drain', '--for', '2h');
    const pids = await etcdPids();
    const kept = await snapshots();
    const { deb, rpm, version } = await releasedPackages(previousRelease);
    const [agent, coordinator] = rollbackStep.text.split('\n');
    const [, dnfCommand] = /`(dnf downgrade .+?)`/.exec(changelog)!;

    for (const host of lab.hosts) {
      const isEl = host.name === 'etcd2';
      const file = isEl ? rpm : deb;
      copyFileSync(file, host.path(`/root/${basename(file)}`));
      await replayShellBlock(host, isEl ? `${dnfCommand} --releasever=8` : agent!);
    }
    for (const host of [first, colleague]) await replayShellBlock(host, coordinator!);
    const el = lab.host('etcd2');
    await replayShellBlock(el, `${dnfCommand!.replace('etcd-agent', 'etcd-coordinator')} --releasever=8`);
    expect(await el.must('coordinator', '--version')).toBe(version);

    expect(await status()).toMatchObject({ drain: { node: drained.name } });
    await drained.must('etcd-agent', 'drain', '--end');
    await waitForSuccess('coordinator status');
    expect(await first.must('coordinator', '--version')).toBe(version);
    const { problems, agents } = await status();
    // The earlier wipe may be listed as an outage.
    expect(problems.filter(({ id }: { id: string }) => id !== 'recentOutage')).toEqual([]);
    expect(agents).toMatchObject(lab.hosts.map(({ name }) => ({ name, version })));
    expect(await etcdPids()).toEqual(pids);
    expect(await snapshots()).toEqual(expect.arrayContaining(kept));
    await expectNoLostWrites();
    await shell('coordinator events; coordinator audit list; coordinator explain etcd0');
    expect(await shell('coordinator apply -f cluster.yaml --converge -o json')).toContain('"nothingToDo"');
    await shell('coordinator --state imported state import state.enc --passphrase-file passphrase');
    expect(await shell('coordinator --state imported status')).toContain('3 of 3 voters healthy');
  }, 900_000);

  test('the previous release uses both directories', async () => {
    for (const host of [first, colleague]) {
      await replayShellBlock(host, `${refresh}; coordinator status`);
      expect(await certificates(host)).toContain('before-rollback');
    }
  });

  test('the previous release repairs a wipe again', async () => {
    await expectWipeRepaired(replaced);
    await application.close();
  });

  test('the previous release restores points from before the rollback and from before the upgrade', async () => {
    const value = () => etcdctl('get /app/key --print-value-only');
    await shell(`coordinator restore --until ${upgradedRevision} --yes --confirm prod`);
    expect(await value()).toBe('before-rollback');
    await waitForSuccess('coordinator status');
    // The point is in an earlier history, which is selected by its snapshot.
    const windows: RecoveryWindow[] = JSON.parse(
      await first.must('coordinator', 'snapshot', 'list', '-o', 'json'),
    ).recoverable;
    const { snapshot } = windows.find(
      ({ from, until }) =>
        Number(from.revision) <= before.revision && before.revision <= Number(until.revision),
    )!;
    await shell(`coordinator restore ${snapshot} --until ${before.revision} --yes --confirm prod`);
    expect(await value()).toBe('archived');
    await waitForSuccess('coordinator status');
  }, 900_000);

  test('a second upgrade keeps etcd running', async () => {
    const { rpm, version } = await agentPackage();
    const [install, apply] = upgradeStep.text.split('\n');
    const pids = await etcdPids();
    await shell(install!);
    await shell(`${apply} --package ${basename(rpm)}`);
    await waitForSuccess('coordinator status');
    expect((await status()).agents).toMatchObject(lab.hosts.map(({ name }) => ({ name, version })));
    expect(await etcdPids()).toEqual(pids);
  }, 900_000);
}

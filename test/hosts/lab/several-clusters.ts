/**
 * On bare hosts with only the coordinator's package, `coordinator apply -f` creates two clusters, changes a setting, replaces
 * a dead host, and upgrades etcd and the agents. It follows docs/guides/several-clusters.md. The tests run in order.
 */
import { copyFileSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ManualPage } from '../../support/manual/page.js';
import { pollUntilMatches } from './commands.js';
import type { LabHost } from './host.js';
import type { Lab } from './lab.js';
import { coordinatorPackage, coordinatorRpm, newerCoordinatorPackages } from './packages.js';
import { type LabMirror, startLabMirror } from './release-mirror.js';
import { prepareOperatorHost, replayShellBlock } from './replay.js';

export interface PackageFormat {
  readonly kind: 'deb' | 'rpm';
  readonly install: string;
  /** Runs on every host after its boot. */
  prepare(host: LabHost): Promise<void>;
}

const guide = new ManualPage('docs/guides/several-clusters.md');
const recoveryDir = '/var/lib/etcd-coordinator-recovery';

export function defineSeveralClusterTests(lab: Lab, format: PackageFormat): void {
  const [first, , third, staging, spare] = lab.hosts as [LabHost, LabHost, LabHost, LabHost, LabHost];
  let mirror: LabMirror;
  let printed = '';

  async function type(block: string, exitCode = 0, answer = 'y'): Promise<string> {
    const output = await replayShellBlock(first, block, exitCode, { answer });
    const text = stripVTControlCharacters(output).replaceAll('\r', '');
    printed += text;
    return text;
  }

  async function installCoordinator(file: string): Promise<void> {
    await first.sh('rm -f /root/*.deb /root/*.rpm');
    copyFileSync(file, first.path(`/root/${basename(file)}`));
    await replayShellBlock(first, `${format.install} ./${basename(file)}`);
  }

  const status = async (cluster: string) =>
    JSON.parse((await first.run('coordinator', '--cluster', cluster, 'status', '-o', 'json')).stdout);

  beforeAll(async () => {
    mirror = await startLabMirror(lab.hosts, ['3.6.18', '3.7.5']);
    mirror.trustOn(first);
    await prepareOperatorHost(lab, first);
    await lab.onAll(format.prepare);
    await installCoordinator(await (format.kind === 'deb' ? coordinatorPackage() : coordinatorRpm()));
  });
  afterAll(() => mirror?.stop());

  test('two commands create the first cluster, and the last line names its recovery file', async () => {
    const output = await type(mirror.adapt(new ManualPage('README.md').step('coordinator template').text));
    expect(output.trimEnd().split('\n').at(-1)).toContain(`Move ${recoveryDir}/prod.recovery off this host`);
    expect(await first.must('stat', '-c', '%a', recoveryDir, `${recoveryDir}/prod.recovery`)).toBe(
      '700\n600',
    );
  });

  test("another name with one of the first cluster's hosts is refused, without advice to destroy it", async () => {
    await type(`coordinator template ${third.address} --name staging > staging.yaml`);
    const output = await type('coordinator apply -f staging.yaml', 6);
    expect(output).toContain('already belongs to cluster prod');
    expect(output).not.toContain('destroy');
  });

  test('the same commands create a second cluster', async () => {
    const step = guide.step('--name staging');
    const [template, apply] = step.text.replace('10.0.1.1 10.0.1.2 10.0.1.3', staging.address).split('\n');
    await type(mirror.adapt(template!).replace("' cluster.yaml", "' staging.yaml"));
    const output = await type(apply!);
    step.expectOutput(output);
    expect(output).toContain('next: coordinator --cluster staging status');
    expect(output).not.toContain('no timer renews');
    expect(await type(guide.step('staging status').text)).toMatch(/^Cluster staging .*1 of 1 voters/m);
    expect(await type('coordinator status')).toMatch(/^Cluster prod .*3 of 3 voters/m);
  });

  test('applications with the same name get separate files', async () => {
    await type('coordinator certs client app; COORDINATOR_CLUSTER=staging coordinator certs client app');
    const [prod, other] = ['app', 'staging-app'].map((name) =>
      readFileSync(first.path(`/root/${name}/ca.pem`), 'utf8'),
    );
    expect(prod).not.toBe(other);
  });

  test('with a dead host, another change still applies', async () => {
    await third.powerCut();
    await type(`sed -i 's/every: 6h/every: 5h/' cluster.yaml; coordinator apply -f cluster.yaml`, 3);
    expect(await type('coordinator topology')).toContain('every: 5h');
  });

  test('the command that status prints replaces the dead host, and then applies an edited setting', async () => {
    await type(
      `sed -i 's/${third.address}/${spare.address}/; s/^etcd:$/&\\n  snapshotCount: 5000/' cluster.yaml`,
    );
    const advice = await pollUntilMatches(/if the host is lost/, () => type('coordinator status', 3));
    const [command] = /(?<=if the host is lost.*: )coordinator apply -f \S+(?= +#)/.exec(advice)!;
    expect(await type(command)).toContain('Cluster prod now matches');
    for (const host of [first, spare])
      expect(await host.must('cat', '/etc/etcd/etcd.conf')).toMatch(/SNAPSHOT_COUNT="?5000/);
  });

  test('after a newer coordinator is installed, apply upgrades the agents and etcd of one cluster', async () => {
    const newer = await newerCoordinatorPackages();
    await installCoordinator(newer[format.kind]);
    const output = await type("sed -i 's/3.6.18/3.7.5/' cluster.yaml; coordinator apply -f cluster.yaml");
    expect(output).toMatch(/etcd0: upgrade etcd-agent \S+ to \S+2999/);
    const { agents, members } = await status('prod');
    expect(agents).toMatchObject(Array(3).fill({ version: newer.version }));
    expect(members).toMatchObject(Array(3).fill({ version: '3.7.5', health: 'healthy' }));
    expect((await status('staging')).agents[0].version).not.toBe(newer.version);
  });

  test('an older coordinator downgrades no agent', async () => {
    const older = await (format.kind === 'deb' ? coordinatorPackage() : coordinatorRpm());
    await first.sh('rm -f /root/*.deb /root/*.rpm');
    copyFileSync(older, first.path(`/root/${basename(older)}`));
    await type(format.kind === 'deb' ? 'dpkg -i ./*.deb' : 'rpm -U --oldpackage ./*.rpm');
    expect(await type('coordinator apply -f cluster.yaml')).toContain('already matches');
  });

  test('no printed command has an option that it does not need', () => {
    expect(printed).not.toMatch(/--package|--converge|--recovery-file|--state|--cluster \w+ apply -f [^F]/);
  });

  test('a fetch timer serves the cluster that its override names, and never the default one by mistake', async () => {
    await pollUntilMatches(/staging-/, () => type('coordinator --cluster staging snapshot list'));
    await type(`${guide.step('systemd-escape').text}\nsystemctl start "$unit.service"`);
    expect(await first.sh('ls /srv/staging')).toMatch(/^staging-/);
    expect(await type('coordinator snapshot fetch --to /srv/staging', 2)).toContain('copies of staging');
  });

  test('after the first cluster is destroyed, the timer still renews the second', async () => {
    for (const host of lab.hosts) host.expectsDependents = false;
    await type('coordinator destroy --disconnect-clients --confirm prod');
    expect(await type('coordinator restart', 2)).toContain('with the name of a cluster: staging');
    await type('systemctl start etcd-coordinator-certs');
    expect(await first.must('journalctl', '-u', 'etcd-coordinator-certs')).toMatch(
      /clusters\/staging\n.*no certificate was renewed/s,
    );
  });
}

/**
 * Replays the code blocks of "Create a cluster" in README.md on hosts without etcd, adding only a mirror of etcd's releases.
 * docs/guides/install.md has the same commands, and shows their output. The last tests follow docs/guides/uninstall.md.
 * The tests also perform the steps that its text describes: copying the packages, and editing the topology later.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ManualPage } from '../support/manual/page.js';
import { needs } from '../tools/needs.js';
import { asInManual } from './lab/as-shown.js';
import { uninstallEtcdAndTools } from './lab/etcd-packages.js';
import { distributionOnly, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import { commandMsMax, type Lab } from './lab/lab.js';
import { fiveHostNames, hostNames } from './lab/paths.js';
import { type LabMirror, startLabMirror } from './lab/release-mirror.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';

const blocks = new ManualPage('README.md')
  .steps('create-a-cluster')
  .map(({ text }) => text)
  .filter((text) => !text.includes('adopt inspect'));
const installGuide = new ManualPage('docs/guides/install.md', { asShown: asInManual });
const uninstallGuide = new ManualPage('docs/guides/uninstall.md', { asShown: asInManual });

if (needs('etcd 3.6.18', 'etcd 3.7.5'))
  await hostSuite(uninstallEtcdAndTools, defineTests, {
    names: fiveHostNames.slice(0, 4),
    equip: () => distributionOnly,
  });

function defineTests(lab: Lab): void {
  const [first, , third, spare] = lab.hosts as [LabHost, LabHost, LabHost, LabHost];
  const converge = (options: string) =>
    first.runWith(
      { timeoutMs: commandMsMax },
      'sh',
      '-c',
      `cd /root; coordinator apply -f cluster.yaml --yes -o json ${options}`,
    );
  /** Runs the command that must succeed, and returns `changed` followed by the names of the stages. */
  const converged = async (options: string) => {
    const { code, stdout, stderr } = await converge(options);
    expect(code, stdout + stderr).toBe(0);
    const { changed, stages } = JSON.parse(stdout) as { changed: boolean; stages: { name: string }[] };
    return [changed, ...stages.map(({ name }) => name)];
  };

  const [template, apply] = (blocks[2] ?? '').split('\n');
  const edit = (script: string) => first.must('sed', '-i', script, '/root/cluster.yaml');
  const members = async () => {
    const { code, stdout } = await first.run('coordinator', 'status', '-o', 'json');
    expect(code, stdout).toBe(0);
    const status = JSON.parse(stdout) as { members: { name: string; health: string; version: string }[] };
    return status.members.map(({ name, health, version }) => `${name} ${health} ${version}`).sort();
  };
  let mirror: LabMirror;

  beforeAll(async () => {
    mirror = await startLabMirror(lab.hosts, ['3.6.18', '3.7.5']);
    mirror.trustOn(first);
    await prepareOperatorHost(lab, first);
  });
  afterAll(() => mirror?.stop());

  test('the README builds the packages, and creates the cluster with two commands', () => {
    expect(blocks).toHaveLength(3);
    expect(blocks[0]).toContain('npm run package');
    expect(blocks[2]).toBe(`${template}\n${apply}\n`);
  });

  test("the installation guide has the README's commands", () => {
    const commands = installGuide.steps('install-and-create-a-cluster').flatMap((step) => step.commands);
    expect(commands).toEqual([blocks[1]?.trim(), template?.replace(/ +#.*/, ''), apply]);
  });

  test('the hosts have no Node.js, no agent and no etcd', async () => {
    const programs = 'for name in node etcd-agent coordinator etcd etcdctl; do command -v $name; done';
    for (const host of lab.hosts) expect((await host.run('sh', '-c', programs)).stdout).toBe('');
  });

  test('the coordinator is installed, and writes a topology without the network', async () => {
    await replayShellBlock(first, mirror.adapt(`${blocks[1]}${template}\n`));
    expect(mirror.requests).toEqual([]);
  });

  test('an unknown etcd version changes neither the state directory nor a host', async () => {
    await edit('s/version: 3.6.18/version: 3.6.81/');
    const { code, stderr } = await converge('');
    await edit('s/version: 3.6.81/version: 3.6.18/');
    expect(code, stderr).toBe(1);
    expect(stderr).toContain('from: file');
    for (const host of lab.hosts)
      expect((await host.run('sh', '-c', 'ls /var/lib/etcd-coordinator; command -v etcd-agent')).stdout).toBe(
        '',
      );
  });

  test('apply downloads etcd once and creates a healthy cluster', async () => {
    installGuide.step(apply!).expectOutput(await replayShellBlock(first, apply!));
    expect(await members()).toEqual(hostNames.map((name) => `${name} healthy 3.6.18`));
    expect(mirror.requests.slice(1)).toEqual([
      '/v3.6.18/SHA256SUMS',
      '/v3.6.18/etcd-v3.6.18-linux-amd64.tar.gz',
    ]);
    expect(await first.sh('ls /tmp')).not.toContain('etcd-release');
    await replayShellBlock(first, 'eval "$(coordinator env)"; etcdctl put /kept value');
  });

  test('status reports the new cluster as the installation guide shows', { tags: 'extended' }, async () => {
    // The guide moves this file off the host.
    await first.must('rm', '/var/lib/etcd-coordinator-recovery/prod.recovery');
    const status = installGuide.step('coordinator status');
    const raftIndexAndTerm = /\d+ +\d+$/;
    status.expectOutput(await replayShellBlock(first, status.text), [/\bvoter\b/, raftIndexAndTerm]);
  });

  test('changing the version upgrades etcd', async () => {
    await edit('s/version: 3.6.18/version: 3.7.5/');
    expect(await converged('')).toEqual([true, 'apply', 'upgrade']);
    expect(await members()).toEqual(hostNames.map((name) => `${name} healthy 3.7.5`));
    expect(mirror.requests.slice(3)).toEqual([
      '/v3.7.5/SHA256SUMS',
      '/v3.7.5/etcd-v3.7.5-linux-amd64.tar.gz',
    ]);
    const shown = await replayShellBlock(
      first,
      'eval "$(coordinator env)"; etcdctl get /kept; etcdctl version',
    );
    expect(shown).toMatch(/value\s+etcdctl version: 3\.7\.5/);
  });

  test('after a state import, an unchanged apply and a restore download nothing', {
    tags: 'extended',
  }, async () => {
    await replayShellBlock(
      first,
      `echo 'a long enough passphrase' > passphrase
       coordinator state export state.enc --passphrase-file passphrase
       mv /var/lib/etcd-coordinator lost-state
       coordinator state import state.enc --passphrase-file passphrase
       coordinator snapshot save now.db
       coordinator restore now.db --yes --confirm prod`,
    );
    expect(await converged('')).toEqual([false]);
    expect(mirror.requests).toHaveLength(5);
  });

  test('a second apply changes nothing, and one with a mistyped state directory is refused', {
    tags: 'extended',
  }, async () => {
    expect(await converged('')).toEqual([false]);
    const { code, stderr } = await converge('--state /root/mistyped');
    expect(code, stderr).toBe(6);
    expect((await first.run('test', '-e', '/root/mistyped')).code).toBe(1);
  });

  test('after the topology is edited, one apply adds a node and changes an etcd setting', async () => {
    const node = `s/^nodes:$/nodes:\\n  - { name: ${spare.name}, address: ${spare.address} }/`;
    await edit(`${node}; s/^etcd:$/etcd:\\n  snapshotCount: 5000/`);
    // An import also leaves the state without the archive.
    await first.sh('rm -rf /var/lib/etcd-coordinator/etcd');
    expect(await converged('')).toEqual([true, 'apply', 'add-nodes', 'install', 'bootstrap']);
    for (const host of lab.hosts)
      expect(await host.must('cat', '/etc/etcd/etcd.conf')).toMatch(/^ETCD_SNAPSHOT_COUNT="?5000/m);
    expect(await first.must('coordinator', 'health')).toContain(`https://${spare.address}:2379 is healthy`);
    expect(await converged('')).toEqual([false]);
    expect(mirror.requests.slice(5)).toEqual(['/v3.7.5/etcd-v3.7.5-linux-amd64.tar.gz']);
  });

  test('etcd keeps running when only the agent is removed', { tags: 'extended' }, async () => {
    await replayShellBlock(first, uninstallGuide.step('coordinator snapshot save').text);
    for (const step of uninstallGuide.steps('removing-the-agent'))
      step.expectOutput(await replayShellBlock(third, step.text));
  });

  test('the removal commands in docs/guides/uninstall.md leave no files and no etcd process on a host', {
    tags: 'extended',
  }, async () => {
    await replayShellBlock(spare, uninstallGuide.step('apt-get purge -y etcd-agent').text);
    expect(await replayShellBlock(spare, uninstallGuide.step('pgrep').text, 1)).not.toContain('etcd');
    const createdPaths =
      '/etc/etcd /etc/etcd-agent /etc/systemd/system/etcd.service.d /usr/local/lib/etcd-agent /var/lib/etcd-agent';
    const left = await spare.run('sh', '-c', `ls -d ${createdPaths} /var/lib/etcd/default.etcd*`);
    expect(left.stdout).toBe('');
  });

  test('purging the coordinator keeps the CA keys and reports that', { tags: 'extended' }, async () => {
    const keys = 'sha256sum /var/lib/etcd-coordinator/ca/*-key.pem';
    const before = await first.must('sh', '-c', keys);
    const purge = uninstallGuide.step('apt-get purge -y etcd-coordinator');
    const output = await replayShellBlock(first, purge.text);
    purge.expectOutput(output);
    expect(output).toContain('Kept: /var/lib/etcd-coordinator, which contains the CA keys');
    expect((await first.run('sh', '-c', 'command -v coordinator')).stdout).toBe('');
    expect(await first.must('sh', '-c', keys)).toBe(before);
    await replayShellBlock(first, uninstallGuide.step('rm -rf /var/lib/etcd-coordinator').text);
    expect((await first.run('test', '-e', '/var/lib/etcd-coordinator')).code).toBe(1);
  });
}

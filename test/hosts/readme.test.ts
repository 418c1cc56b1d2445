/**
 * Replays the code blocks of "Create a cluster" in README.md verbatim on bare hosts. The tests also perform the steps that
 * its text describes: copying the packages to the first host and editing the topology.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { distributionOnly, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import { commandMsMax, type Lab } from './lab/lab.js';
import { checkoutDir, fiveHostNames, hostNames } from './lab/paths.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';

const section = readFileSync(join(checkoutDir, 'README.md'), 'utf8')
  .split(/^#+ /m)
  .find((text) => text.startsWith('Create a cluster'))!;
const blocks = [...section.matchAll(/^```\n([\s\S]*?)^```$/gm)].map(([, text]) => text!);

await hostSuite(() => {}, defineTests, {
  names: fiveHostNames.slice(0, 4),
  equip: () => distributionOnly,
});

function defineTests(lab: Lab): void {
  const [first, , , spare] = lab.hosts as [LabHost, LabHost, LabHost, LabHost];
  const converge = (options: string) =>
    first.runWith(
      { timeoutMs: commandMsMax },
      'sh',
      '-c',
      `cd /root; coordinator apply -f cluster.yaml --converge --yes -o json ${options}`,
    );
  /** Runs the command that must succeed, and returns `changed` followed by the names of the stages. */
  const converged = async (options: string) => {
    const { code, stdout, stderr } = await converge(options);
    expect(code, stdout + stderr).toBe(0);
    const { changed, stages } = JSON.parse(stdout) as { changed: boolean; stages: { name: string }[] };
    return [changed, ...stages.map(({ name }) => name)];
  };
  const withPackage = '--package etcd-agent_*.deb';

  test('the README setup section has code blocks that build the packages, print the topology and create the cluster', () => {
    expect(blocks).toHaveLength(3);
    expect(blocks[0]).toContain('npm run package');
    expect(blocks[1]).toContain('coordinator template');
    expect(blocks[2]).toContain('--converge');
  });

  test('the hosts have no Node.js, no agent and no running etcd', async () => {
    for (const host of lab.hosts) {
      expect((await host.run('sh', '-c', 'command -v node etcd-agent coordinator')).stdout).toBe('');
      expect((await host.run('systemctl', 'is-active', 'etcd')).stdout.trim()).toBe('inactive');
    }
  });

  beforeAll(() => prepareOperatorHost(lab, first));

  test('the second code block installs the coordinator and writes a topology', async () => {
    await replayShellBlock(first, blocks[1]!);
    // Generating 4096-bit RSA keys would take a minute here.
    const edit = 's/key: { algo: rsa, size: 4096 }/key: { algo: ecdsa, size: 256 }/';
    await first.must('sed', '-i', edit, '/root/cluster.yaml');
    expect(await first.must('cat', '/root/cluster.yaml')).toContain('ecdsa, size: 256 }');
  });

  test('apply --converge without --package refuses hosts that have no agent, before any CA is created', {
    tags: 'extended',
  }, async () => {
    const { code, stderr } = await converge('');
    expect(code, stderr).toBe(6);
    expect(stderr).toContain('--package');
    expect((await first.run('test', '-e', '/var/lib/etcd-coordinator/ca')).code).toBe(1);
  });

  test('the third code block creates a healthy cluster', async () => {
    const shown = await replayShellBlock(first, blocks[2]!);
    for (const { address } of lab.hosts.slice(0, 3))
      expect(shown).toContain(`https://${address}:2379 is healthy`);
    const { stdout } = await first.run('coordinator', 'status', '-o', 'json');
    const { members } = JSON.parse(stdout) as { members: { name: string; health: string }[] };
    expect(members.map(({ name, health }) => `${name} ${health}`).sort()).toEqual(
      hostNames.map((name) => `${name} healthy`),
    );
  });

  test('a second apply --converge changes nothing, and one with a mistyped state directory is refused', {
    tags: 'extended',
  }, async () => {
    expect(await converged(withPackage)).toEqual([false]);
    const { code, stderr } = await converge(`${withPackage} --state /root/mistyped`);
    expect(code, stderr).toBe(6);
    expect((await first.run('test', '-e', '/root/mistyped')).code).toBe(1);
  });

  test('after the topology is edited, one apply --converge adds a node and changes an etcd setting', async () => {
    const node = `s/^nodes:$/nodes:\\n  - { name: ${spare.name}, address: ${spare.address} }/`;
    await first.must(
      'sed',
      '-i',
      `${node}; s/# snapshotCount: .*/snapshotCount: 5000/`,
      '/root/cluster.yaml',
    );
    expect(await converged(withPackage)).toEqual([true, 'apply', 'add-nodes', 'install', 'bootstrap']);
    for (const host of lab.hosts)
      expect(await host.must('cat', '/etc/etcd/etcd.conf')).toMatch(/^ETCD_SNAPSHOT_COUNT="?5000/m);
    expect(await first.must('coordinator', 'health')).toContain(`https://${spare.address}:2379 is healthy`);
    expect(await converged('')).toEqual([false]);
  });

  test('the removal commands in docs/guides/uninstall.md leave no files and no etcd process on a host', {
    tags: 'extended',
  }, async () => {
    const page = readFileSync(join(checkoutDir, 'docs/guides/uninstall.md'), 'utf8');
    const [, removal] = /^## Removing everything\n[\s\S]*?\n((?: {4}.*\n)+)/m.exec(page) ?? [];
    const last = lab.hosts.at(-1)!;
    await replayShellBlock(last, removal!);
    const createdPaths =
      '/etc/etcd /etc/etcd-agent /etc/systemd/system/etcd.service.d /usr/local/lib/etcd-agent /var/lib/etcd-agent';
    const left = await last.run(
      'sh',
      '-c',
      `ls -d ${createdPaths} /var/lib/etcd/default.etcd*; pgrep -x etcd`,
    );
    expect(left.stdout).toBe('');
  });

  test('purging the coordinator keeps the CA keys and reports that', { tags: 'extended' }, async () => {
    const keys = 'sha256sum /var/lib/etcd-coordinator/ca/*-key.pem';
    const before = await first.must('sh', '-c', keys);
    const output = await first.must('apt-get', 'purge', '-y', '-q', 'etcd-coordinator');
    expect(output).toContain('Kept: /var/lib/etcd-coordinator, which contains the CA keys');
    expect((await first.run('sh', '-c', 'command -v coordinator')).stdout).toBe('');
    expect(await first.must('sh', '-c', keys)).toBe(before);
  });
}

/** Replays "Without an export" from docs/guides/lost-coordinator.md on booted hosts with the real packages. The tests run in order. */
import { copyFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { etcdArchive } from '../support/etcd-archive.js';
import { until } from './lab/commands.js';
import type { Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { checkout, runDir } from './lab/paths.js';
import { blockMsMax, equipOperator, replay } from './lab/replay.js';
import { mainPid } from './lab/services.js';

interface Status {
  readonly members: readonly { name: string; id: string; health: string; version: string }[];
  readonly rewrittenFiles: readonly unknown[];
}

const page = readFileSync(join(checkout, 'docs/guides/lost-coordinator.md'), 'utf8');
const section = page.split('## Without an export')[1]!.split('\n## ')[0]!;
const documented = [...section.matchAll(/^ {4}(\S.*)$/gm)].map(([, line]) => line!);

await hostSuite(() => {}, adoptAgain, { equip: () => ({ layers: [], checkout: 'no' }) });

function adoptAgain(lab: Lab): void {
  const [first, second] = lab.hosts as [Host, Host, Host];
  const lines = documented.map((line) => line.replaceAll('HOST', second.address));
  const at = (command: string) => lines.findIndex((line) => line.includes(command));
  const credentials = lines[at('export ')]!;
  const typed = (...block: string[]) => replay(first, `${block.join('\n')}\n`);
  let before: Status;

  function healthy(): Promise<Status> {
    return until('a healthy cluster', blockMsMax, async () => {
      const { code, stdout } = await first.run('coordinator', 'status', '-o', 'json');
      return code === 0 ? { value: JSON.parse(stdout) as Status } : { notYet: stdout };
    });
  }
  const identities = ({ members }: Status) =>
    members.map(({ name, id, version }) => [name, id, version]).sort();

  test("a cluster is created from an etcd archive with authentication enabled, and the coordinator's state directory is then deleted", async () => {
    await equipOperator(lab, first);
    const { file, sha256 } = etcdArchive(runDir, '3.5.30');
    copyFileSync(file, first.path('/root/etcd.tar.gz'));
    const nodes = lab.hosts.map(({ name, address }) => ({ name, address }));
    const etcd = { install: { from: 'file', file: '/root/etcd.tar.gz', sha256 } };
    const pki = { key: { algo: 'ecdsa', size: 256 } };
    first.write('/root/first.yaml', JSON.stringify({ name: 'production', nodes, etcd, pki }));
    await typed(
      'apt-get install -y ./etcd-coordinator_*.deb',
      'coordinator apply -f first.yaml --converge --package etcd-agent_*.deb --yes',
      'coordinator auth enable --yes',
    );
    before = await healthy();
    await typed('rm -r first.yaml etcd.tar.gz /var/lib/etcd-coordinator/*');
  });

  test('a new coordinator can enroll the existing hosts only with --replace-coordinator, which restarts no etcd', async () => {
    const pids = () => Promise.all(lab.hosts.map((host) => mainPid(host, 'etcd')));
    const running = await pids();
    await typed(...lines.slice(0, at(' install ')));
    const install = lines[at(' install ')]!;
    expect(await replay(first, install.replace('--replace-coordinator', ''), 6)).toContain(
      '--replace-coordinator',
    );
    await typed(install);
    expect(await pids()).toEqual(running);
  });

  test('members enrolled with the new coordinator start again after all hosts lose power', async () => {
    await Promise.all(lab.hosts.map((host) => host.powerCut()));
    await Promise.all(lab.hosts.map((host) => host.boot()));
    const inspect = `cd /root; ${credentials}; coordinator adopt inspect --endpoints https://${second.address}:2379`;
    // Agents that could not reach each other would wait five minutes, which is longer than this timeout.
    await until('healthy members', blockMsMax, async () => {
      const { code, stdout, stderr } = await first.run('sh', '-c', inspect);
      return code === 0 ? { value: true } : { notYet: stdout + stderr };
    });
  });

  test("undoing the new coordinator's adoption restores the files and member configuration written by the lost coordinator", async () => {
    const files =
      'sha256sum /etc/etcd/* /etc/systemd/system/etcd.service.d/* /var/lib/etcd-agent/member-spec.json';
    const hashes = () => Promise.all(lab.hosts.map((host) => host.must('sh', '-c', files)));
    const original = await hashes();
    await typed(credentials, 'coordinator adopt take --yes');
    expect(await hashes()).not.toEqual(original);
    await typed(credentials, 'coordinator adopt undo --yes');
    expect(await hashes()).toEqual(original);
  });

  test('adoption by the new coordinator keeps the members and their version, and a wiped member is then replaced', async () => {
    for (const line of lines.slice(at(' take'))) await typed(credentials, line);
    const after = await healthy();
    expect(identities(after)).toEqual(identities(before));
    expect(after.rewrittenFiles).toEqual([]);
    await second.must(
      'sh',
      '-c',
      `rm -r /var/lib/etcd/default.etcd; kill -KILL ${await mainPid(second, 'etcd')}`,
    );
    expect(identities(await healthy())).not.toEqual(identities(before));
  });
}

/** The ownership of etcd's directories during a package upgrade and a repair. The tests run in order. */
import { expect, test } from 'vitest';
import { fastHealing } from '../worlds/hosts/hosts-world.js';
import { until } from './lab/commands.js';
import { fromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { enrol, initialise, waitForAgentPort, waitForHealthyCluster } from './lab/operator.js';
import { property } from './lab/services.js';

const home = '/var/lib/etcd';
const dataDir = `${home}/default.etcd`;

await hostSuite(() => {}, defineTests, { equip: () => fromPackage });

function defineTests(lab: Lab): void {
  const etcd1 = lab.host('etcd1');
  const waitForOutput = (command: string[], text: string): Promise<string> =>
    until(`${command[0]} prints ${text}`, 60_000, async () => {
      const { stdout, stderr } = await lab.coordinator(command);
      const output = `${stdout}${stderr}`.replace(/\s+/g, ' ');
      return output.includes(text) ? { value: output } : { notYet: output };
    });

  test("a cluster on root-owned file systems survives an upgrade of Debian's package", async () => {
    await initialise(lab, fastHealing);
    for (const host of lab.hosts) {
      await host.must('mount', '-t', 'tmpfs', '-o', 'size=8g,mode=755', 'data', home);
      await host.must('systemctl', 'enable', '--now', 'etcd-agent');
      await waitForAgentPort(host);
      await enrol(lab, host);
    }
    expect(await lab.coordinator(['bootstrap', '--yes'])).toMatchObject({ code: 0 });
    const before = await waitForHealthyCluster(lab);
    for (const host of lab.hosts) {
      await host.must('sh', '-c', 'dpkg -i /var/cache/apt/archives/etcd-server_*.deb');
      expect(await property(host, 'etcd', 'ActiveState')).toBe('active');
      expect(await host.must('stat', '-c', '%U %a', home)).toBe('etcd 700');
    }
    expect(await waitForHealthyCluster(lab)).toEqual(before);
  });

  test("a repair leaves root's directory behind the etcd user's symlink unchanged until root approves the symlink", async () => {
    const before = await waitForHealthyCluster(lab);
    const target = `${home}/private`;
    await etcd1.must('mkdir', '-m', '755', target);
    await etcd1.must(
      'runuser',
      '-u',
      'etcd',
      '--',
      'sh',
      '-c',
      `rm -r ${dataDir}; ln -s ${target} ${dataDir}`,
    );
    const approval = `chown -h root ${dataDir}`;
    await waitForOutput(['explain', 'etcd1'], approval);
    expect(await etcd1.must('find', target, '-printf', '%u %m')).toBe('root 755');
    await etcd1.must('sh', '-c', approval);
    expect((await waitForHealthyCluster(lab)).etcd1).not.toBe(before.etcd1);
  });

  test('status names the parent directory that etcd cannot enter', async () => {
    await etcd1.must('sh', '-c', `chown root: ${home}; chmod 750 ${home}; systemctl kill -s KILL etcd`);
    const advice = `chmod o+x ${home} `;
    await waitForOutput(['status'], advice);
    await etcd1.must('sh', '-c', advice);
    await waitForHealthyCluster(lab);
  });
}

/**
 * A new user with sudo creates a cluster on bare Debian hosts, replaces a lost host, destroys the cluster and creates
 * another. Apart from the README's commands, it types what the coordinator has printed. The tests run in order.
 */
import { stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ManualPage } from '../support/manual/page.js';
import { needs } from '../tools/needs.js';
import { pollUntilMatches } from './lab/commands.js';
import { addSudoUser, sudoUser } from './lab/el-profile.js';
import { uninstallEtcdAndTools } from './lab/etcd-packages.js';
import { distributionOnly, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import { commandMsMax, type Lab } from './lab/lab.js';
import { fiveHostNames } from './lab/paths.js';
import { type LabMirror, startLabMirror } from './lab/release-mirror.js';
import { prepareOperatorHost } from './lab/replay.js';

const readme = new ManualPage('README.md');
const [install] = readme.step('apt-get install').commands as [string];
const [template, apply] = readme.step('coordinator template').commands as [string, string];
const home = `/home/${sudoUser}`;

if (needs('etcd 3.6.18'))
  await hostSuite(uninstallEtcdAndTools, defineTests, {
    names: fiveHostNames.slice(0, 4),
    equip: () => ({ ...distributionOnly, customize: addSudoUser }),
  });

function defineTests(lab: Lab): void {
  const [first, second, third, spare] = lab.hosts as [LabHost, LabHost, LabHost, LabHost];
  let mirror: LabMirror;
  let destroyed: string;

  /** Runs a command in the user's terminal, answers one prompt, and checks the exit code. */
  async function type(command: string, exitCode = 0, answer = 'y', host = first): Promise<string> {
    host.write(`${home}/typed.sh`, `cd\nset -e -o pipefail\n${command}\n`);
    const terminal = `script -qefc 'NO_COLOR=1 bash ${home}/typed.sh' /dev/null`;
    const options = { input: `${answer}\n`, timeoutMs: commandMsMax };
    const { code, stdout } = await host.runWith(options, 'runuser', '-l', sudoUser, '-c', terminal);
    const output = stripVTControlCharacters(stdout)
      .replaceAll('\r', '')
      .replaceAll(new RegExp(`^${answer}\n`, 'gm'), '');
    expect(code, output).toBe(exitCode);
    return output;
  }

  function printed(output: string, pattern: RegExp): string {
    expect(output).toMatch(pattern);
    return pattern.exec(output)![0];
  }

  /** Returns the indented commands below a heading. */
  const printedSteps = (output: string, heading: string) =>
    printed(output, new RegExp(`(?<=^${heading}.*\\n)( {2}.*\\n)+`, 'm'))
      .trimEnd()
      .split('\n')
      .map((line) => line.trim());

  /** Debian maps a host's own name to 127.0.1.1. The other lines stand in for DNS. */
  function writeHostsFile(host: LabHost): void {
    const lines = lab.hosts.map((each) => `${each === host ? '127.0.1.1' : each.address} ${each.name}\n`);
    host.write('/etc/hosts', `127.0.0.1 localhost\n${lines.join('')}`);
  }

  /** Lets root log in on every running host, by name and by address. */
  async function setUpSsh(): Promise<void> {
    await first.sh('rm -f /root/.ssh/id_ed25519* /root/.ssh/known_hosts');
    await prepareOperatorHost(lab, first);
    for (const { name, address } of lab.hosts)
      await first.must('sed', '-i', `s/^${address} /${name},&/`, '/root/.ssh/known_hosts');
    await first.sh(`cp /root/*.deb ${home}`);
  }

  /** Applies the printed corrections of /etc/hosts, and returns the command's output after them. */
  async function applyWithNames(command: string, corrected: readonly LabHost[]): Promise<string> {
    const refused = await type(command, 6);
    const pattern =
      /on (\S+), remove (\S+) from the 127\.0\.1\.1 line in \/etc\/hosts, and add this line: (.*)/g;
    const corrections = [...new Map([...refused.matchAll(pattern)].map((match) => [match[2], match[3]]))];
    expect(corrections.map(([name]) => name)).toEqual(corrected.map(({ name }) => name));
    for (const [name, line] of corrections)
      await lab.hosts
        .find((host) => host.name === name)!
        .must('sed', '-i', `s/^127.0.1.1 .*/${line}/`, '/etc/hosts');
    return type(command);
  }

  const etcdctl = (words: string) =>
    type(`sudo sh -c 'eval "$(coordinator env)"; . /etc/profile; etcdctl ${words}'`);
  const expectHealthy = async () =>
    expect(await type('sudo coordinator status')).toContain('3 of 3 voters healthy');
  const describeCluster = (name: string, hosts: readonly LabHost[]) =>
    type(
      mirror
        .adapt(template.replace('10.0.0.1 10.0.0.2 10.0.0.3', hosts.map((host) => host.name).join(' ')))
        .replace('--name prod', `--name ${name}`),
    );

  async function reinstall(host: LabHost): Promise<void> {
    await host.reinstall();
    writeHostsFile(host);
    await host.boot();
    await setUpSsh();
  }

  beforeAll(async () => {
    mirror = await startLabMirror(lab.hosts, ['3.6.18']);
    mirror.trustOn(first);
    lab.hosts.forEach(writeHostsFile);
    await setUpSsh();
  });
  afterAll(() => mirror?.stop());

  test("the README's commands create a cluster, after the printed corrections of /etc/hosts", async () => {
    await type(`sudo ${install}`);
    await describeCluster('trial', [first, second, third]);
    await applyWithNames(`sudo ${apply}`, [first, second, third]);
    await etcdctl('put /kept first');
    await expectHealthy();
  });

  test('without sudo, status and apply lead to sudo', async () => {
    await type(printed(await type('coordinator status', 2), /sudo coordinator status/));
    expect(await type(apply, 7)).toContain('to use it: sudo coordinator apply');
  });

  test("a command with sudo leaves the user's own state directory to that user", async () => {
    await type(
      'coordinator --state own init -f cluster.yaml; sudo coordinator --state own token etcd0 >/dev/null',
    );
    expect(await first.must('find', `${home}/own`, '-user', 'root')).toBe('');
    await type('coordinator --state own token etcd0 >/dev/null; rm -r own');
  });

  test('the command that status prints for a dead host replaces it after a reinstallation', async () => {
    await third.powerCut();
    const status = await pollUntilMatches(/if the host is lost/, () => type('sudo coordinator status', 3));
    const command = printed(status, /(?<=if the host is lost or has a new address: ).*/);
    expect(await type('sudo coordinator member replace etcd2', 5)).toContain(command.split('   #')[0]);
    await type(command, 3);

    await reinstall(third);
    third.write('/etc/fstab', '/dev/disk/by-label/etcd /var/lib/etcd ext4 nofail 0 0\n');
    expect(await type(command, 3)).toContain('/var/lib/etcd is not mounted');
    third.write('/etc/fstab', '');
    const memberList = await etcdctl('member list');
    // The new host fails a check, so nothing may be removed yet.
    await type(command, 6);
    expect(await etcdctl('member list')).toBe(memberList);
    expect(await applyWithNames(command, [third])).not.toContain('token');
    await expectHealthy();
  });

  test('after member remove, one command replaces the host with one at a new address', async () => {
    await second.powerCut();
    const removed = await type('sudo coordinator member remove etcd1');
    const command = printed(removed, /(?<=run instead: ).*/);
    expect(await type(command, 3)).toContain('Cluster trial lacks etcd1');
    await type(`sed -i -E 's/(address: "?)etcd1/\\1${spare.address}/' cluster.yaml`);
    expect(await type(command)).toContain('Cluster trial now matches');
    await expectHealthy();
    expect(await etcdctl('get /kept')).toContain('first');
  });

  test('one command destroys the cluster, and etcd stays stopped after a reboot', async () => {
    await etcdctl('put /kept last');
    await pollUntilMatches(/trial-/, () => type('sudo coordinator snapshot list'));
    await describeCluster('prod', [first, third, spare]);
    expect(await type(`sudo ${apply}`, 6)).toContain('already belong to cluster trial');
    // The units that depend on etcd still run.
    const inUse = await type('sudo coordinator destroy', 6);
    destroyed = await type(printed(inUse, /sudo coordinator destroy --disconnect-clients/), 0, 'trial');
    for (const host of lab.hosts) host.expectsDependents = false;
    await third.shutDown();
    await third.boot();
    for (const host of [first, third, spare]) {
      expect((await host.run('pgrep', '-x', 'etcd')).stdout).toBe('');
      expect((await host.run('systemctl', 'is-enabled', 'etcd')).stdout.trim()).toBe('disabled');
      expect(JSON.parse(await host.must('etcd-agent', 'status', '-o', 'json'))).toMatchObject({
        identity: null,
      });
    }
    await third.must('systemctl', 'start', 'ssh');
  });

  test("the README's commands create another cluster, which has none of the first one's keys or snapshots", async () => {
    await applyWithNames(`sudo ${apply}`, [spare]);
    await expectHealthy();
    expect(await etcdctl('get /kept')).toBe('');
    expect(await type('sudo coordinator snapshot list')).not.toContain('trial');
  });

  test("the printed commands restore the first cluster's snapshot, and its final data", async () => {
    for (const step of printedSteps(destroyed, 'To restore the snapshot')) await type(step, 0, 'prod');
    expect(await etcdctl('get /kept')).toMatch(/first|last/);
    await etcdctl('del /kept');
    for (const step of printedSteps(destroyed, 'To restore the final data')) await type(step, 0, 'prod');
    expect(await etcdctl('get /kept')).toContain('last');
  });

  test("the printed commands delete the first cluster's files, and the new cluster keeps serving", async () => {
    const hosts = { etcd0: first, etcd1: spare, etcd2: third, here: first };
    for (const step of printedSteps(destroyed, 'To delete the files')) {
      const [, where, command] = /^(?:on )?(\w+)(?: \(.*?\))?: (.*)/.exec(step)!;
      await hosts[where as keyof typeof hosts].sh(command!);
    }
    for (const host of [first, third, spare])
      expect(await host.must('find', '/var/lib', '/home', '/etc', '-name', '*destroyed-*')).toBe('');
    await expectHealthy();
  });
}

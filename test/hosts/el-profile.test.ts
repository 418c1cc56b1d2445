/** Checks that the traits of the EL-like profile are in effect, so that the tests that use it prove something. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { sleep } from '../support/wait.js';
import { whileFrozen } from './lab/cgroups.js';
import { pollUntil, runCommand, waitMsMax } from './lab/commands.js';
import { elLike, sshBanner, sudoUser } from './lab/el-profile.js';
import { distributionOnly, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { leakedResources } from './lab/leaked-resources.js';
import { labNamespace } from './lab/paths.js';
import { mainPid, unitProperty } from './lab/services.js';
import * as ssh from './lab/ssh.js';

const notificationsPerRound = 20;
/** Sends each status once, and prints whether systemd has it. */
const notifyScript = `for number in $(seq ${notificationsPerRound}); do
  systemd-notify "STATUS=$number"
  if [ "$(systemctl show --value -p StatusText "$1")" = "$number" ]; then echo delivered; else echo lost; fi
done
`;

await hostSuite((host) => host.write('/opt/notify.sh', notifyScript), defineTests, {
  equip: (name) => (name === 'etcd2' ? distributionOnly : elLike(distributionOnly)),
});

function defineTests(lab: Lab): void {
  const [first, second, debian] = lab.hosts as [LabHost, LabHost, LabHost];

  test('only the EL-like hosts use cgroup v1', async () => {
    const types = await lab.onAll((host) => host.must('stat', '-f', '-c', '%T', '/sys/fs/cgroup'));
    expect(types).toEqual(['tmpfs', 'tmpfs', 'cgroup2fs']);
    // This directory would make it a hybrid hierarchy, in which systemd tracks processes with cgroup v2.
    expect((await first.run('test', '-e', '/sys/fs/cgroup/unified')).code).toBe(1);
  });

  test("a host cannot change the test machine's v1 controllers", async () => {
    const mounts = await first.must('findmnt', '-t', 'cgroup', '-O', 'rw', '-n', '-l', '-o', 'TARGET');
    expect(mounts).toBe('/sys/fs/cgroup/systemd');
  });

  test('each host has its own cgroup tree', async () => {
    await first.must('systemd-run', '--unit=only-here', 'sleep', 'infinity');
    const processes = '/sys/fs/cgroup/systemd/system.slice/only-here.service/cgroup.procs';
    expect(await first.must('cat', processes)).toBe(await mainPid(first, 'only-here'));
    expect((await second.run('test', '-e', processes)).code).toBe(1);
  });

  test('an EL-like host delivers some notifications and loses others, while a Debian host loses none', async () => {
    const outcomes = new Set<string>();
    await pollUntil('a lost and a delivered notification', waitMsMax, async () => {
      for (const outcome of await sendNotifications(first)) outcomes.add(outcome);
      return outcomes.size > 1 ? { value: undefined } : { notYet: [...outcomes].join() };
    });
    expect([...outcomes].sort()).toEqual(['delivered', 'lost']);
    expect(await sendNotifications(debian)).toEqual(Array(notificationsPerRound).fill('delivered'));
  });

  test('sh is bash, and apt and dpkg are missing', async () => {
    expect(await first.sh('echo "$BASH_VERSION"')).not.toBe('');
    expect(await first.sh('command -v apt apt-get dpkg dpkg-query || true')).toBe('');
  });

  test.each(['/tmp', '/var/tmp'])('a program in %s cannot be executed', async (directory) => {
    const script = `cp /bin/true ${directory}/true && ${directory}/true`;
    expect((await first.run('sh', '-c', script)).code).toBe(126);
    expect((await debian.run('sh', '-c', script)).code).toBe(0);
  });

  test('an ssh login shows a banner, and the account has sudo and umask 077', async () => {
    await ssh.createOperatorSshConfig({});
    await ssh.startSshd(first);
    await ssh.authoriseOperatorKey(first, sudoUser);
    await ssh.addKnownHost(first);
    const login = ['ssh', '-F', ssh.sshConfig, `${sudoUser}@${first.address}`];
    const script = "umask; sudo -n sh -c 'id -un; umask'";
    expect(await runCommand('ip', ['netns', 'exec', labNamespace, ...login, script])).toMatchObject({
      stdout: '0077\nroot\n0077\n',
      stderr: expect.stringContaining(sshBanner),
    });
  });

  test('freezing a host pauses its services', async () => {
    await first.must('systemd-run', 'sh', '-c', 'while sleep 0.05; do echo >>/opt/ticks; done');
    await first.sh('touch /opt/ticks');
    const ticks = () => readFileSync(first.path('/opt/ticks')).length;
    await expect.poll(ticks, { timeout: waitMsMax }).toBeGreaterThan(0);
    const frozenTicks = await whileFrozen(first.name, async () => {
      const before = ticks();
      await sleep(1_000);
      expect(ticks()).toBe(before);
      return before;
    });
    await expect.poll(ticks, { timeout: waitMsMax }).toBeGreaterThan(frozenTicks);
  });

  test.each(['powerCut', 'shutDown'] as const)(
    'after %s, a host boots without its journal, and the other host is unaffected',
    async (stop) => {
      const journald = await unitProperty(second, 'systemd-journald', 'InvocationID');
      await first.sh('echo before | systemd-cat -t marker; journalctl --sync');
      const marker = () => first.must('journalctl', '-q', '-o', 'cat', '-t', 'marker');
      await expect.poll(marker, { timeout: waitMsMax }).toBe('before');
      await first[stop]();
      await first.boot();
      expect(await marker()).toBe('');
      expect(await unitProperty(second, 'systemd-journald', 'InvocationID')).toBe(journald);
    },
  );

  test('the lab removes the v1 control groups', async () => {
    expect(await leakedResources()).toContainEqual(expect.stringContaining('v1 control group'));
    await lab.clear();
    expect(await leakedResources()).toEqual([]);
  });
}

let roundCount = 0;

/** The unit has no capabilities. Like the agent, it therefore cannot send a message on behalf of its main process. */
async function sendNotifications(host: LabHost): Promise<string[]> {
  roundCount += 1;
  const unit = `notify-${roundCount}`;
  const options = ['--quiet', '--pipe', '--wait', '-p', 'NotifyAccess=all', '-p', 'CapabilityBoundingSet='];
  const output = await host.must('systemd-run', `--unit=${unit}`, ...options, 'sh', '/opt/notify.sh', unit);
  return output.split('\n');
}

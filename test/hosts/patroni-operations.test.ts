/**
 * Follows docs/guides/patroni.md with Debian 12's Patroni (db1) and the newest release (db2) on one open etcd cluster. Then it
 * runs each command that changes the cluster as its output says, while both databases take writes. The tests run in order.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ManualPage } from '../support/manual/page.js';
import { needs } from '../tools/needs.js';
import { asInManual } from './lab/as-shown.js';
import { dependentUnitNames } from './lab/dependents.js';
import { uninstallEtcdAndTools } from './lab/etcd-packages.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import { commandMsMax, type Lab } from './lab/lab.js';
import { newestPatroni } from './lab/layers.js';
import { fiveHostNames } from './lab/paths.js';
import { PatroniHosts } from './lab/patroni-hosts.js';
import { setUpFromGuide, withoutAuthentication } from './lab/patroni-setup.js';
import { type LabMirror, startLabMirror } from './lab/release-mirror.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';

const installGuide = new ManualPage('docs/guides/install.md');
/** The lab's hosts are all named after etcd. Patroni's members get the names that a reader's database hosts might have. */
const asShown = (printed: string) =>
  asInManual(printed)
    .replaceAll('etcd1  |', 'pg1    |')
    .replaceAll('etcd3  |', 'pg2    |')
    .replaceAll('runs etcd1', 'runs pg1')
    .replaceAll('etcd3', 'pg2');
const guide = new ManualPage('docs/guides/patroni.md', { asShown });

if (needs('etcd 3.6.18', 'etcd 3.7.5'))
  await hostSuite(uninstallEtcdAndTools, defineTests, {
    release: 'bookworm',
    names: fiveHostNames,
    equip: (name) => ({
      layers: name === 'etcd2' || name === 'etcd4' ? ['patroni', 'newestPatroni'] : ['patroni'],
      checkout: 'no',
    }),
  });

function defineTests(lab: Lab): void {
  const [operator, etcd1, etcd2, etcd3, etcd4] = lab.hosts as [LabHost, LabHost, LabHost, LabHost, LabHost];
  const db1 = new PatroniHosts('db1', etcd1, etcd3, operator);
  const db2 = new PatroniHosts('db2', etcd2, etcd4, operator);
  const databases = [db1, db2];
  const converge = 'apply -f cluster.yaml --yes';
  let mirror: LabMirror;

  async function shell(line: string, exitCode = 0): Promise<string> {
    const { code, stdout, stderr } = await operator.runWith(
      { timeoutMs: commandMsMax },
      'bash',
      '-c',
      `cd /root; ${line} 2>&1`,
    );
    expect(code, `${line}\n${stdout}${stderr}`).toBe(exitCode);
    return stdout;
  }
  const coordinator = (args: string, exitCode = 0) => shell(`coordinator ${args}`, exitCode);
  const editTopology = (script: string) => operator.must('sed', '-i', script, '/root/cluster.yaml');
  const expectUndisturbed = () => Promise.all(databases.map((each) => each.expectUndisturbed()));
  const linesAfter = (output: string, title: RegExp) =>
    output
      .split(title)[1]!
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => line !== '');
  const patroniFindings = async () => {
    const { findings } = JSON.parse(await shell('{ coordinator check -o json 2>/dev/null; }'));
    return (findings as { check: string; result: string; message: string; next?: string }[]).filter(
      ({ check }) => check === 'patroni',
    );
  };

  /** Runs one printed step where it says. A step in prose must be one that this function knows. */
  async function follow(step: string): Promise<void> {
    if (step.startsWith('# ')) return;
    const named = databases.filter(({ scope }) => step.includes(scope));
    if (/^(coordinator|sleep) /.test(step)) return void (await replayShellBlock(operator, step));
    expect(named, step).not.toEqual([]);
    for (const database of named) {
      if (step.startsWith('patronictl')) {
        const output = await database.shell(step);
        if (step.startsWith('patronictl list'))
          for (const word of ['Leader', ...database.hosts.map(({ name }) => name)])
            expect(output).toContain(word);
        continue;
      }
      expect(step).toMatch(
        /^on every host of .*(set username|remove any username|set use_proxies|systemctl)/,
      );
      if (step.includes('set username')) {
        const file = `/var/lib/etcd-coordinator/admin/user-${database.scope}.json`;
        const { password } = JSON.parse(await operator.must('cat', file));
        await database.editConfig(
          `s/# username/username/; s/\\(# \\)\\?password: [.0-9a-f]*$/password: ${password}/`,
        );
      }
      if (step.includes('remove any username')) await database.editConfig('/^  username:/d; /^  password:/d');
      if (step.includes('set use_proxies')) await database.editConfig('s/^etcd3:/&\\n  use_proxies: true/');
      const command = /systemctl \w+ patroni/.exec(step)?.[0];
      if (command !== undefined) for (const host of database.hosts) await host.sh(command);
    }
  }

  /** Follows the steps with which a command is refused, which include that command, and returns the refusal. */
  async function followRefusal(args: string): Promise<string> {
    const refusal = await coordinator(args, 6);
    for (const step of linesAfter(refusal.split(/^ *or: /m)[0]!, /next:/)) await follow(step);
    return refusal;
  }

  beforeAll(async () => {
    mirror = await startLabMirror(lab.hosts, ['3.6.18', '3.7.5']);
    mirror.trustOn(operator);
    await prepareOperatorHost(lab, operator);
  });
  afterAll(() => mirror?.stop());

  test('the guide leads from three addresses to a leader and a replica', async () => {
    for (const { text } of installGuide.steps('install-and-create-a-cluster'))
      await replayShellBlock(operator, withoutAuthentication(mirror.adapt(text)));
    for (const database of databases) {
      await setUpFromGuide(operator, database);
      await replayShellBlock(
        operator,
        guide.step('rm -rf db1 db1.yml').text.replaceAll('db1', database.scope),
      );
      for (const host of [operator, ...database.hosts])
        expect(await host.must('find', '/root', '-name', 'client-key.pem')).toBe('');
      expect(await database.shell('patronictl list')).toMatch(/Leader[\s\S]*Replica/);
    }
    expect(await db1.shell('patroni --version')).toContain('3.0.2');
    expect(await db2.shell('patroni --version')).toContain(newestPatroni);
    expect(await patroniFindings()).toMatchObject([{ result: 'ok' }]);
  });

  test("the guide shows the members, and the refusal to reboot the primary's host", async () => {
    const list = guide.step('patronictl list', { section: 'check-the-result' });
    const members = () => db1.shell(list.text);
    await expect
      .poll(members, { timeout: 60_000, interval: 2_000 })
      .toMatch(/Replica \| running \| +1 \| +\d/);
    list.expectOutput(await members(), [/\d+ \|$/]);
    const reboot = guide.step('coordinator restart etcd1 --reboot --dry-run');
    reboot.expectOutput(await replayShellBlock(operator, reboot.text, 6));
  });

  test('check notes a missing failsafe_mode, without which the other tests run', async () => {
    for (const each of databases)
      await each.shell('patronictl edit-config --force --set failsafe_mode=false');
    expect(await patroniFindings()).toMatchObject([
      { result: 'warn', message: expect.stringMatching(/db1.*etcd1 3\.0\.2.*db2.*without failsafe_mode/) },
    ]);
    await expectUndisturbed();
  });

  test('a restart and a new setting do not disturb PostgreSQL', async () => {
    expect(await coordinator('restart --yes')).not.toMatch(/Patroni/);
    await expectUndisturbed();
    await editTopology('s/^etcd:$/&\\n  snapshotCount: 5000/');
    expect(await coordinator(converge)).not.toMatch(/Patroni/);
    await expectUndisturbed();
  });

  test('adding, replacing and removing a member do not disturb PostgreSQL', async () => {
    await editTopology(`s/^nodes:$/&\\n  - { name: spare, address: ${etcd3.address} }/`);
    await coordinator(converge);
    await expectUndisturbed();
    await coordinator('member replace etcd1 --yes');
    await expectUndisturbed();
    await etcd3.must('systemctl', 'stop', ...dependentUnitNames);
    await editTopology('/name: spare/d');
    await coordinator(`${converge} --remove spare --confirm prod`);
    await expectUndisturbed();
  });

  test('a defragmentation and a renewal do not disturb PostgreSQL', async () => {
    await coordinator('defrag --yes');
    await coordinator('certs renew');
    await expectUndisturbed();
  });

  test('a CA rotation does not disturb PostgreSQL, which gets its new files with a reload', async () => {
    const output = await coordinator('certs rotate-ca --yes');
    await expectUndisturbed();
    for (const { scope, hosts } of databases) {
      expect(output).toContain(`coordinator certs client ${scope}`);
      expect(output).toMatch(/\/etc\/patroni\/etcd on every host[\s\S]*systemctl reload patroni/);
      await coordinator(`certs client ${scope}`);
      for (const host of hosts) {
        await shell(`scp -r ${scope} ${host.address}:`);
        await host.sh(
          `install -o postgres -m 600 -t /etc/patroni/etcd /root/${scope}/*.pem; systemctl reload patroni`,
        );
      }
    }
    await coordinator('certs rotate-ca --finish --yes');
    await expectUndisturbed();
  });

  test('auth enable creates the users, and its steps do not disturb PostgreSQL', async () => {
    const output = await coordinator('auth enable --yes', 3);
    expect(await coordinator('auth enable --yes', 6)).toContain('/service/db1/ (etcd1 3.0.2, etcd3 3.0.2)');
    for (const step of output.match(/(?<=^next: ).*/gm)!) await follow(step);
    expect(await coordinator('auth status')).toContain('authentication is enabled');
    await expectUndisturbed();
  });

  test('with authentication, a restart and an upgrade are refused until the older Patroni is paused', async () => {
    expect(await followRefusal('restart --yes')).toContain('patronictl pause --wait db1');
    await expectUndisturbed();
    await editTopology('s/version: 3.6.18/version: 3.7.5/');
    expect(await followRefusal(converge)).not.toContain('db2');
    await expectUndisturbed();
  });

  test('status reports the older Patroni, and a drain waits for it', async () => {
    expect(await coordinator('status', 3)).toMatch(
      /\/service\/db1\/ \(etcd1 3\.0\.2, etcd3 3\.0\.2\): older than/,
    );
    expect(await shell('etcd-agent drain --wait 2s', 6)).toContain('/service/db1/ is older than');
  });

  test('a new password needs a pause, and its steps do not disturb PostgreSQL', async () => {
    await followRefusal('certs client db2 --new-password');
    await expectUndisturbed();
  });

  test('apply refuses because the older Patroni could not start without certificate identities, and its steps prevent that', async () => {
    await editTopology('s/^etcd:$/&\\n  clientCertificates: require/');
    expect(await followRefusal(converge)).toMatch(
      /Patroni cluster \/service\/db1\/ \([^)]*\): .*cannot start again/,
    );
    await db1.replica.sh('systemctl restart patroni');
    await expectUndisturbed();
  });

  test('after the steps of auth disable, the older Patroni can start again', async () => {
    const output = await coordinator('auth disable --yes');
    const steps = output.match(/(?<=^next: ).*/gm) ?? [];
    expect(steps).toHaveLength(1);
    await expectUndisturbed();
    await follow(steps[0]!);
    await db1.replica.sh('systemctl restart patroni');
    await expectUndisturbed();
  });

  test("check's advice enables failsafe_mode", async () => {
    const failsafe = async () =>
      (await patroniFindings()).find(({ message }) => message.includes('failsafe_mode'));
    for (const step of (await failsafe())!.next!.split('\n')) await follow(step);
    expect(await failsafe()).toBeUndefined();
  });

  test.each(databases)(
    "if the host of $scope's primary loses power, the replica takes over and status names the host",
    async (database) => {
      const { primary, replica } = database;
      const committed = database.committedIds();
      await database.waitForRows(replica, committed);
      await primary.powerCut();
      await database.waitForLog(replica, /promoted self to leader/);
      const before = database.committedIds().length;
      await expect.poll(() => database.committedIds().length, { timeout: 60_000 }).toBeGreaterThan(before);
      await database.waitForRows(replica, committed);
      await primary.boot();
      await expect
        .poll(() => operator.run('coordinator', 'status').then(({ code, stdout }) => `${code} ${stdout}`), {
          timeout: 120_000,
          interval: 3_000,
        })
        .toMatch(/^0 [\s\S]*recentOutage/);
      const events = await coordinator('events --since 5m');
      expect(events).toMatch(new RegExp(`outage.*${primary.name}.*reboot`));
    },
  );
}

/** The steps of the SELinux guest test, in order. Fixes come from the output of `coordinator check`, unchanged. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pollUntil } from '../hosts/lab/commands.js';
import type { PreflightFinding } from '../hosts/lab/operator.js';
import { etcdArchive } from '../support/etcd-archive.js';
import { type Guest, stepMsMax } from './guest.js';
import { guestAddress } from './guest-image.js';

const binaries = '/usr/libexec/etcd-agent/etcd';
const oldBinaries = '/usr/local/lib/etcd-agent/etcd';
const etcd = `${binaries}/3.5.30/etcd`;
/** Both directories would be labeled default_t without a rule. */
const dataDir = '/data/etcd';
const walDir = '/wal/etcd';

export function guestSteps(
  guest: Guest,
  deb: string,
  directory: string,
): Record<string, () => Promise<void>> {
  return {
    async 'the packaged agent starts with SELinux enforcing'() {
      assert.equal(await guest.must('getenforce'), 'Enforcing');
      await guest.upload(deb, '/var/tmp/agent.deb');
      await guest.must('dpkg -i /var/tmp/agent.deb');
      // Debian's policy needs both changes. The Enterprise Linux policy allows both by default.
      await guest.must('setsebool allow_execmem on && chcon -t bin_t /usr/bin/systemd-notify');
      await coordinator('init', '-f', writeTopology(directory));
      const token = (await coordinator('token', 'etcd0')).trim();
      await guest.must(`echo '${token}' | etcd-agent enrol --token-file - && systemctl start etcd-agent`);
      await results('selinux');
    },

    async 'check fails for a mislabeled etcd, and its command fixes the label'() {
      await coordinator('etcd', 'install');
      await guest.must(`chcon -t lib_t ${etcd}`);
      await fix('selinux', 'fail');
    },

    async 'a bootstrap labels etcd, its directories and its certificates'() {
      // The preflight requires the WAL directory to be on its own mount.
      await guest.must(`mkdir -p ${walDir} && mount --bind ${walDir} ${walDir}`);
      await coordinator('bootstrap', '--yes', '--timeout', '5m');
      await assertLabels();
    },

    async 'etcd serves again after a crash, with the files that the agent has rewritten'() {
      const pid = 'systemctl show --value -p MainPID etcd';
      const before = await guest.must(pid);
      await guest.must(`kill -KILL ${before}`);
      await eventually(`systemctl is-active etcd && [ "$(${pid})" != ${before} ]`);
      await coordinator('health');
      await assertLabels();
    },

    async 'the labels survive a relabel'() {
      for (const path of [dataDir, walDir]) await eventually(`matchpathcon ${path} | grep var_lib_t`);
      await guest.must('restorecon -RF /data /wal /etc/etcd /usr/libexec/etcd-agent /var/lib/etcd-agent');
      await assertLabels();
    },

    async 'an installation in the old directory migrates at the next restart'() {
      await guest.must(
        `systemctl stop etcd-agent && mv ${binaries} ${oldBinaries} && restorecon -R ${oldBinaries}`,
      );
      assert.deepEqual(await types(`${oldBinaries}/current/etcd`), ['lib_t']);
      await guest.must('systemctl start etcd-agent');
      assert.equal(await ofEtcd('readlink', 'exe'), `${oldBinaries}/3.5.30/etcd`);
      await coordinator('restart', '--yes');
      await assertLabels();
      assert.deepEqual(await results('selinux'), ['ok']);
    },

    async 'check reports closed firewalld ports, and its command opens them'() {
      // Neither firewalld nor fapolicyd works under Debian's policy, so the remaining steps are permissive.
      await guest.must('setenforce 0 && systemctl start firewalld');
      await guest.must('firewall-cmd --zone=internal --change-interface=$(ls /sys/class/net | grep ^e)');
      // The coordinator must reach the agent. This rule is not permanent, so the port is reported too.
      await guest.must('firewall-cmd --zone=internal --add-port=2400/tcp');
      await fix('firewalld', 'warn');
      for (const option of ['', '--permanent'])
        assert.equal(
          await guest.must(`firewall-cmd ${option} --zone=internal --list-ports`),
          '2379/tcp 2380/tcp 2400/tcp',
        );
      await guest.must('systemctl stop firewalld');
    },

    async 'check reports that fapolicyd blocks etcd, and its command allows etcd'() {
      // On Debian, fapolicyd has no package database, so restrict only the directory under test.
      const rules = `allow perm=any uid=0 : all\nallow perm=any all : trust=1\ndeny perm=execute all : dir=${binaries}/\nallow perm=any all : all`;
      await guest.must(
        `cd /etc/fapolicyd && rm rules.d/* && echo '${rules}' >rules.d/90-test.rules && sed -i 's/^trust = .*/trust = file/' fapolicyd.conf && systemctl start fapolicyd`,
      );
      const asEtcd = `setpriv --reuid=etcd env ${etcd} --version`;
      await eventually(`! ${asEtcd}`);
      await fix('fapolicyd', 'warn');
      await eventually(asEtcd);
      await guest.must('systemctl stop fapolicyd');
    },
  };

  async function assertLabels(): Promise<void> {
    assert.equal(await guest.must('getenforce'), 'Enforcing');
    assert.equal(await ofEtcd('readlink', 'exe'), etcd);
    // This is Debian's domain for unconfined services. With a wrong label, etcd would run as init_t.
    assert.match(await ofEtcd('cat', 'attr/current'), /:initrc_t:/);
    assert.deepEqual(await types(binaries), ['bin_t']);
    assert.deepEqual(await types(`${dataDir} ${walDir}`), ['var_lib_t']);
    // The policy labels a file that a service writes below /etc as etc_runtime_t, until the next relabel.
    assert.deepEqual(
      (await types('/etc/etcd')).filter((type) => type !== 'etc_runtime_t'),
      ['etc_t'],
    );
  }

  function ofEtcd(program: string, file: string): Promise<string> {
    return guest.must(`${program} /proc/$(systemctl show --value -p MainPID etcd)/${file}`);
  }

  /** Returns the distinct SELinux types in the given trees. */
  async function types(paths: string): Promise<string[]> {
    return (await guest.must(`find ${paths} -printf '%Z\\n' | cut -d: -f3 | sort -u`)).split('\n');
  }

  async function fix(check: string, result: string): Promise<void> {
    const problems = (await findings(check)).filter((each) => each.result !== 'ok');
    process.stdout.write(`${JSON.stringify(problems, null, 2)}\n`);
    assert.deepEqual(
      problems.map((each) => each.result),
      [result],
    );
    await guest.must(problems[0]!.next!.replace(/^on etcd0: /gm, ''));
    assert.deepEqual(await results(check), ['ok']);
  }

  async function results(check: string): Promise<string[]> {
    return (await findings(check)).map(({ result }) => result);
  }

  /** Retries if the emulated agent is too slow to answer. */
  function findings(check: string): Promise<PreflightFinding[]> {
    return pollUntil(`check reports ${check}`, stepMsMax, async () => {
      const { stdout, stderr } = await guest.coordinator('check', '-o', 'json');
      const all = (JSON.parse(stdout || '{}') as { findings?: PreflightFinding[] }).findings ?? [];
      const value = all.filter((each) => each.check === check);
      return value.length > 0 ? { value } : { notYet: stdout + stderr };
    });
  }

  /** Retries, because the product's timeouts can expire under emulation. Every command can be resumed. */
  async function coordinator(...args: string[]): Promise<string> {
    for (let attempt = 1; ; attempt++) {
      const { code, stdout, stderr } = await guest.coordinator(...args);
      if (code === 0) return stdout;
      process.stdout.write(
        `coordinator ${args.join(' ')} exited with ${code} (attempt ${attempt}):\n${stderr}\n`,
      );
      assert.ok(attempt < 5);
    }
  }

  async function eventually(command: string): Promise<void> {
    await guest.must(`until ${command}; do sleep 5; done`);
  }
}

function writeTopology(directory: string): string {
  const { file, sha256 } = etcdArchive(directory, '3.5.30');
  const topology = {
    name: 'selinux',
    nodes: [{ name: 'etcd0', address: guestAddress }],
    etcd: {
      dataDir,
      walDir,
      heartbeatInterval: 500,
      electionTimeout: 2500,
      install: { from: 'file', file, sha256 },
    },
    pki: { key: { algo: 'ecdsa', size: 256 } },
  };
  const path = join(directory, 'cluster.yaml');
  writeFileSync(path, JSON.stringify(topology));
  return path;
}

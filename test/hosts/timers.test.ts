/** The coordinator's packaged timers under real systemd. The fetch timer is enabled as in docs/guides/backup.md. */

import { copyFileSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ManualPage } from '../support/manual/page.js';
import { pollUntil } from './lab/commands.js';
import { distributionOnly } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';

/** The space and the dash must survive the escaping in the unit name. */
const directory = '/srv/etcd backup-1';
const manual = new ManualPage('docs/guides/backup.md', { values: { '/srv/backup': `'${directory}'` } });
const often = '[Timer]\nOnCalendar=\nOnCalendar=*:*:0/10\nRandomizedDelaySec=0\nAccuracySec=1s\n';
const signer = `touch /root/ca-serial /etc/ca-serial /usr/local/ca-serial /srv/ca-serial
cat /tmp/ca-key
runuser -u etcd cat /tmp/ca-key
test ! -w /usr/bin
grep -x 'NoNewPrivs:.1' /proc/self/status
setpriv --dump | grep 'bounding set: chown' | grep -vE 'sys_admin|net_admin|sys_ptrace'
`;

await hostSuite(() => {}, fetchByTimer, {
  names: ['etcd0'],
  // Scheduled snapshots need etcdutl, which the etcd-server package of this release includes.
  release: 'trixie',
  equip: () => ({ ...distributionOnly, layers: ['agent', 'coordinator'] }),
});

function fetchByTimer(lab: Lab): void {
  const host = lab.host('etcd0');
  const unit = async (type: string) =>
    `etcd-coordinator-fetch@${await host.must('systemd-escape', '--path', directory)}.${type}`;
  /** Reads the journal, because the next run may already have replaced the unit's state. */
  const logged = (...fields: string[]) =>
    pollUntil(`the service logs ${fields.join(' ')}`, 120_000, async () => {
      const { stdout } = await host.run('journalctl', '-b', '-q', `UNIT=${await unit('service')}`, ...fields);
      if (stdout !== '') return { value: true };
      return { notYet: (await host.run('journalctl', '-n', '30', '-u', 'etcd-coordinator-fetch@*')).stdout };
    });
  const fetched = () => host.must('find', directory, '-type', 'f', '-not', '-name', '.*.keep');

  test('the packaged coordinator bootstraps a cluster that takes scheduled snapshots', async () => {
    await prepareOperatorHost(lab, host);
    host.write(
      '/root/cluster.yaml',
      `name: prod
nodes: [{ name: etcd0, address: ${host.address} }]
pki: { key: { algo: ecdsa, size: 256 } }
snapshots: { every: 1h, minFreeBytes: 0 }
`,
    );
    await replayShellBlock(host, 'coordinator apply -f cluster.yaml');
    await pollUntil('the agent has verified a snapshot', 120_000, async () => {
      const { stdout } = await host.run('coordinator', 'snapshot', 'list');
      return /\.snapshot\.db .*Z$/m.test(stdout) ? { value: true } : { notYet: stdout };
    });
    expect(await host.must('systemctl', 'list-timers', '--all')).not.toContain('etcd-coordinator-fetch');
  });

  test('the snapshot fetch timer starts its service, which fails while the destination directory is missing', async () => {
    host.write('/etc/systemd/system/etcd-coordinator-fetch@.timer.d/often.conf', often);
    await replayShellBlock(host, manual.step('systemctl enable').text);
    await logged('EXIT_STATUS=2');
    await logged('UNIT_RESULT=exit-code');
  });

  test('once the destination directory exists, the next timer run copies a valid snapshot into it', async () => {
    await replayShellBlock(host, manual.step('mkdir').text);
    await logged('JOB_TYPE=start', 'JOB_RESULT=done');
    await host.must('coordinator', 'snapshot', 'verify', await fetched());
    expect(await host.must('journalctl', '-u', 'etcd-coordinator-fetch@*')).toContain(await fetched());
  });

  test('the snapshot fetch timer copies a snapshot again after a power cut, with the documented override', async () => {
    const override = '/etc/systemd/system/etcd-coordinator-fetch@.service.d/override.conf';
    host.write(override, manual.step('ExecStart=').text);
    await host.must('systemctl', 'stop', await unit('timer'), await unit('service'));
    await host.must('sh', '-c', 'rm "$1"/* && sync', 'sh', directory);
    await host.powerCut();
    await host.boot();
    await logged('JOB_TYPE=start', 'JOB_RESULT=done');
    expect(await fetched()).toMatch(/\.fetched-\w+\.snapshot\.db$/);
    expect(await host.must('systemctl', 'show', '-p', 'ExecStart', await unit('service'))).toContain(
      '--state',
    );
  });

  test('the renewal sandbox protects the system, but allows what external signers do', async () => {
    host.write('/root/signer', signer);
    const dropIn = '/etc/systemd/system/etcd-coordinator-certs.service.d/signer.conf';
    host.write(dropIn, '[Service]\nExecStartPre=/bin/sh -ex /root/signer\n');
    await host.sh(`install -o etcd -m 600 /dev/null /tmp/ca-key
      systemctl daemon-reload
      systemctl start etcd-coordinator-certs || { journalctl -u etcd-coordinator-certs >&2; exit 1; }
      rm ${dropIn} /root/ca-serial`);
  });

  test('the renewal timer renews short-lived certificates, and health checks keep passing', async () => {
    await host.must('systemctl', 'stop', await unit('timer'));
    host.write('/etc/systemd/system/etcd-coordinator-certs.timer.d/often.conf', often);
    await host.sh(`sed -i 's/^pki: {/& expiry: 480s, caExpiry: 8760h,/' /root/cluster.yaml
      coordinator apply -f /root/cluster.yaml
      coordinator certs renew
      systemctl daemon-reload
      systemctl restart etcd-coordinator-certs.timer`);
    const certificate = () => readFileSync(host.path('/etc/etcd/etcd.pem'), 'utf8');
    for (let renewals = 0; renewals < 2; renewals += 1) {
      const previous = certificate();
      await expect.poll(certificate, { timeout: 120_000 }).not.toBe(previous);
      await host.must('coordinator', 'health');
    }
  });

  test('the renewal timer works with a signer that needs mounts, as a snap does', async () => {
    const ca = '/var/lib/etcd-coordinator/ca/etcd-root-ca';
    copyFileSync('/usr/bin/openssl', host.path('/usr/local/bin/openssl'));
    host.write('/root/extensions', 'extendedKeyUsage=serverAuth,clientAuth\nkeyUsage=digitalSignature\n');
    host.write(
      '/root/sign',
      `exec unshare --mount openssl x509 -req -CA ${ca}.pem -CAkey /root/ca-key -days 30 -copy_extensions copy -extfile /root/extensions`,
    );
    await host.must('cp', `${ca}-key.pem`, '/root/ca-key');
    host.write(`${ca}-key.pem`, JSON.stringify({ program: ['/bin/sh', '/root/sign'] }));
    await pollUntil('the signer has renewed the certificate', 180_000, async () => {
      const { code } = await host.run('openssl', 'x509', '-checkend', '86400', '-in', '/etc/etcd/etcd.pem');
      if (code === 0) return { value: true };
      return { notYet: (await host.run('journalctl', '-n', '30', '-u', 'etcd-coordinator-certs')).stdout };
    });
    await host.must('coordinator', 'health');
  });
}

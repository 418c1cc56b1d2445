/** Runs PostgreSQL under Patroni on a host that has the `patroni` layer. */
import { expect } from 'vitest';
import { pollUntil, waitMsMax } from './commands.js';
import type { LabHost } from './host.js';

export const patroniFile = '/etc/patroni/db.yml';

export const runSql = (host: LabHost, statement: string) =>
  host.run('runuser', '-u', 'postgres', '--', 'psql', '-h', '/tmp', '-Atc', statement);

/** Starts the unit `db` with `etcdSettings` as its `etcd3` section, and creates the table `t`. `ttl` is in seconds. */
export async function startPatroni(
  host: LabHost,
  etcdSettings: string,
  ttl: number,
  { requiresEtcd = false } = {},
): Promise<void> {
  const binDir = await host.must('sh', '-c', 'ls -d /usr/lib/postgresql/*/bin');
  host.write(
    patroniFile,
    `scope: db
name: db0
restapi: { listen: '127.0.0.1:8008', connect_address: '127.0.0.1:8008' }
${etcdSettings}
bootstrap:
  dcs: { ttl: ${ttl}, loop_wait: 5, retry_timeout: ${ttl / 2 - 5} }
  initdb: [no-sync]
postgresql:
  listen: 127.0.0.1:5432
  connect_address: 127.0.0.1:5432
  data_dir: /var/lib/postgresql/db
  bin_dir: ${binDir.trim()}
  authentication: { superuser: { username: postgres }, replication: { username: replicator } }
  parameters: { unix_socket_directories: /tmp }
`,
  );
  await host.must('chown', '-R', 'postgres:', '/etc/patroni');
  // As in Patroni's own unit, PostgreSQL keeps running when Patroni exits.
  const unit = ['--unit=db', '--uid=postgres', '--property=KillMode=process'];
  const dependencies = ['--property=Requires=etcd.service', '--property=After=etcd.service'];
  await host.must('systemd-run', ...unit, ...(requiresEtcd ? dependencies : []), 'patroni', patroniFile);
  await pollUntil('PostgreSQL to take writes', waitMsMax, async () => {
    const { code, stderr } = await runSql(host, 'create table t (id serial)');
    if (code === 0) return { value: true };
    const { stdout } = await host.run('journalctl', '-u', 'db', '-n', '15', '--no-pager');
    return { notYet: `${stderr}\n${stdout}` };
  });
}

/** Waits for a cycle in which Patroni renews its lock. */
export async function waitForLockRenewal(host: LabHost): Promise<void> {
  const since = `--since=@${Math.ceil(Date.now() / 1_000)}`;
  await pollUntil('Patroni renews its lock', 60_000, async () => {
    const log = await host.must('journalctl', '--unit=db', since, '--no-pager');
    return log.includes('the leader with the lock') ? { value: true } : { notYet: log };
  });
}

/** Prints a line for each failed renewal, on which Patroni would demote its primary. */
const renewalLoop = `
import os, sys, threading, yaml
from patroni.dcs.etcd3 import Etcd3

file, member, stop = sys.argv[1:]
settings = yaml.safe_load(open(file))['etcd3']
settings.update(hosts=[member], use_proxies=True, namespace='/service/db/', name='db0', ttl=600, loop_wait=5, retry_timeout=240)

# An exception in a thread would not change the exit code.
threading.excepthook = lambda failure: print(repr(failure.exc_value), flush=True)

def renew(dcs):
    while not os.path.exists(stop):
        dcs.get_cluster()
        if not dcs._update_leader():
            print('demoted', flush=True)

clients = [Etcd3(dict(settings, scope='%s-%d' % (os.path.basename(stop), number))) for number in range(3)]
for dcs in clients:
    assert dcs.attempt_to_acquire_leader()
threads = [threading.Thread(target=renew, args=(dcs,)) for dcs in clients]
for thread in threads:
    thread.start()
open(stop + '.ready', 'w').close()
for thread in threads:
    thread.join()
`;

/**
 * Renews leader locks through the host's member with Patroni's own client while `operation` runs. Patroni itself renews
 * its lock too rarely to have a request in flight when etcd stops.
 */
export async function renewLocksDuring(host: LabHost, operation: () => Promise<unknown>): Promise<void> {
  const stop = `/run/renewals-${Date.now()}`;
  const member = `${host.address}:2379`;
  const args = ['python3', '-c', renewalLoop, patroniFile, member, stop];
  const renewals = host.runWith({ timeoutMs: 600_000 }, 'nice', ...args);
  try {
    await pollUntil('the renewals start', waitMsMax, async () =>
      (await host.run('test', '-e', `${stop}.ready`)).code === 0 ? { value: true } : { notYet: 'no lock' },
    );
    await operation();
  } finally {
    await host.must('touch', stop);
  }
  const { code, stdout, stderr } = await renewals;
  expect({ code, stdout }, stderr.slice(-2_000)).toEqual({ code: 0, stdout: '' });
}

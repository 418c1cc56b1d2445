/** Runs PostgreSQL under Patroni on a host that has the `patroni` layer. */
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

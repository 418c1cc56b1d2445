/** Runs a primary and a replica under Patroni, on two hosts that have the `patroni` layer. */
import { pollUntil } from './commands.js';
import type { LabHost } from './host.js';

const waitMsMax = 180_000;

export class PatroniPair {
  readonly configFile: string;
  /** The number of committed rows. */
  rows = 0;
  private isSynchronous = false;

  constructor(
    readonly scope: string,
    private readonly port: number,
    public primary: LabHost,
    public replica: LabHost,
  ) {
    this.configFile = `/etc/patroni/${scope}.yml`;
  }

  /** `settings` extends the dynamic configuration. The long timeouts outlast a restore on a busy machine. */
  async start(etcdSettings: string, settings: object): Promise<void> {
    this.isSynchronous = 'synchronous_mode' in settings;
    const postgresql = { use_pg_rewind: true };
    const dcs = { ttl: 300, loop_wait: 2, retry_timeout: 120, postgresql, ...settings };
    await this.startOn(this.primary, etcdSettings, dcs);
    await this.waitForPrimary();
    await this.waitForResult(this.primary, 'create table t (id int)', 'CREATE TABLE');
    await this.startOn(this.replica, etcdSettings, dcs);
    await this.waitForReplication();
  }

  async sql(host: LabHost, statement: string): Promise<string> {
    const psql = ['psql', '-h', '/tmp', '-p', String(this.port), '-Atc', statement];
    const { stdout, stderr } = await host.run('runuser', '-u', 'postgres', '--', ...psql);
    return (stdout || stderr).trim();
  }

  patronictl(...args: string[]): Promise<string> {
    return this.primary.must('patronictl', '-c', this.configFile, ...args);
  }

  /** Waits until `primary` holds the leader key and accepts writes. */
  async waitForPrimary(): Promise<void> {
    await this.waitForRole(this.primary, 'leader');
    await this.waitForResult(this.primary, 'select pg_is_in_recovery()', 'f');
  }

  /** Lets the replica catch up, and swaps the roles. */
  async switchOver(): Promise<void> {
    await this.waitForResult(this.primary, 'alter role replicator login', 'ALTER ROLE');
    await this.waitForReplication();
    // Patroni refuses until it has noticed that the replica is up to date.
    await this.waitFor(this.primary, 'a switchover', async () => {
      const output = await this.patronictl('switchover', '--candidate', this.replica.name, '--force');
      return !output.includes('412');
    });
    [this.primary, this.replica] = [this.replica, this.primary];
    await this.waitForPrimary();
    await this.waitForReplication();
  }

  /** Disconnects the replica, and commits rows that only the primary has. */
  async insertUnreplicated(rows: number): Promise<void> {
    await this.waitForResult(this.primary, 'alter role replicator nologin', 'ALTER ROLE');
    const disconnect = 'select count(pg_terminate_backend(pid)) from pg_stat_replication';
    await this.waitForResult(this.primary, disconnect, '0');
    await this.waitForResult(
      this.primary,
      `insert into t select generate_series(1, ${rows})`,
      `INSERT 0 ${rows}`,
    );
    this.rows += rows;
  }

  waitForResult(host: LabHost, statement: string, expected: string): Promise<void> {
    return this.waitFor(
      host,
      `${statement} = ${expected}`,
      async () => (await this.sql(host, statement)) === expected,
    );
  }

  private async waitForReplication(): Promise<void> {
    const streaming = "select count(*) from pg_stat_replication where state = 'streaming'";
    await this.waitForResult(this.primary, streaming, '1');
    await this.waitForResult(this.replica, 'select count(*) from t', String(this.rows));
    // Patroni 3.0 blocks commits forever if a standby disconnects before the sync key names it.
    if (this.isSynchronous) await this.waitForRole(this.replica, 'sync');
  }

  private waitForRole(host: LabHost, role: 'leader' | 'sync'): Promise<void> {
    const request = `exec 3<>/dev/tcp/127.0.0.1/${this.apiPort}; printf 'GET /${role} HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3`;
    return this.waitFor(host, `the ${role} key`, async () =>
      (await host.run('bash', '-c', request)).stdout.includes(' 200 OK'),
    );
  }

  private async waitFor(host: LabHost, what: string, isDone: () => Promise<boolean>): Promise<void> {
    await pollUntil(`${this.scope} on ${host.name}: ${what}`, waitMsMax, async () => {
      if (await isDone()) return { value: true };
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      return { notYet: await host.must('journalctl', '-u', this.scope, '-n', '25', '-o', 'cat') };
    });
  }

  private get apiPort(): number {
    return this.port + 3_000;
  }

  private async startOn(host: LabHost, etcdSettings: string, dcs: object): Promise<void> {
    const binDir = await host.must('sh', '-c', 'ls -d /usr/lib/postgresql/*/bin');
    host.write(
      this.configFile,
      `scope: ${this.scope}
name: ${host.name}
restapi: { listen: '0.0.0.0:${this.apiPort}', connect_address: '${host.address}:${this.apiPort}' }
${etcdSettings}
bootstrap:
  dcs: ${JSON.stringify(dcs)}
  initdb: [no-sync]
postgresql:
  listen: 0.0.0.0:${this.port}
  connect_address: ${host.address}:${this.port}
  data_dir: /var/lib/postgresql/${this.scope}
  bin_dir: ${binDir.trim()}
  authentication: { superuser: { username: postgres }, replication: { username: replicator } }
  parameters: { unix_socket_directories: /tmp, fsync: 'off' }
  pg_hba: [local all all trust, host all all all trust, host replication all all trust]
  basebackup: [no-sync, checkpoint: fast]
`,
    );
    await host.must('chown', '-R', 'postgres:', '/etc/patroni');
    await host.must('systemd-run', `--unit=${this.scope}`, '--uid=postgres', 'patroni', this.configFile);
  }
}

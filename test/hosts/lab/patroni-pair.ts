/** Runs a primary and a replica under Patroni, on two hosts that have the `patroni` layer. */
import { pollUntil } from './commands.js';
import type { LabHost } from './host.js';

const waitMsMax = 180_000;

export class PatroniPair {
  readonly configFile: string;
  readonly dataDir: string;
  binDir = '';
  /** The number of committed rows. */
  rows = 0;
  private isSynchronous = false;

  constructor(
    readonly scope: string,
    readonly port: number,
    public primary: LabHost,
    public replica: LabHost,
  ) {
    this.configFile = `/etc/patroni/${scope}.yml`;
    this.dataDir = `/var/lib/postgresql/${scope}`;
  }

  get hosts(): LabHost[] {
    return [this.replica, this.primary];
  }

  /**
   * Starts a plain PostgreSQL on `upstream`, and the pair as its standby cluster. `settings` extends the dynamic
   * configuration. The long timeouts outlast a restore on a busy machine.
   */
  async startAsStandby(upstream: LabHost, etcdSettings: string, settings: object): Promise<void> {
    this.binDir = await upstream.sh('ls -d /usr/lib/postgresql/*/bin');
    await this.startUpstream(upstream);
    const dcs = {
      ttl: 300,
      loop_wait: 2,
      retry_timeout: 120,
      postgresql: { use_pg_rewind: true, parameters: { wal_level: 'logical' } },
      standby_cluster: { host: upstream.address, port: this.port },
      ...settings,
    };
    await this.startOn(this.primary, etcdSettings, dcs);
    await this.waitForRole(this.primary, 'standby-leader');
    await this.startOn(this.replica, etcdSettings, dcs);
    await this.waitForReplication();
  }

  /** The unit is transient, so it does not start at boot. */
  async startPatroni(host: LabHost): Promise<void> {
    await host.must('systemd-run', `--unit=${this.scope}`, '--uid=postgres', 'patroni', this.configFile);
  }

  /** Changes the dynamic configuration. Null removes a setting. */
  async configure(settings: Readonly<Record<string, unknown>>): Promise<void> {
    const options = Object.entries(settings).map(([name, value]) => `--set=${name}=${JSON.stringify(value)}`);
    await this.patronictl('edit-config', '--force', ...options);
    if ('synchronous_mode' in settings) this.isSynchronous = settings.synchronous_mode === true;
  }

  /** Runs a command line that must succeed as a database administrator would, and confirms its prompt. */
  shell(host: LabHost, line: string): Promise<string> {
    const env = [`PATRONICTL_CONFIG_FILE=${this.configFile}`, 'PGHOST=/tmp', `PGPORT=${this.port}`];
    return host.must('runuser', '-u', 'postgres', '--', 'env', ...env, 'sh', '-ec', `echo y | ${line}`);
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

  /** Reconnects the replica, and waits until it has every row. */
  async catchUp(): Promise<void> {
    await this.waitForResult(this.primary, 'alter role replicator login', 'ALTER ROLE');
    await this.waitForReplication();
  }

  /** Lets the replica catch up, and swaps the roles. */
  async switchOver(): Promise<void> {
    await this.catchUp();
    // Patroni refuses until it has noticed that the replica is up to date.
    await this.waitFor(this.primary, 'a switchover', async () => {
      const output = await this.patronictl('switchover', '--candidate', this.replica.name, '--force');
      return !output.includes('details: 412');
    });
    this.swapRoles();
    await this.waitForPrimary();
    await this.waitForReplication();
  }

  /** Records that the replica has become the leader. */
  swapRoles(): void {
    [this.primary, this.replica] = [this.replica, this.primary];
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

  private waitForRole(host: LabHost, role: 'leader' | 'standby-leader' | 'sync'): Promise<void> {
    const request = `exec 3<>/dev/tcp/127.0.0.1/${this.apiPort}; printf 'GET /${role} HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3`;
    return this.waitFor(host, `the ${role} key`, async () =>
      (await host.run('bash', '-c', request)).stdout.includes(' 200 OK'),
    );
  }

  async waitFor(host: LabHost, what: string, isDone: () => Promise<boolean>): Promise<void> {
    await pollUntil(`${this.scope} on ${host.name}: ${what}`, waitMsMax, async () => {
      if (await isDone()) return { value: true };
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      return { notYet: await host.must('journalctl', '-u', this.scope, '-n', '25', '-o', 'cat') };
    });
  }

  private get apiPort(): number {
    return this.port + 3_000;
  }

  private async startUpstream(host: LabHost): Promise<void> {
    await this.shell(host, `${this.binDir}/initdb --no-sync ${this.dataDir}`);
    host.write(`${this.dataDir}/pg_hba.conf`, 'local all all trust\nhost all,replication all all trust\n');
    const server = `${this.binDir}/postgres -D ${this.dataDir} -F -h ${host.address} -p ${this.port} -k /tmp`;
    await host.sh(
      `systemd-run --unit=${this.scope} --uid=postgres ${server} --wal_level=logical --wal_log_hints=on --wal_keep_size=128`,
    );
    await this.waitForResult(host, 'create role replicator login replication', 'CREATE ROLE');
    await this.waitForResult(host, 'create table t (id int)', 'CREATE TABLE');
  }

  private async startOn(host: LabHost, etcdSettings: string, dcs: object): Promise<void> {
    host.write(
      this.configFile,
      `scope: ${this.scope}
name: ${host.name}
restapi: { listen: '0.0.0.0:${this.apiPort}', connect_address: '${host.address}:${this.apiPort}' }
${etcdSettings}
bootstrap:
  dcs: ${JSON.stringify(dcs)}
postgresql:
  listen: 0.0.0.0:${this.port}
  connect_address: ${host.address}:${this.port}
  data_dir: ${this.dataDir}
  bin_dir: ${this.binDir}
  authentication: { superuser: { username: postgres }, replication: { username: replicator } }
  parameters: { unix_socket_directories: /tmp, fsync: 'off' }
  pg_hba: [local all all trust, host all all all trust, host replication all all trust]
  basebackup: [no-sync, checkpoint: fast]
`,
    );
    await host.must('chown', '-R', 'postgres:', '/etc/patroni');
    await this.startPatroni(host);
  }
}

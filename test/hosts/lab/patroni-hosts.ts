/** Runs a database cluster of docs/guides/patroni.md under writes, with Debian's `patroni.service`. */
import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { pollUntil, waitMsMax } from './commands.js';
import type { LabHost } from './host.js';

const patroniConfigFile = '/etc/patroni/config.yml';

/** Commits a row twice a second, and logs its ID or the error. */
const writeLoop = `while :; do psql -qAt "$0" -c 'insert into t default values returning id' >> "$1" 2>&1; sleep 0.5; done`;

export class PatroniHosts {
  private firstPrimary = '';

  /** `client` runs psql. */
  constructor(
    readonly scope: string,
    readonly primary: LabHost,
    readonly replica: LabHost,
    private readonly client: LabHost,
  ) {}

  get hosts(): LabHost[] {
    return [this.primary, this.replica];
  }

  /** Runs a command line that must succeed, with the variable that the guide exports. */
  shell(line: string, host = this.replica): Promise<string> {
    return host.must('env', `PATRONICTL_CONFIG_FILE=${patroniConfigFile}`, 'sh', '-ec', line);
  }

  /** Edits Patroni's file on both hosts with a sed script. */
  async editConfig(script: string): Promise<void> {
    for (const host of this.hosts) await host.must('sed', '-i', script, patroniConfigFile);
  }

  async startWrites(): Promise<void> {
    await this.sql(this.primary, 'create table t (id serial)');
    this.firstPrimary = await this.primaryIdentity();
    const target = this.connection(this.hosts, 'target_session_attrs=read-write');
    await this.client.must(
      'systemd-run',
      `--unit=writer-${this.scope}`,
      'sh',
      '-c',
      writeLoop,
      target,
      this.logFile,
    );
  }

  /** Waits for a cycle of both members, and checks that PostgreSQL has not noticed anything so far. */
  async expectUndisturbed(): Promise<void> {
    const since = `--since=@${Math.ceil(Date.now() / 1_000)}`;
    await this.waitForLog(this.primary, /INFO: no action.*the leader with the lock/, since);
    await this.waitForLog(this.replica, /INFO: no action.*following a leader/, since);
    expect(await this.primaryIdentity(), this.scope).toBe(this.firstPrimary);
    expect(this.writeLog().filter((line) => !/^\d+$/.test(line))).toEqual([]);
    await this.waitForRows(this.replica, this.committedIds());
  }

  committedIds(): string[] {
    return this.writeLog().filter((line) => /^\d+$/.test(line));
  }

  async waitForRows(host: LabHost, ids: readonly string[]): Promise<void> {
    expect(ids.length).toBeGreaterThan(0);
    await pollUntil(`${host.name} has every committed row`, waitMsMax, async () => {
      const stored = new Set((await this.sql(host, 'select id from t')).split('\n'));
      const missing = ids.filter((id) => !stored.has(id));
      return missing.length === 0 ? { value: true } : { notYet: missing.join() };
    });
  }

  async waitForLog(host: LabHost, pattern: RegExp, since = '--boot'): Promise<void> {
    await pollUntil(`Patroni on ${host.name} logs ${pattern}`, waitMsMax, async () => {
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      const log = await host.must('journalctl', '--unit=patroni', '--output=cat', since);
      return pattern.test(log) ? { value: true } : { notYet: log.slice(-3_000) };
    });
  }

  /** A demotion restarts PostgreSQL, and a promotion starts a new timeline. */
  private primaryIdentity(): Promise<string> {
    return this.sql(
      this.primary,
      'select pg_postmaster_start_time(), left(pg_walfile_name(pg_current_wal_lsn()), 8)',
    );
  }

  private async sql(host: LabHost, statement: string): Promise<string> {
    return (await this.client.must('psql', '-qAt', this.connection([host]), '-c', statement)).trim();
  }

  private connection(hosts: readonly LabHost[], options = ''): string {
    const addresses = hosts.map(({ address }) => address).join();
    return `host=${addresses} user=postgres password=SUPERUSER_PASSWORD connect_timeout=20 ${options}`;
  }

  private get logFile(): string {
    return `/root/${this.scope}.writes`;
  }

  /** Omits a line that is still being written. */
  private writeLog(): string[] {
    return readFileSync(this.client.path(this.logFile), 'utf8').split('\n').slice(0, -1);
  }
}

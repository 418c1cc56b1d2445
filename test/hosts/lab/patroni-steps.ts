/**
 * Follows the steps that a restore prints for Patroni. It runs only printed commands, and chooses servers only from their
 * output.
 */
import { expect } from 'vitest';
import type { LabHost } from './host.js';
import type { PatroniPair } from './patroni-pair.js';

export class PatroniSteps {
  private readonly commands: string[];

  constructor(
    private readonly pair: PatroniPair,
    output: string,
  ) {
    this.commands = output.match(/(?<=^next: ).*/gm) ?? [];
  }

  /** `laterChanges` are the settings that the operator remembers changing after the snapshot. */
  async follow(laterChanges: Readonly<Record<string, string>> = {}): Promise<void> {
    const { pair } = this;
    if (this.find('show-config') !== undefined) {
      expect(await this.run('show-config')).toContain('pause: true');
      for (const [SETTING, VALUE] of Object.entries(laterChanges))
        await this.run('SETTING=', { SETTING, VALUE });
    }
    let list = '';
    await pair.waitFor(pair.primary, 'every host in the list', async () => {
      list = await this.list();
      return pair.hosts.every((host) => rowOf(list, host) !== '');
    });
    expect(list).toContain('Maintenance mode: on');
    if (!list.includes('Leader')) await this.chooseLeader(list);
    await pair.waitFor(pair.primary, 'a leader in the list', async () => {
      list = await this.list();
      return list.includes('Leader');
    });
    const leader = pair.hosts.find((host) => rowOf(list, host).includes('Leader'))!;
    if (this.find('pg_replication_slots') !== undefined) await this.addSlots(leader);
    const since = `--since=@${Date.now() / 1_000}`;
    expect(await this.run('patronictl resume')).toContain('resumed');
    // Patroni logs this at the end of a cycle, after it has dropped any slots. While paused, it adds a prefix.
    await pair.waitFor(leader, 'a cycle after the pause', async () =>
      (await leader.must('journalctl', '-u', pair.scope, since)).includes('INFO: no action'),
    );
  }

  list(): Promise<string> {
    return this.run('patronictl list');
  }

  private async chooseLeader(list: string): Promise<void> {
    const paths = { BIN_DIR: this.pair.binDir, DATA_DIR: this.pair.dataDir };
    const candidates = await withHighest(this.pair.hosts, async (host) => {
      const timelines = await this.run('pg_controldata', paths, host);
      return Math.max(...timelines.match(/\d+/g)!.map(Number));
    });
    for (const host of candidates)
      if (rowOf(list, host).includes('stopped')) await this.run('patronictl restart', { MEMBER: host.name });
    if ((await this.list()).includes('Leader')) return;
    const [newest] = await withHighest(candidates, async (host) => {
      const [high = '', low = ''] = (await this.run('_lsn()', {}, host)).split('/');
      return Number.parseInt(high + low.padStart(8, '0'), 16);
    });
    await this.run('patronictl failover', { MEMBER: newest!.name }).catch(async (error: unknown) => {
      // A primary may have taken the leader key in the meantime.
      if (!rowOf(await this.list(), newest!).includes('Leader')) throw error;
    });
  }

  private async addSlots(leader: LabHost): Promise<void> {
    for (const row of (await this.run('pg_replication_slots', {}, leader)).split('\n')) {
      const [SLOT = '', DATABASE = '', PLUGIN = ''] = row.split('|');
      if (PLUGIN !== '') await this.run('slots.SLOT', { SLOT, DATABASE, PLUGIN });
    }
  }

  private find(part: string): string | undefined {
    return this.commands.find((command) => command.includes(part));
  }

  private run(
    part: string,
    placeholders: Readonly<Record<string, string>> = {},
    host = this.pair.replica,
  ): Promise<string> {
    const command = this.find(part);
    if (command === undefined)
      throw new Error(`no printed step contains "${part}":\n${this.commands.join('\n')}`);
    return this.pair.shell(
      host,
      command.replace(/\b[A-Z_]+\b/g, (word) => placeholders[word] ?? word),
    );
  }
}

function rowOf(list: string, host: LabHost): string {
  return list.split('\n').find((row) => row.startsWith(`| ${host.name} `)) ?? '';
}

async function withHighest(
  hosts: readonly LabHost[],
  measure: (host: LabHost) => Promise<number>,
): Promise<LabHost[]> {
  const values = await Promise.all(hosts.map(measure));
  return hosts.filter((_, index) => values[index] === Math.max(...values));
}

/**
 * A bootstrapped cluster on booted hosts, with an application that continuously writes through every member. This file
 * checks the invariants during and after each fault; faults.ts injects the faults.
 */
import { existsSync, readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { ClientApplication } from '../../hosts/lab/application.js';
import { pollUntil, waitMsMax } from '../../hosts/lab/commands.js';
import type { LabHost } from '../../hosts/lab/host.js';
import type { Lab } from '../../hosts/lab/lab.js';
import { startAgents } from '../../hosts/lab/operator.js';
import type { HostName } from '../../hosts/lab/paths.js';
import { repairFile } from '../../hosts/lab/repair.js';
import { type MemberView, unhealthyReason, watchMemberLists } from './member-lists.js';

export const dataDir = '/var/lib/etcd/default.etcd';
const firstStartPermit = 'run/etcd-agent/may-start-empty';

/** Short timeouts keep the tests fast. `hold: 0s` allows repeated repairs of one node. */
export const fastHealing = {
  watch: '2s',
  stopped: '4s',
  removed: '4s',
  replace: '4s',
  hold: '0s',
  repairsPerDayMax: '100',
} as const;

export interface RoundExpectations {
  /** The hosts that must get a new member. All others must keep their member ID. */
  readonly replaced?: readonly LabHost[];
}

export class HostsWorld {
  readonly application: ClientApplication;

  /** Starts the application on an existing cluster. */
  constructor(
    readonly lab: Lab,
    /** The hosts that must have a member. A test updates them when it changes the topology. */
    public hosts: readonly LabHost[],
    /** The join tokens that the agents enrolled with. */
    readonly tokens: readonly string[] = [],
    writePauseMs?: number,
  ) {
    this.application = new ClientApplication(lab, writePauseMs);
  }

  /** Starts and enrolls the agents, and bootstraps the cluster. `coordinator init` must have run. */
  static async start(lab: Lab, writePauseMs?: number): Promise<HostsWorld> {
    const tokens = await startAgents(lab);
    await lab.expect(0, 'bootstrap', '--yes');
    const world = new HostsWorld(lab, lab.hosts, tokens, writePauseMs);
    await world.waitUntilHealthy();
    return world;
  }

  host(name: HostName): LabHost {
    return this.lab.host(name);
  }

  /** Waits for a leader and returns its host. */
  leader(): Promise<LabHost> {
    return pollUntil('a leader', waitMsMax, async () => {
      const views = await this.observe();
      const found = views.find(({ id, leader }) => id !== undefined && id === leader);
      return found === undefined ? { notYet: JSON.stringify(views) } : { value: found.host };
    });
  }

  async follower(): Promise<LabHost> {
    const leader = await this.leader();
    return this.hosts.find((host) => host !== leader)!;
  }

  /** Returns the member IDs by host name, with undefined for a member that does not respond. */
  async ids(): Promise<Readonly<Record<string, string | undefined>>> {
    return Object.fromEntries((await this.observe()).map(({ host, id }) => [host.name, id]));
  }

  /** Like `ids`, but waits until every member responds. */
  private everyId(): Promise<Readonly<Record<string, string | undefined>>> {
    return pollUntil('the ID of every member', waitMsMax, async () => {
      const ids = await this.ids();
      return Object.values(ids).includes(undefined) ? { notYet: JSON.stringify(ids) } : { value: ids };
    });
  }

  /** Waits until every host has a healthy voter that all members list, and no repair is in progress. */
  async waitUntilHealthy(): Promise<void> {
    await pollUntil('a healthy cluster', waitMsMax, async () => {
      const why = unhealthyReason(await this.observe()) ?? this.pendingWork();
      return why === undefined ? { value: undefined } : { notYet: why };
    });
  }

  /**
   * Injects `fault` and waits for the cluster to recover. Throughout, at most one member may be unstarted or a learner,
   * and no node may have two entries. Afterward, all members must have every acknowledged write and identical data.
   */
  async round(fault: () => Promise<unknown>, { replaced = [] }: RoundExpectations = {}): Promise<void> {
    const before = await this.everyId();
    const watch = watchMemberLists(this.application, this.hosts);
    try {
      await fault();
      await pollUntil('the new members', waitMsMax, async () => {
        const ids = await this.ids();
        const waited = replaced.filter(({ name }) => ids[name] === undefined || ids[name] === before[name]);
        return waited.length === 0
          ? { value: ids }
          : { notYet: `${waited.map(({ name }) => name)} not replaced` };
      });
      await this.waitUntilHealthy();
      await Promise.all(this.hosts.map((host) => this.application.waitForWrite(host)));
      expect(await watch.stop(), 'member list violations during the round').toEqual([]);
      const after = await this.everyId();
      for (const host of this.hosts) {
        const isAnother = after[host.name] !== before[host.name];
        expect(isAnother, `${host.name} has a new member ID`).toBe(replaced.includes(host));
      }
      await this.expectNothingLost();
    } finally {
      await watch.stop();
    }
  }

  /** Every acknowledged write is in every member's store, and the stores are equal. */
  async expectNothingLost(): Promise<void> {
    for (const host of this.hosts) {
      expect(await this.application.missingOn(host), `acknowledged writes that ${host.name} lacks`).toEqual(
        [],
      );
    }
    const { header } = await this.application.request('status', this.hosts[0]!);
    const hashes = await Promise.all(
      this.hosts.map((host) => this.application.request('hash', host, header.revision)),
    );
    expect(new Set(hashes).size, 'distinct key hashes').toBe(1);
  }

  /** Waits until the agents of `others` have recorded that the host's member is past the log index `index`. */
  async waitUntilRecorded(
    host: LabHost,
    memberId: string,
    index: number,
    others: readonly LabHost[],
  ): Promise<void> {
    await pollUntil(`the peers record the progress of ${host.name}`, 60_000, async () => {
      const known = others.map((other) => positionOn(other, memberId));
      if (known.every((each) => each > index)) return { value: undefined };
      return { notYet: `${known}, expected more than ${index}` };
    });
  }

  close(): Promise<void> {
    return this.application.close();
  }

  private observe(): Promise<MemberView[]> {
    return Promise.all(
      this.hosts.map(async (host) => {
        try {
          const [status, list] = await Promise.all([
            this.application.query('status', host),
            this.application.query('members', host),
          ]);
          return { host, id: status.header.member_id, leader: status.leader, list: list.members ?? [] };
        } catch (error) {
          return { host, silent: (error as Error).message };
        }
      }),
    );
  }

  private pendingWork(): string | undefined {
    const off = this.hosts.find((host) => !host.isRunning);
    if (off !== undefined) return `${off.name} is powered off`;
    const repaired = this.hosts.find((host) => existsSync(host.path(repairFile)));
    if (repaired !== undefined) return `a repair of ${repaired.name} is in progress`;
    const permitted = this.hosts.find((host) => existsSync(host.runPath(firstStartPermit)));
    return permitted === undefined ? undefined : `${permitted.name} has a permit to start empty`;
  }
}

/** Returns the member's highest log index that the host's agent has recorded on disk, or 0 if there is none. */
function positionOn(host: LabHost, memberId: string): number {
  const file = host.path('/var/lib/etcd-agent/positions.json');
  if (!existsSync(file)) return 0;
  const { members } = JSON.parse(readFileSync(file, 'utf8')) as {
    members: readonly { readonly memberId: string; readonly index: string }[];
  };
  return Number(members.find((each) => each.memberId === memberId)?.index ?? 0);
}

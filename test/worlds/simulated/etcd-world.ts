/**
 * State shared by the simulated etcds of one run: disks by host, processes by URL, and the history against which each
 * process start and each committed entry is checked.
 */
import type { ClusterId, MemberId } from '@etcd-agent/etcd';
import type { SimChance } from './chance.js';
import type { SimClock } from './clock.js';
import { type EtcdDisk, type LogEntry, lastLogEntry } from './etcd-disk.js';
import type { EtcdModelOptions, EtcdObserver } from './etcd-model.js';
import type { SimEtcd } from './etcd-process.js';
import type { SimNetwork } from './network.js';

/** The polling interval for peer connections, and the timeout after which a silent one is dropped. */
const linkPollMs = 200;
const linkTimeoutMs = 5_000;

export class EtcdWorld {
  readonly clock: SimClock;
  readonly chance: SimChance;
  readonly network: SimNetwork;
  readonly observer: EtcdObserver | undefined;
  readonly hostOf: (url: string) => string;
  readonly defragmentMs: () => number;
  readonly snapshotCount: number;
  readonly #disks = new Map<string, EtcdDisk>();
  readonly #processes = new Set<SimEtcd>();
  /** The same processes, indexed by peer URL. */
  readonly #byPeerURL = new Map<string, Set<SimEtcd>>();
  /** The persisted state of each member ID when its last process exited. */
  readonly #stateAtExit = new Map<
    string,
    { readonly hardTerm: number; readonly term: number; readonly index: number }
  >();
  readonly #committed = new Map<ClusterId, LogEntry[]>();
  /** The minor version of each cluster. It is that of the oldest member, and never decreases. */
  readonly #minors = new Map<ClusterId, number>();
  #requests = 0;
  #isPollingLinks = false;

  constructor(options: EtcdModelOptions) {
    this.clock = options.clock;
    this.chance = options.chance.stream('etcd');
    this.network = options.network;
    this.observer = options.observer;
    this.defragmentMs = options.defragmentMs ?? (() => 1_000);
    this.snapshotCount = options.snapshotCount ?? Number.POSITIVE_INFINITY;
    this.hostOf = options.hostOf ?? ((url) => new URL(url).hostname);
  }

  diskOf(node: string): EtcdDisk | undefined {
    return this.#disks.get(node);
  }

  setDisk(node: string, disk: EtcdDisk | undefined): void {
    if (disk === undefined) this.#disks.delete(node);
    else this.#disks.set(node, disk);
  }

  processes(): readonly SimEtcd[] {
    return [...this.#processes];
  }

  add(process: SimEtcd): void {
    this.#processes.add(process);
    for (const url of process.conf.initialAdvertisePeerURLs) {
      const listeners = this.#byPeerURL.get(url) ?? new Set();
      this.#byPeerURL.set(url, listeners.add(process));
    }
    if (this.#isPollingLinks) return;
    this.#isPollingLinks = true;
    this.clock.quietlyAfter(linkPollMs, () => this.#pollLinks());
  }

  onExit(process: SimEtcd): void {
    this.#processes.delete(process);
    for (const url of process.conf.initialAdvertisePeerURLs) this.#byPeerURL.get(url)?.delete(process);
    if (process.disk !== undefined) this.#remember(process.disk);
  }

  newRequest(): string {
    this.#requests += 1;
    return `request-${this.#requests}`;
  }

  /** The process whose peer port is open at that URL. */
  atPeerURL(url: string): SimEtcd | undefined {
    for (const process of this.#byPeerURL.get(url) ?? []) if (process.raft !== undefined) return process;
    return undefined;
  }

  /** The process that listens, or will listen, for clients at that URL. */
  atClientURL(url: string): SimEtcd | undefined {
    for (const process of this.#processes) {
      if (!process.isClientPortClosed && process.conf.advertiseClientURLs.includes(url)) return process;
    }
    return undefined;
  }

  /**
   * Returns the process that `requester` reaches as member `id`, or undefined if a different member listens at that URL.
   */
  memberProcess(requester: SimEtcd, id: MemberId): SimEtcd | undefined {
    const row = requester.members.find((each) => each.id === id);
    const url = row?.peerURLs[0];
    const found = url === undefined ? undefined : this.atPeerURL(url);
    if (found !== undefined) return this.#isMember(found, requester, id) ? found : undefined;
    // A member that `requester` does not know yet, or that is not at its listed URL, opens the connection itself.
    for (const process of this.#processes) {
      if (process.raft === undefined || !this.#isMember(process, requester, id)) continue;
      if (url === undefined || this.#finds(process, requester)) return process;
    }
    return undefined;
  }

  #finds(process: SimEtcd, other: SimEtcd): boolean {
    const row = process.members.find(({ id }) => id === other.disk?.memberId);
    return row !== undefined && this.atPeerURL(row.peerURLs[0]!) === other;
  }

  /** Called when a process has determined its ID, before it does anything else. */
  starting(process: SimEtcd, disk: EtcdDisk, emptyDisk: boolean): void {
    const key = `${disk.clusterId} ${disk.memberId}`;
    const previous = this.#stateAtExit.get(key);
    const last = lastLogEntry(disk);
    const behind =
      previous !== undefined &&
      (disk.hardState.term < previous.hardTerm ||
        last.term < previous.term ||
        (last.term === previous.term && last.index < previous.index));
    const runsAlready = this.processes().some(
      (other) => other !== process && other.running && other.disk !== undefined && keyOf(other.disk) === key,
    );
    const { node, rules } = process;
    const { memberId } = disk;
    this.observer?.started?.({
      node,
      minorsAhead: rules.minor - this.minorOf(disk.clusterId, rules.minor),
      memberId,
      emptyDisk,
      everStarted: previous !== undefined,
      behind,
      runsAlready,
    });
    this.#remember(disk);
  }

  /** Returns `own` if the cluster version has not been set yet. */
  minorOf(clusterId: ClusterId, own: number): number {
    return this.#minors.get(clusterId) ?? own;
  }

  /** The leader raises the cluster version once it reaches every member. */
  #raiseMinor(leader: SimEtcd): void {
    const { clusterId } = leader.disk!;
    const members = leader.members.map(({ id }) => this.memberProcess(leader, id));
    const oldest = Math.min(...members.map((member) => member?.rules.minor ?? 0));
    if (oldest > (this.#minors.get(clusterId) ?? 0)) this.#minors.set(clusterId, oldest);
  }

  committed(clusterId: ClusterId, entry: LogEntry): void {
    let log = this.#committed.get(clusterId);
    if (log === undefined) {
      log = [];
      this.#committed.set(clusterId, log);
    }
    const before = log[entry.index];
    log[entry.index] = entry;
    if (before === undefined) this.observer?.committed?.(entry, undefined, clusterId);
    // Members that were rolled back can elect a second leader for the same term.
    else if (before.term !== entry.term || before.request !== entry.request)
      this.observer?.committed?.(entry, before, clusterId);
  }

  #remember(disk: EtcdDisk): void {
    const { term, index } = lastLogEntry(disk);
    this.#stateAtExit.set(keyOf(disk), { hardTerm: disk.hardState.term, term, index });
  }

  #isMember(process: SimEtcd, requester: SimEtcd, id: MemberId): boolean {
    return process.disk?.memberId === id && process.disk.clusterId === requester.disk?.clusterId;
  }

  #pollLinks(): void {
    for (const process of this.processes()) {
      if (process.active) this.#pollLinksOf(process);
      if (process.active && process.raft?.leaderIsSettled === true) this.#raiseMinor(process);
    }
    this.#isPollingLinks = this.#processes.size > 0;
    if (this.#isPollingLinks) this.clock.quietlyAfter(linkPollMs, () => this.#pollLinks());
  }

  #pollLinksOf(process: SimEtcd): void {
    const { nowMs } = this.clock;
    const own = process.disk!.memberId;
    for (const { id } of process.members) {
      if (id === own) continue;
      const other = this.memberProcess(process, id);
      const isConnected = other !== undefined && this.network.canReachBothWays(process.node, other.node);
      const link = process.links.get(id);
      if (isConnected && other.active) {
        if (other.disk!.applied.removed.includes(own)) {
          process.learnRemoved();
          return;
        }
        if (link === undefined) process.links.set(id, { sinceMs: nowMs, lastMs: nowMs });
        else link.lastMs = nowMs;
      } else if (link !== undefined) {
        // An exited process resets its connections immediately. A silent one must time out.
        if (other === undefined || nowMs - link.lastMs > linkTimeoutMs) process.links.delete(id);
      }
    }
  }
}

function keyOf({ clusterId, memberId }: EtcdDisk): string {
  return `${clusterId} ${memberId}`;
}

/** A raft cluster between two restores. Its list of committed entries is the model that the archive is compared with. */
import type { SimChance } from '../simulated/chance.js';
import { encodeProtobuf } from '../simulated/etcd-wal.js';
import type { SimDisk } from '../simulated/sim-disk.js';
import { type WalEntry, WalWriter } from './wal-writer.js';

export interface RaftMember {
  readonly wal: WalWriter;
  /** The position of an entry equals its index. */
  log: WalEntry[];
  term: number;
  commit: number;
  /** An isolated leader keeps accepting writes, which are never committed. */
  actsAsLeader: boolean;
  /** Whether a fault has occurred that can leave a gap in this host's archive. */
  mayHaveGap: boolean;
}

export interface MemberHost {
  readonly disk: SimDisk;
  readonly isPowered: boolean;
  readonly isIsolated: boolean;
}

/** `field` is the request's field number in etcd's `InternalRaftRequest`. */
const requests = {
  put: { type: 0, field: 4, isNeeded: true, revisions: 1 },
  failedTransaction: { type: 0, field: 6, isNeeded: true, revisions: 0 },
  login: { type: 0, field: 1012, isNeeded: false, revisions: 0 },
  membership: { type: 1, field: 4, isNeeded: false, revisions: 0 },
  empty: { type: 0, field: undefined, isNeeded: false, revisions: 0 },
} as const;

export class RaftHistory {
  readonly cluster: { readonly name: string; readonly bootstrapId: string; readonly clusterId: string };
  readonly id: string;
  readonly members: RaftMember[];
  /** The position of an entry equals its index. */
  committed: WalEntry[];
  #leader: RaftMember | undefined;
  #term = 1;
  /** etcd 3.4.0 to 3.4.7 save the commit index before the record of a received snapshot. */
  readonly #savesStateFirst: boolean;

  constructor(
    private readonly machines: readonly MemberHost[],
    private readonly chance: SimChance,
    private readonly note: (event: string) => void,
    revision: number,
  ) {
    this.cluster = { name: 'sim', bootstrapId: chance.uuid(), clusterId: `c${chance.hex(15)}` };
    this.id = `${this.cluster.bootstrapId}-${this.cluster.clusterId}`;
    this.#savesStateFirst = chance.happens(0.5);
    this.committed = [{ index: 0, term: 0, type: 0, data: new Uint8Array(), isNeeded: false, revision }];
    this.members = machines.map(({ disk }) => this.#newMember(disk));
  }

  /** The position of the leader in `members`, or -1. */
  get leaderAt(): number {
    return this.members.indexOf(this.#leader!);
  }

  /** Returns the committed entries that a replay of this range needs. */
  needed(after: number, last: number): WalEntry[] {
    return this.committed.slice(after + 1, last + 1).filter(({ isNeeded }) => isNeeded);
  }

  write(kind: keyof typeof requests): void {
    for (const [at, member] of this.members.entries())
      if (member.actsAsLeader && this.machines[at]!.isPowered) this.#propose(member, kind);
  }

  /** Replicates and commits entries, after an election if there is no leader. */
  step(): void {
    for (const { wal } of this.members) if (this.chance.happens(0.5)) wal.finishWrite();
    const connected = this.#connected();
    if (!connected.includes(this.#leader!)) this.elect();
    const leader = this.#leader;
    if (leader === undefined) return;
    for (const member of connected)
      if (member !== leader && this.chance.happens(0.8)) this.#replicate(leader, member);
    const stored = leader.log.findLast((entry) =>
      this.#isMajority(connected.filter(({ log }) => log[entry.index] === entry)),
    );
    if (stored?.term !== leader.term || stored.index <= leader.commit) return;
    if (!leader.log.includes(this.committed.at(-1)!)) throw new Error('the model lost a committed entry');
    this.committed = leader.log.slice(0, stored.index + 1);
    this.#save(leader, [], stored.index);
  }

  elect(): void {
    const connected = this.#connected();
    this.#leader = this.chance
      .shuffled(connected)
      .find((candidate) => this.#isMajority(connected.filter((voter) => votesFor(voter, candidate))));
    if (this.#leader === undefined) return;
    this.note('election');
    this.#term += 1;
    for (const member of connected) this.#learnTerm(member);
    this.#leader.actsAsLeader = true;
    this.#propose(this.#leader, 'empty');
  }

  /** Replaces a member with an empty one, unless that could lose a committed entry. */
  replace(at: number): void {
    if (at === this.leaderAt || !this.members.every(({ log }) => log.includes(this.committed.at(-1)!)))
      return;
    this.note('replaced member');
    this.members[at] = { ...this.#newMember(this.machines[at]!.disk), mayHaveGap: true };
  }

  #propose(member: RaftMember, kind: keyof typeof requests): void {
    const { type, field, isNeeded, revisions } = requests[kind];
    const { term, log } = member;
    const body = encodeProtobuf([1, Buffer.from(`${kind} ${term} ${log.length} ${this.chance.hex(4)}`)]);
    const data =
      field === undefined ? new Uint8Array() : encodeProtobuf([field, body], [100, encodeProtobuf([1, 7n])]);
    const revision = log.at(-1)!.revision + revisions;
    this.#save(member, [{ index: log.length, term, type, data, isNeeded, revision }], member.commit);
  }

  #replicate(leader: RaftMember, member: RaftMember): void {
    if (member.term < this.#term) this.#learnTerm(member);
    const match = member.log.findLastIndex(({ index, term }) => leader.log[index]?.term === term);
    if (leader.commit - match > 8 && this.chance.happens(0.25)) {
      this.#sendSnapshot(leader, member, this.chance.int(match + 1, leader.commit));
      return;
    }
    const entries = leader.log.slice(match + 1, match + 1 + this.chance.int(1, 30));
    if (entries.length > 0 && member.log.length > match + 1) this.note('truncated log');
    this.#save(member, entries, Math.min(leader.commit, match + entries.length));
  }

  #sendSnapshot(leader: RaftMember, member: RaftMember, index: number): void {
    this.note('catch-up by snapshot');
    // Entries that arrive during the same turn of etcd's raft loop are saved together with the snapshot.
    const count = index >= member.log.length ? this.chance.int(0, 2) : 0;
    const entries = leader.log.slice(index + 1, index + 1 + count);
    member.mayHaveGap = true;
    member.log = leader.log.slice(0, index + 1);
    if (!this.#savesStateFirst) member.wal.snapshot(leader.log[index]!);
    this.#save(member, entries, Math.min(leader.commit, index + entries.length));
    if (this.#savesStateFirst) member.wal.snapshot(leader.log[index]!);
    member.wal.sync(this.chance.fraction());
  }

  #learnTerm(member: RaftMember): void {
    member.term = this.#term;
    member.actsAsLeader = false;
    member.wal.state(member.term, member.commit);
    member.wal.sync();
  }

  /** A new commit index alone causes no sync. etcd applies committed entries while it is still writing them. */
  #save(member: RaftMember, entries: readonly WalEntry[], commit: number): void {
    for (const entry of entries) {
      member.log.splice(entry.index, member.log.length, entry);
      member.wal.entry(entry);
    }
    if (commit > member.commit) {
      member.commit = commit;
      member.wal.state(member.term, commit);
    }
    if (entries.length > 0) member.wal.sync(this.chance.pick([1, 1, 0, this.chance.fraction()]));
  }

  #connected(): RaftMember[] {
    return this.members.filter((_, at) => this.machines[at]!.isPowered && !this.machines[at]!.isIsolated);
  }

  #isMajority(members: readonly RaftMember[]): boolean {
    return members.length > this.members.length / 2;
  }

  #newMember(disk: SimDisk): RaftMember {
    const wal = new WalWriter(disk, `a${this.chance.hex(15)}`, this.cluster.clusterId);
    return {
      wal,
      log: this.committed.slice(0, 1),
      term: 0,
      commit: 0,
      actsAsLeader: false,
      mayHaveGap: false,
    };
  }
}

function votesFor(voter: RaftMember, candidate: RaftMember): boolean {
  const own = voter.log.at(-1)!;
  const other = candidate.log.at(-1)!;
  return other.term === own.term ? other.index >= own.index : other.term > own.term;
}

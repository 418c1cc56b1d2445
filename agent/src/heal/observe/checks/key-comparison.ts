/**
 * Checks data consistency by comparing the members' keyspace hashes. Hashing reads the entire store and blocks writes
 * for about one second per gigabyte, so large databases are compared page by page instead. Both run in the background.
 *
 * While a CORRUPT alarm is active, all voters are compared repeatedly. Otherwise, the local member is compared with one
 * peer at intervals and whenever a member starts. A mismatch triggers two more comparisons, each covering all voters.
 * All voters are also compared while the local database may be a copy, and while a dispute is open.
 */

import { isDeepStrictEqual } from 'node:util';
import type { EtcdAdmin, MemberHash, MemberId } from '@etcd-agent/etcd';
import { compareMembers, extraTimeoutMsForSize } from '@etcd-agent/etcd';
import { trackGarbageBytes } from '@etcd-agent/platform';
import { hashCheckDbBytesMax } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import { type HashComparisonInput, hashComparisonPair } from '../../plan/hash-comparison-pair.js';
import type { HashFacts } from '../../plan/observed-state.js';
import { countVotes, groupByHash } from '../../plan/repair/count-votes.js';
import type { Credentials } from '../cluster/etcd-clients.js';
import type { ClusterObservation } from '../cluster/observe-cluster.js';
import { FullComparisonSchedule } from './full-comparison-schedule.js';
import type { RoutineWork } from './routine-work.js';
import type { VoteRecords } from './vote-records.js';

/** Timeout for computing one member's keyspace hash, before the time for its size. */
const hashMsMin = 60_000;
/**
 * Interval between hash comparisons while a CORRUPT alarm is active. Kept short so that the alarm can be cleared
 * promptly.
 */
const alarmedMs = 5_000;
/**
 * Delay before retrying an inconclusive hash comparison. A comparison is inconclusive if a compaction is running or a
 * member is unreachable.
 */
const retryMs = 60_000;
/** Delay before rechecking a mismatch. Hashes can differ simply because one member has not finished compacting. */
const repeatMs = 5_000;

type Groups = readonly (readonly MemberId[])[];

/** The inputs of one comparison. */
interface Round {
  readonly voters: readonly MemberId[];
  readonly healthy: readonly MemberId[];
  readonly read: (ids: readonly MemberId[]) => Promise<Groups | Error>;
  readonly findIndependent: () => Promise<ReadonlySet<MemberId>>;
}

export class KeyComparison {
  /** The start time of the last comparison in which the local member matched a peer. */
  matchedMs: number = Number.NEGATIVE_INFINITY;
  private facts: HashFacts = nothingKnown;
  /** Cache key for `facts`, derived from the active CORRUPT alarms and the local member ID. */
  private about = '';
  /**
   * When the last comparison finished. Initialized to the agent's start time, so that restarting the agent does not
   * trigger a comparison.
   */
  private finishedMs: number;
  private notBeforeMs = Number.NEGATIVE_INFINITY;
  private running = false;
  private readonly fullSchedule = new FullComparisonSchedule();
  /** Receives the result of the next conclusive comparison, if one was requested. */
  private requested: PromiseWithResolvers<'equal' | 'different'> | undefined;

  constructor(
    private readonly host: Pick<AgentHost, 'clock' | 'connectEtcd' | 'log'>,
    private readonly records: VoteRecords,
    private readonly routine: RoutineWork,
  ) {
    this.finishedMs = this.nowMs;
  }

  /** Compares the local member with a peer as soon as both are healthy. Concurrent requests share a result. */
  request(): Promise<'equal' | 'different'> {
    this.requested ??= Promise.withResolvers();
    return this.requested.promise;
  }

  /** Returns the latest result, and starts a background comparison if one is due. */
  observe(
    observed: HashComparisonInput,
    observation: ClusterObservation,
    credentials: Credentials | undefined,
    findIndependent: Round['findIndependent'],
  ): HashFacts {
    const { cluster, own } = observed;
    if (cluster.kind === 'unknown' || credentials === undefined) return nothingKnown;
    const alarms = cluster.alarms.filter(({ type }) => type === 'CORRUPT').map(({ memberId }) => memberId);
    const about = `${own.kind === 'answers' ? own.memberId : ''} ${alarms.sort()}`;
    if (about !== this.about || !isOf(cluster.members, this.facts)) this.facts = nothingKnown;
    if (about !== this.about) this.notBeforeMs = Number.NEGATIVE_INFINITY;
    this.about = about;
    const voters = cluster.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
    const dispute = this.records.disputeAmong(voters);
    const known = dispute ?? this.facts;
    const statuses = observation.endpoints.flatMap(({ status }) => status ?? []);
    const reasons = { copy: this.records.copy?.file, isDisputed: dispute !== undefined };
    const isFullDue = this.fullSchedule.isDue(observed, reasons, this.nowMs);
    if (this.running || this.nowMs < this.notBeforeMs) return known;
    const isRoutine = alarms.length === 0 && !isFullDue && this.requested === undefined;
    const signal = isRoutine ? this.routine.signal() : undefined;
    if (signal?.aborted) return known;
    const healthy = voters.filter((id) => cluster.healthy.includes(id));
    const read: Round['read'] = async (ids) => {
      const hashes = await this.read(ids, observation, credentials, alarms.length > 0, signal);
      return hashes instanceof Error ? hashes : groupByHash(hashes);
    };
    const round = { voters, healthy, read, findIndependent };
    if (alarms.length > 0) {
      if (this.nowMs - this.finishedMs >= alarmedMs) void this.begin(() => this.compareDuringAlarm(round));
    } else if (isFullDue) {
      void this.begin(() => this.compareAll(round, this.records.copy));
    } else if (dispute === undefined) {
      const sinceMs = this.requested === undefined ? this.nowMs - this.finishedMs : Number.POSITIVE_INFINITY;
      const pair = hashComparisonPair(observed, statuses, sinceMs);
      if (pair !== undefined) void this.begin(() => this.comparePair(round, pair));
    }
    return known;
  }

  private async compareDuringAlarm(round: Round): Promise<HashFacts> {
    const groups = await round.read(round.voters);
    return groups instanceof Error ? { kind: 'unclear', why: groups.message } : this.decide(round, groups);
  }

  private async comparePair(round: Round, pair: readonly MemberId[]): Promise<HashFacts | undefined> {
    const startedMs = this.nowMs;
    const groups = await round.read(pair);
    if (groups instanceof Error) return undefined;
    // If the other voters cannot be compared, the pair's difference still counts.
    if (groups.length > 1) return this.compareAll(round, undefined, groups);
    this.matchedMs = startedMs;
    return nothingKnown;
  }

  private async compareAll(
    round: Round,
    copy: VoteRecords['copy'],
    fallback?: Groups,
  ): Promise<HashFacts | undefined> {
    const startedMs = this.nowMs;
    const all = await this.fullSchedule.measure(
      () => this.nowMs,
      () => round.read(round.healthy),
    );
    const groups = all instanceof Error ? fallback : all;
    if (groups === undefined) return undefined;
    if (groups.length > 1) {
      await this.host.clock.sleep(repeatMs);
      return isDeepStrictEqual(groups, await round.read(groups.flat()))
        ? this.decide(round, groups)
        : undefined;
    }
    this.matchedMs = startedMs;
    const facts = await this.decide(round, groups);
    if (facts.kind !== 'equal') return nothingKnown;
    if (copy !== undefined) this.records.confirm(copy);
    return facts;
  }

  /** Counts the votes, and opens or closes the dispute. A side that could not be compared keeps it open. */
  private async decide({ voters, findIndependent }: Round, groups: Groups): Promise<HashFacts> {
    const facts = countVotes(groups, voters.length, groups.length > 1 ? await findIndependent() : new Set());
    const open = this.records.disputeAmong(voters);
    const compared = groups.flat();
    if (open?.groups.some((side) => !side.some((id) => compared.includes(id)))) return open;
    this.records.setDispute(facts.kind === 'disputed' ? facts : undefined);
    return facts;
  }

  /** Runs a comparison. If `compare` returns undefined, the comparison was inconclusive and is retried later. */
  private async begin(compare: () => Promise<HashFacts | undefined>): Promise<void> {
    const { about, requested } = this;
    this.running = true;
    const facts = await compare().catch((error: unknown) => {
      this.host.log.warn({ err: error }, 'cannot compare data between members');
      return undefined;
    });
    this.running = false;
    if (facts === undefined) this.notBeforeMs = this.nowMs + retryMs;
    else this.finishedMs = this.nowMs;
    // A dispute is kept in `records` instead, because it outlasts restarts and inconclusive comparisons.
    if (about === this.about)
      this.facts = facts === undefined || facts.kind === 'disputed' ? nothingKnown : facts;
    if (facts === undefined || requested === undefined) return;
    this.requested = undefined;
    requested.resolve(facts.kind === 'equal' || facts.kind === 'notAsked' ? 'equal' : 'different');
  }

  /**
   * Fetches the keyspace hash from each reachable member. Uses dedicated connections, because hashing needs a longer
   * timeout.
   */
  private async read(
    ids: readonly MemberId[],
    observation: ClusterObservation,
    credentials: Credentials,
    isAlarmed: boolean,
    signal: AbortSignal | undefined,
  ): Promise<readonly MemberHash[] | Error> {
    const opened: EtcdAdmin[] = [];
    try {
      const queried = observation.endpoints.filter(
        ({ status }) => status !== undefined && ids.includes(status.memberId),
      );
      const members = await Promise.all(
        queried.map(async (each) => {
          const { endpoint } = each.admin!;
          const admin = await this.host.connectEtcd({
            endpoint,
            ...credentials,
            deadlineMs: hashMsMin + extraTimeoutMsForSize(each.status!.dbSizeBytes),
          });
          opened.push(admin);
          return { admin, status: each.status! };
        }),
      );
      const isLarge = observation.endpoints.some(
        ({ status }) => (status?.dbSizeBytes ?? 0) > hashCheckDbBytesMax,
      );
      // A CORRUPT alarm blocks writes anyway, can block reads, and may concern old revisions, which only HashKV covers.
      const method = isLarge && !isAlarmed ? 'pages' : 'hashKV';
      const startedMs = this.nowMs;
      const hashes = await compareMembers(members, {
        method,
        needsHistory: isAlarmed,
        onRead(bytes) {
          trackGarbageBytes(bytes);
          signal?.throwIfAborted();
        },
      });
      const details = {
        nodes: queried.map(({ node }) => node),
        method,
        tookMs: Math.round(this.nowMs - startedMs),
      };
      if (hashes instanceof Error)
        this.host.log.warn({ ...details, why: hashes.message }, 'cannot compare data between members');
      else this.host.log.info(details, 'compared data between members');
      return hashes;
    } finally {
      for (const admin of opened) admin.close();
    }
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}

const nothingKnown: HashFacts = { kind: 'notAsked' };

/**
 * Returns true if the result of a hash comparison is still valid. The result becomes invalid once any member with a
 * mismatched hash has been replaced.
 */
function isOf(members: readonly { readonly id: MemberId }[], facts: HashFacts): boolean {
  return facts.kind !== 'differ' || facts.others.every((other) => members.some(({ id }) => id === other));
}

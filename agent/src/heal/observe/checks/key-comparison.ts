/**
 * Checks data consistency by comparing the members' keyspace hashes. Hashing reads the entire store and blocks writes
 * for about one second per gigabyte, so the check runs in the background.
 *
 * While a CORRUPT alarm is active, all voters are compared repeatedly. Otherwise, the local member is compared with one
 * peer every hour and whenever a member starts. A mismatch triggers two more comparisons, each covering all voters.
 */

import type { EtcdAdmin, MemberId } from '@etcd-agent/etcd';
import { extraTimeoutMsForSize } from '@etcd-agent/etcd';
import type { AgentHost } from '../../../host/agent-host.js';
import { type HashComparisonInput, hashComparisonPair } from '../../plan/hash-comparison-pair.js';
import type { HashFacts } from '../../plan/observed-state.js';
import type { Credentials } from '../cluster/etcd-clients.js';
import { type ClusterObservation, type MemberHash, readHashes } from '../cluster/observe-cluster.js';
import { deriveHashFacts } from '../derive-state.js';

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
  /** Receives the result of the next conclusive comparison, if one was requested. */
  private onResult: ((result: 'equal' | 'different') => void) | undefined;

  constructor(private readonly host: Pick<AgentHost, 'clock' | 'connectEtcd' | 'log'>) {
    this.finishedMs = this.nowMs;
  }

  /** Compares the local member with a peer as soon as both are healthy, whatever the size of the database. */
  request(): Promise<'equal' | 'different'> {
    return new Promise((resolve) => {
      this.onResult = resolve;
    });
  }

  /** Returns the latest result, and starts a background comparison if one is due. */
  observe(
    observed: HashComparisonInput,
    observation: ClusterObservation,
    credentials: Credentials | undefined,
  ): HashFacts {
    const { cluster, own } = observed;
    if (cluster.kind === 'unknown' || credentials === undefined) return nothingKnown;
    const alarms = cluster.alarms.filter(({ type }) => type === 'CORRUPT').map(({ memberId }) => memberId);
    const about = `${own.kind === 'answers' ? own.memberId : ''} ${alarms.sort()}`;
    if (about !== this.about || !isOf(cluster.members, this.facts)) this.facts = nothingKnown;
    if (about !== this.about) this.notBeforeMs = Number.NEGATIVE_INFINITY;
    this.about = about;
    if (this.running || this.nowMs < this.notBeforeMs) return this.facts;
    const voters = cluster.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
    const read = (ids: readonly MemberId[]) => this.read(ids, observation, credentials);
    const compareAll = async () => deriveHashFacts(await read(voters), voters.length);
    if (alarms.length > 0) {
      if (this.nowMs - this.finishedMs >= alarmedMs) void this.begin(compareAll);
      return this.facts;
    }
    const statuses = observation.endpoints.flatMap(({ status }) => status ?? []);
    const pair =
      this.onResult === undefined
        ? hashComparisonPair(observed, statuses, this.nowMs - this.finishedMs)
        : hashComparisonPair(observed, statuses, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
    if (pair !== undefined)
      void this.begin(async () => {
        const startedMs = this.nowMs;
        const hashes = await read(pair);
        if (hashes instanceof Error) return undefined;
        if (new Set(hashes.map(({ hash }) => hash)).size < 2) {
          this.matchedMs = startedMs;
          return nothingKnown;
        }
        const first = await compareAll();
        await this.host.clock.sleep(repeatMs);
        const second = await compareAll();
        return JSON.stringify(first) === JSON.stringify(second) ? second : undefined;
      });
    return this.facts;
  }

  /** Runs a comparison. If `compare` returns undefined, the comparison was inconclusive and is retried later. */
  private async begin(compare: () => Promise<HashFacts | undefined>): Promise<void> {
    const { about, onResult } = this;
    this.running = true;
    const facts = await compare().catch((error: unknown) => {
      this.host.log.warn({ err: error }, 'cannot compare data between members');
      return undefined;
    });
    this.running = false;
    if (facts === undefined) this.notBeforeMs = this.nowMs + retryMs;
    else this.finishedMs = this.nowMs;
    if (about === this.about) this.facts = facts ?? nothingKnown;
    if (facts === undefined || onResult === undefined) return;
    this.onResult = undefined;
    onResult(facts.kind === 'differ' || facts.kind === 'unclear' ? 'different' : 'equal');
  }

  /**
   * Fetches the keyspace hash from each reachable member. Uses dedicated connections, because hashing needs a longer
   * timeout.
   */
  private async read(
    ids: readonly MemberId[],
    observation: ClusterObservation,
    credentials: Credentials,
  ): Promise<readonly MemberHash[] | Error> {
    const opened: EtcdAdmin[] = [];
    try {
      const queried = observation.endpoints.filter(
        ({ status }) => status !== undefined && ids.includes(status.memberId),
      );
      const endpoints = await Promise.all(
        queried.map(async (each) => {
          const { endpoint } = each.admin!;
          const admin = await this.host.connectEtcd({
            endpoint,
            ...credentials,
            deadlineMs: hashMsMin + extraTimeoutMsForSize(each.status!.dbSizeBytes),
          });
          opened.push(admin);
          return { ...each, admin };
        }),
      );
      return await readHashes(endpoints);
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

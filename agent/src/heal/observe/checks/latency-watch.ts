/**
 * Samples the local member's latency. Each sample begins with the durations of a poll that the healing loop makes
 * anyway. etcd's metrics are read in the background, and only if the member has written or looks slow.
 */

import { fallBackTo } from '@etcd-agent/platform';
import { LinkError, type MemberLatency, type MemberSpec, thresholds, timers } from '@etcd-agent/protocol';
import type { AgentHost } from '../../../host/agent-host.js';
import type { StoredIdentity } from '../../../host/state/store.js';
import {
  evaluateLatency,
  type LatencyHistory,
  latestLatencyFigures,
  localDelayMs,
  type SlowMemberVerdict,
} from '../../plan/latency/evaluate-latency.js';
import {
  causesSlowReads,
  exceedsLatencyLimit,
  hasProgressed,
  type LatencyCounters,
  type LatencyFigureName,
  type LatencySample,
  meanMs,
  nextRoundTrip,
  type PeerLatency,
  quorumRoundTripMs,
  type ReportedRoundTrip,
  sampleFromCounters,
  singleReadMs,
} from '../../plan/latency/measure.js';
import { appendReading } from '../../plan/latency/readings.js';
import type { LatencyFacts } from '../../plan/observed-state.js';
import { type Credentials, observeTimeoutMs } from '../cluster/etcd-clients.js';
import type { ClusterObservation, EndpointObservation } from '../cluster/observe-cluster.js';

/** Just below the interval of an idle healing loop. */
const sampleMs = 4_500;
/** The interval for reading the metrics of a member that writes normally. A read costs etcd about 6 ms of CPU time. */
const countersMs = 9_500;
/** etcd needs its database lock to report its metrics, and a slow commit holds that lock. */
const countersTimeoutMs = 10_000;
/** How long a member counts as working after its counters last advanced. */
const workingMs = 20_000;

export interface LatencyPoll {
  readonly spec: MemberSpec;
  readonly identity: StoredIdentity;
  readonly credentials: Credentials | undefined;
  readonly observation: ClusterObservation;
  /** Undefined while the member is expected to be slow or down, for example during a defragmentation. */
  readonly pid: number | undefined;
}

/** Everything known about one etcd process. */
class Watched {
  history: LatencyHistory = {};
  counters: LatencyCounters | undefined;
  /** The raft index that the last sample with counters saw. */
  countedIndex: string | undefined;
  readonly roundTrips = new Map<string, ReportedRoundTrip>();
  progressedAtMs: number | undefined;
  sampledAtMs = Number.NEGATIVE_INFINITY;
  isSampling = false;
  isLeader = false;
  isResponding = true;
  peers: readonly PeerLatency[] = [];
  verdict: SlowMemberVerdict | undefined;

  constructor(
    readonly pid: number | undefined,
    readonly sinceMs: number,
  ) {}

  add(sample: LatencySample, atMs: number): void {
    for (const [name, value] of Object.entries(sample) as [LatencyFigureName, number | undefined][])
      if (value !== undefined)
        this.history = { ...this.history, [name]: appendReading(this.history[name] ?? [], { atMs, value }) };
  }

  isWorking(nowMs: number): boolean {
    return this.progressedAtMs !== undefined && nowMs - this.progressedAtMs < workingMs;
  }
}

export class LatencyWatch {
  private watched = new Watched(undefined, 0);

  constructor(
    private readonly host: AgentHost,
    /** Called when the member becomes slow or recovers. */
    private readonly onChange: () => void,
  ) {}

  /** Starts a sample if one is due, and returns what earlier samples have found. */
  observe(poll: LatencyPoll): LatencyFacts {
    if (poll.pid !== this.watched.pid) this.watched = new Watched(poll.pid, this.nowMs);
    const { watched, nowMs } = this;
    const own = poll.observation.endpoints.find(({ node }) => node === poll.spec.node);
    if (own?.status !== undefined) watched.isLeader = own.status.leader === own.status.memberId;
    watched.isResponding = own?.list !== undefined;
    const isDue = !watched.isSampling && nowMs - watched.sampledAtMs >= sampleMs;
    if (isDue && own !== undefined && poll.pid !== undefined) {
      watched.sampledAtMs = nowMs;
      watched.isSampling = true;
      void this.sample(watched, own, poll)
        .catch((error: unknown) => this.host.log.warn({ err: error }, "cannot sample etcd's latency"))
        .finally(() => {
          watched.isSampling = false;
        });
    }
    const { peers, progressedAtMs } = watched;
    return { own: this.current(), peers, progressAgeMs: progressedAtMs && nowMs - progressedAtMs };
  }

  current(): MemberLatency {
    const { watched, nowMs } = this;
    const { history, verdict } = watched;
    // A member that neither serves nor progresses is down, hung or without a quorum. Other rules report that.
    const isAlive = watched.pid !== undefined && (watched.isResponding || watched.isWorking(nowMs));
    return {
      isLeader: watched.isLeader,
      figures: latestLatencyFigures(history, nowMs),
      delayMs: isAlive && nowMs - watched.sinceMs >= timers.sustainedMs ? localDelayMs(history, nowMs) : null,
      slow:
        verdict === undefined || !isAlive
          ? null
          : {
              cause: verdict.cause,
              figure: verdict.figure,
              latencyMs: verdict.latencyMs,
              forMs: Math.round(nowMs - verdict.sinceMs),
            },
    };
  }

  private async sample(watched: Watched, own: EndpointObservation, poll: LatencyPoll): Promise<void> {
    const { spec, observation } = poll;
    const slowMs = spec.healing.slowMs ?? thresholds.latency.slowMsDefault;
    const atMs = this.nowMs;
    const appearsSlow =
      watched.verdict !== undefined ||
      Math.max(own.responseMs ?? 0, own.readMs ?? 0) >= slowMs ||
      exceedsLatencyLimit(latestLatencyFigures(watched.history, atMs), slowMs);
    const [peers] = await Promise.all([
      appearsSlow ? this.queryPeers(poll) : [],
      this.readCounters(watched, own, poll, appearsSlow),
    ]);
    watched.peers = peers;
    // A request that failed shows slowness only if the member is otherwise working.
    const isWorking = watched.isWorking(this.nowMs);
    const responseMs = own.status !== undefined || isWorking ? own.responseMs : undefined;
    const pollMs = own.list !== undefined || isWorking ? own.readMs : undefined;
    // etcd's own value follows a change only after a minute or more, so the time to the peer's agent counts too.
    const roundTripsMs = observation.peers.flatMap((peer) => {
      if (peer.kind !== 'up' || spec.unwanted.includes(peer.node)) return [];
      const isStalled = peers.some(
        ({ node, latency }) => node === peer.node && (latency.figures.responseMs ?? 0) >= slowMs,
      );
      const reported = watched.roundTrips.get(peer.view.memberId ?? '');
      return [Math.max(peer.tookMs ?? 0, isStalled || !reported?.isCurrent ? 0 : reported.ms)];
    });
    const nodes = spec.agents.filter(({ name }) => !spec.unwanted.includes(name)).length;
    const roundTripMs = quorumRoundTripMs(roundTripsMs, nodes, pollMs);
    const readMs = pollMs && singleReadMs(pollMs, roundTripMs, own.status?.version);
    const ownReadMs = readMs && (causesSlowReads(watched.isLeader, peers, slowMs) ? readMs : 0);
    watched.add({ responseMs, readMs, roundTripMs, ownReadMs }, atMs);
    const previous = watched.verdict;
    watched.verdict = evaluateLatency(watched.history, slowMs, previous, this.nowMs);
    if ((previous === undefined) !== (watched.verdict === undefined)) this.onChange();
  }

  private async readCounters(
    watched: Watched,
    own: EndpointObservation,
    { credentials, pid }: LatencyPoll,
    appearsSlow: boolean,
  ): Promise<void> {
    const { machine, readLatencyMetrics } = this.host;
    const before = watched.counters;
    const index = own.status?.raftIndex;
    if (!appearsSlow && before !== undefined && this.nowMs - before.atMs < countersMs) return;
    const [cpu, io] = await Promise.all([machine.pressure('cpu'), machine.pressure('io')]);
    const percent = (pressure: typeof cpu) => (pressure.kind === 'known' ? pressure.someAvg10 : undefined);
    watched.add({ cpuPressure: percent(cpu), ioPressure: percent(io) }, this.nowMs);
    if (!appearsSlow && index !== undefined && index === watched.countedIndex) {
      watched.counters = before && { ...before, atMs: this.nowMs, cpuWaitMs: undefined };
      watched.add({ writesPerSecond: 0, pendingProposals: 0 }, this.nowMs);
      return;
    }
    if (credentials === undefined || own.admin === undefined || pid === undefined) return;
    const { endpoint } = own.admin;
    const metrics = await readLatencyMetrics({ endpoint, ...credentials, deadlineMs: countersTimeoutMs });
    if (metrics === undefined) return;
    const cpuWaitMs = appearsSlow ? await machine.cpuWaitMs(pid) : undefined;
    const after = { ...metrics, atMs: this.nowMs, cpuWaitMs };
    watched.counters = after;
    watched.countedIndex = index;
    watched.isLeader = metrics.isLeader;
    if (before === undefined) return;
    watched.add(sampleFromCounters(before, after), after.atMs);
    if (hasProgressed(before, after)) watched.progressedAtMs = after.atMs;
    for (const [id, timing] of Object.entries(after.roundTrips)) {
      const ms = meanMs(before.roundTrips[id], timing);
      if (ms !== undefined) watched.roundTrips.set(id, nextRoundTrip(watched.roundTrips.get(id), ms));
    }
  }

  async queryPeers({ spec, identity, observation }: LatencyPoll): Promise<readonly PeerLatency[]> {
    const up = spec.agents.filter(({ name }) =>
      observation.peers.some(({ node, kind }) => node === name && kind === 'up'),
    );
    const responses = await Promise.all(
      up.map(async (peer) => {
        const latency = await this.host.peers
          .latency(peer, identity, observeTimeoutMs)
          .catch(fallBackTo(undefined, this.host.log, 'cannot read the latency of a peer', LinkError));
        return latency === undefined ? [] : [{ node: peer.name, latency }];
      }),
    );
    return responses.flat();
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}

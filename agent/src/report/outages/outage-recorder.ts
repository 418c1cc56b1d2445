/**
 * Records one event for each outage and election that the healing loop's polls reveal. The coordinator merges the events
 * of all agents. No healing rule depends on them.
 */
import { uptime } from 'node:os';
import { processIdentity } from '@etcd-agent/platform';
import {
  type OutageCause,
  type OutageReport,
  outageLengthText,
  outageReportRule,
  outageReportSchema,
  outageReportsMax,
  shiftOutage,
} from '@etcd-agent/protocol';
import * as z from 'zod';
import type { HealAssessment } from '../../heal/assessment.js';
import type { Healer } from '../../heal/healer.js';
import type { EndpointObservation } from '../../heal/observe/cluster/observe-cluster.js';
import type { ObservedState } from '../../heal/plan/observed-state.js';
import type { HealStep } from '../../heal/plan/step.js';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';
import { mayBeClusterOutage } from './plan/cluster-outages.js';
import { evidenceOfReport, reportOfEvidence } from './plan/outage-evidence.js';
import { ownSample, type Probe, peerProbes, voterCount } from './plan/outage-sample.js';
import { type Interval, OwnOutages } from './plan/own-outages.js';
import { PeerOutages } from './plan/peer-outages.js';
import { type Boot, type OutageMemory, resumeOutage } from './plan/resume-outage.js';
import { StartDelays } from './plan/start-delays.js';
import { StallSampler, stallSampleMs } from './stall-sampler.js';

/** The agent's first requests can time out while it loads its client and connects. */
const warmUpMs = 10_000;
const transferSteps: readonly HealStep['kind'][] = ['moveLeader', 'handOver', 'transferLeadership'];
const transferMsMax = 10_000;
const recheckedMs = 10 * 60_000;
/** The ways in which a drained node can be absent. A crash or a stalled disk is never planned. */
const drainCauses: readonly OutageCause[] = ['reboot', 'stopped', 'unreachable'];

const outageMemorySchema: z.ZodType<OutageMemory> = z.object({
  bootId: z.string(),
  servedMs: z.number().optional(),
  stop: z.object({ work: z.string().optional() }).optional(),
  open: z.array(outageReportSchema),
});

export class OutageRecorder {
  /** The local member's finished outages that `ClusterOutageWatch` has yet to compare with the other agents' reports. */
  readonly suspected: OutageReport[] = [];
  /** Not a `Loop`, whose abortable sleep is too costly to repeat every second in an idle agent. */
  private readonly stallTimer = setInterval(() => this.sampleStalls(), stallSampleMs).unref();
  private readonly stalls = new StallSampler();
  private own: OwnOutages | undefined;
  private peers = new PeerOutages([]);
  private delays = new StartDelays();
  private voters = 1;
  private work: { readonly what: string; readonly untilMs: number } | undefined;
  private leadership:
    | { readonly clusterId: string; readonly term: number; readonly leader: string; readonly atMs: number }
    | undefined;
  private savedOutages: string | undefined;
  private saving: Promise<void> = Promise.resolve();

  private constructor(
    private readonly host: AgentHost,
    private readonly healer: Healer,
    private readonly file: StateFile<OutageMemory>,
    private readonly boot: Boot,
    private readonly memory: OutageMemory | undefined,
  ) {}

  static async start(host: AgentHost, healer: Healer): Promise<OutageRecorder> {
    const { files, paths } = host;
    const file = new StateFile(files, paths.outages, {
      schema: outageMemorySchema,
      onDamage: 'absent',
      onReadError: 'absent',
    });
    const recorder = new OutageRecorder(host, healer, file, await readBoot(host), await file.read());
    // The previous agent process may have stopped before the comparison.
    recorder.suspected.push(...recorder.list(recheckedMs).filter(mayBeClusterOutage));
    return recorder;
  }

  async close(): Promise<void> {
    clearInterval(this.stallTimer);
    if (this.own !== undefined) this.save({ work: this.workSince(this.healer.nowMs) });
    await this.saving;
  }

  /** Attributes the stops and elections of the next `forMs` to `what`. */
  expect(what: string, forMs = transferMsMax): void {
    this.work = { what, untilMs: this.healer.nowMs + forMs };
  }

  /** A node that has left the cluster has no outage. */
  forget(node: string): void {
    this.own = new OwnOutages(node, undefined);
    this.peers = new PeerOutages([]);
    this.delays = new StartDelays();
    this.leadership = undefined;
    this.save();
  }

  /** Returns the reports of the last `forMs`, including those of the outages that continue. */
  list(forMs: number): OutageReport[] {
    const sinceMs = this.host.clock.now().getTime() - forMs;
    const ended = this.healer.events
      .read(0, Number.POSITIVE_INFINITY)
      .events.filter(({ rule, at }) => rule === outageReportRule && Date.parse(at) >= sinceMs)
      .flatMap(({ evidence }) => reportOfEvidence(evidence) ?? []);
    return [...ended, ...this.openReports()].slice(-outageReportsMax);
  }

  add({ observation, observed, plan }: HealAssessment): void {
    const { localNode, service } = observed;
    const endpoint = observation.endpoints.find(({ node }) => node === localNode.node);
    if (endpoint === undefined || localNode.removedBy !== undefined) {
      this.forget(localNode.node);
      return;
    }
    const sample = ownSample(endpoint, observation, observed);
    const probes = peerProbes(observation).filter(({ node }) => !localNode.removed.includes(node));
    if (this.own === undefined) {
      const isWarmingUp =
        sample.result === 'timedOut' && service.upMs > warmUpMs && observed.watchedMs < warmUpMs;
      if (isWarmingUp) return;
      this.voters = probes.length + 1;
      this.own = this.resume(observed, sample);
      this.delays = new StartDelays(this.own.current()?.delays);
    }
    this.delays.add(observed, plan, this.healer.nowMs);
    const blocking = this.blockingWork(observed);
    const work = this.workSince(this.own.servedMs ?? sample.fromMs) ?? blocking;
    const exits = this.healer.serviceExits.map((exit) => ({ ...exit, atMs: exit.atMs - this.wallOffsetMs }));
    this.record(
      this.own.add(sample, { pid: this.healer.servingPid, exits, work, isBlocking: blocking !== undefined }),
    );
    if (sample.result === 'served' && this.own.current() === undefined) this.delays.clear();
    for (const ended of this.peers.add(probes, sample)) this.record(ended);
    this.trackLeader(endpoint, sample, observed);
    // An outage keeps the size that the cluster had when it began, although a repair removes the member.
    if (this.openReports().length === 0) this.voters = voterCount(observed) ?? this.voters;
    if (plan.decision && transferSteps.includes(plan.decision.step.kind))
      this.expect(`the agent's rule ${plan.decision.rule}`);
    this.save();
  }

  private resume({ localNode: { node: member }, service }: ObservedState, { fromMs }: Probe): OwnOutages {
    const { memory, boot, wallOffsetMs } = this;
    if (memory?.servedMs === undefined) return new OwnOutages(member, undefined);
    const savedMs = Date.parse(this.healer.served.last()?.at ?? '') || 0;
    const servedMs = Math.max(savedMs, memory.servedMs);
    const others = memory.open.filter((each) => each.member !== member);
    this.peers = new PeerOutages(others.map((each) => shiftOutage(each, -wallOffsetMs)));
    const etcdStartMs = fromMs + wallOffsetMs - service.upMs;
    const inherited = resumeOutage(memory, { member, boot, servedMs, etcdStartMs });
    return new OwnOutages(
      member,
      Math.min(servedMs - wallOffsetMs, fromMs),
      inherited && shiftOutage(inherited, -wallOffsetMs),
    );
  }

  private blockingWork({ localNode, journal, data }: ObservedState): string | undefined {
    if (localNode.underOperation !== undefined) return 'a restore or recovery';
    if (journal !== undefined) return `the repair ${journal.rule}`;
    const isDefragmenting = this.healer.maintenance.isDefragmenting || data.busy.includes('defragmentation');
    return isDefragmenting ? 'a defragmentation' : undefined;
  }

  private workSince(sinceMs: number): string | undefined {
    return this.work !== undefined && this.work.untilMs >= sinceMs ? this.work.what : undefined;
  }

  private trackLeader(
    { status }: EndpointObservation,
    { fromMs, untilMs }: Probe,
    { cluster }: ObservedState,
  ): void {
    const members = cluster.kind === 'known' ? cluster.members : [];
    const member = members.find(({ id }) => id === status?.leader);
    if (status === undefined || member === undefined) return;
    const before = this.leadership;
    const term = Number(status.raftTerm);
    const leader = member.node || member.id;
    this.leadership = { clusterId: status.clusterId, term, leader, atMs: fromMs };
    if (before?.clusterId !== status.clusterId || term <= before.term) return;
    const work = this.workSince(before.atMs);
    const bounds = { servedMs: before.atMs, downMs: untilMs, stillDownMs: untilMs, backMs: untilMs };
    const cause = work === undefined ? 'unknown' : 'planned';
    this.record({
      ...bounds,
      member: before.leader,
      basis: 'election',
      cause,
      detail: work ?? '',
      term,
      leader,
    });
  }

  private sampleStalls(): void {
    const { servingPid, nowMs } = this.healer;
    if (this.own === undefined || servingPid === undefined) return;
    try {
      this.record(this.stalls.sample(this.own, servingPid, nowMs));
    } catch (error) {
      this.host.log.debug({ err: error }, 'cannot check for a stall');
    }
  }

  private record(interval: Interval | undefined): void {
    if (interval === undefined) return;
    const report = this.reportOf(interval);
    if (mayBeClusterOutage(report)) this.suspected.push(report);
    void this.healer.events.record('done', outageReportRule, messageOf(report), evidenceOfReport(report));
  }

  private openReports(): OutageReport[] {
    return this.openIntervals().map((each) => this.reportOf(each));
  }

  private openIntervals(): Interval[] {
    return [this.own?.current() ?? [], this.peers.current()].flat();
  }

  private reportOf(interval: Interval, attributed = this.withDrain(interval)): OutageReport {
    const delays = interval.basis === 'own' ? this.delays.since(interval.servedMs) : [];
    const report = { ...attributed, voters: this.voters, ...(delays.length > 0 && { delays }) };
    return shiftOutage(report, this.wallOffsetMs);
  }

  /** Decided for each report, because an absence that outlasts its drain is not planned. */
  private withDrain(interval: Interval): Interval {
    const { member, basis, cause, downMs, stillDownMs } = interval;
    const isAbsence = basis === 'election' || drainCauses.includes(cause);
    const isPlanned = isAbsence && this.healer.drain.covers(member, downMs, stillDownMs);
    return isPlanned ? { ...interval, cause: 'planned', detail: `${member} was drained` } : interval;
  }

  /** Writes only if an outage has begun, ended or been explained. The polls never wait for the write. */
  private save(stop?: OutageMemory['stop']): void {
    const open = this.openIntervals().map((each) => this.reportOf(each, each));
    const servedMs = this.own?.servedMs && this.own.servedMs + this.wallOffsetMs;
    const outages = JSON.stringify([
      servedMs === undefined,
      stop,
      open.map(({ member, cause }) => [member, cause]),
    ]);
    if (outages === this.savedOutages) return;
    this.savedOutages = outages;
    this.saving = this.saving
      .then(() => this.file.save({ bootId: this.boot.id, servedMs, stop, open }))
      .catch((error: unknown) => this.host.log.debug({ err: error }, 'cannot save the current outages'));
  }

  /** Applied as late as possible, so that a step of the wall clock does not change a length. */
  private get wallOffsetMs(): number {
    return this.host.clock.now().getTime() - this.healer.nowMs;
  }
}

/** A container can boot again under the same kernel, so PID 1 is part of the identity. A clock tick is 10 ms. */
async function readBoot({ machine, clock }: AgentHost): Promise<Boot> {
  const init = await processIdentity(1);
  const ticks = init.kind === 'running' ? init.identity.startTicks : 0;
  return {
    id: `${await machine.bootId()} ${ticks}`,
    atMs: clock.now().getTime() - uptime() * 1_000 + ticks * 10,
  };
}

function messageOf(interval: Interval): string {
  const { member, basis, cause, detail, leader, term } = interval;
  if (basis === 'election') return `${leader} was elected leader in term ${term}`;
  const length = outageLengthText(interval);
  if (basis === 'own')
    return `${member} did not serve for ${length}; cause: ${cause}${detail && ` (${detail})`}`;
  return cause === 'paused'
    ? `the agent did not run for ${length}`
    : `${member} was unreachable from this host for ${length}`;
}

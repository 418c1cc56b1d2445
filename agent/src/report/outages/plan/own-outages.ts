/** Turns the samples of the local member into outages. Times are monotonic. */

import type { ServiceExit } from '@etcd-agent/platform';
import { type OutageBounds, type OutageCause, type OutageReport, outageMsMin } from '@etcd-agent/protocol';
import { causeOfExit, causeOfSigns, initialExit, type NamedCause, type Sign } from './outage-cause.js';
import type { OwnSample } from './outage-sample.js';

export type Interval = Omit<OutageReport, 'voters'>;

export interface ProcessFacts {
  /** The PID of the etcd that last responded. */
  readonly pid: number | undefined;
  readonly exits: readonly ServiceExit[];
  /** The command or repair that may stop etcd. */
  readonly work: string | undefined;
  /** Whether that work also keeps a running etcd from serving. */
  readonly isBlocking: boolean;
}

/** Without a failed read, a thread must wait this long for the disk. */
const blockedMsMin = 3_000;

export class OwnOutages {
  private open: Interval | undefined;
  private wasHung = false;
  private readonly signs = new Map<OutageCause, Sign>();
  private run: { readonly pid: number | undefined; readonly sinceMs: number } | undefined;
  private previous: OwnSample | undefined;

  /**
   * @param servedMs undefined for a member that has never served, and so cannot have an outage
   * @param inherited an outage that began before the agent started
   */
  constructor(
    private readonly member: string,
    public servedMs: number | undefined,
    inherited?: Interval,
  ) {
    this.open = inherited;
    this.wasHung = inherited !== undefined;
  }

  current(): Interval | undefined {
    const { open } = this;
    return open?.cause === 'unknown' ? { ...open, ...causeOfSigns([...this.signs.values()], open) } : open;
  }

  /** Returns the outage that this sample ends, unless it is too short to matter. */
  add(sample: OwnSample, facts: ProcessFacts): Interval | undefined {
    const { result, fromMs, untilMs, revision } = sample;
    if (result === 'unclear') return undefined;
    const { previous } = this;
    this.previous = sample;
    if (result === 'served') return this.noteServed(fromMs, untilMs, facts);
    // A slow cluster commits writes although every read times out.
    if (previous?.result === 'timedOut' && Number(revision) > Number(previous.revision))
      return this.noteServed(previous.fromMs, untilMs, facts);
    const isFirst = this.open === undefined;
    if (isFirst) this.wasHung = result === 'timedOut' || sample.sign.cause === 'alarm';
    this.extend(result === 'timedOut' ? fromMs : untilMs, sample.stillDownMs);
    this.noteSign(sample.sign, fromMs, untilMs);
    this.attributeToExit(facts);
    if (isFirst && facts.isBlocking && this.open?.cause === 'unknown' && sample.sign.cause !== 'alarm')
      this.open = { ...this.open, cause: 'planned', detail: facts.work ?? '' };
    return undefined;
  }

  /** The healing loop may be waiting for the same disk, so this needs no poll. */
  noteBlocked(sinceMs: number, nowMs: number): void {
    this.noteSign({ cause: 'disk', detail: '' }, sinceMs, nowMs);
    if (nowMs - sinceMs < blockedMsMin) return;
    if (this.open === undefined) this.wasHung = true;
    this.extend(sinceMs, nowMs);
  }

  /** Returns a finished report if etcd seems to have run, in which case the polls remain valid. */
  notePause(bounds: OutageBounds, hasEtcdRun: boolean): Interval | undefined {
    if (this.open !== undefined || this.run === undefined) return undefined;
    const pause = { ...bounds, member: this.member, cause: 'paused', detail: '' } as const;
    if (hasEtcdRun) return { ...pause, basis: 'agentTimer', backMs: bounds.stillDownMs + 2_000 };
    this.open = { ...pause, basis: 'timer' };
    return undefined;
  }

  private noteServed(fromMs: number, untilMs: number, facts: ProcessFacts): Interval | undefined {
    // A poll is reported when its last query ends, which can be after a pause or a stall that began later.
    if (this.open !== undefined && untilMs < this.open.stillDownMs) return undefined;
    const isRestarted = this.run !== undefined && this.run.pid !== facts.pid;
    if (isRestarted && this.open === undefined) {
      const atMs = Math.max(this.servedMs ?? 0, this.exitsOf(facts).at(-1)?.atMs ?? fromMs);
      this.extend(atMs, atMs);
    }
    this.attributeToExit(facts);
    const ended = this.current();
    if (this.run === undefined || isRestarted) this.run = { pid: facts.pid, sinceMs: untilMs };
    this.servedMs = fromMs;
    this.open = undefined;
    this.signs.clear();
    if (ended === undefined) return undefined;
    // A single failed poll shows only that one read was slow.
    const isLong = ended.stillDownMs > ended.downMs && untilMs - ended.servedMs >= outageMsMin;
    return isRestarted || ended.cause !== 'unknown' || isLong ? { ...ended, backMs: untilMs } : undefined;
  }

  private extend(downMs: number, stillDownMs: number): void {
    const { member, servedMs } = this;
    if (servedMs === undefined) return;
    const open = this.open ?? { member, servedMs, downMs, stillDownMs: downMs, cause: 'unknown', detail: '' };
    this.open = { ...open, basis: 'own', stillDownMs: Math.max(open.stillDownMs, stillDownMs) };
  }

  private noteSign(sign: NamedCause, firstMs: number, lastMs: number): void {
    this.signs.set(sign.cause, { ...sign, firstMs, ...this.signs.get(sign.cause), lastMs });
  }

  private attributeToExit(facts: ProcessFacts): void {
    const { open } = this;
    if (open?.cause !== 'unknown') return;
    const exit = initialExit(this.exitsOf(facts), open.downMs, this.wasHung);
    if (exit === undefined) return;
    const atMs = Math.max(open.servedMs, Math.min(exit.atMs, open.downMs));
    // etcd serves until it is asked to stop, but may hang before it crashes.
    const isRequest = exit.kind === 'stop' || exit.kind === 'agentStop';
    this.open = {
      ...open,
      ...causeOfExit(exit, facts.work),
      ...(isRequest ? { servedMs: atMs } : { downMs: atMs }),
    };
  }

  /** The exits since the process that served last was first observed. */
  private exitsOf({ exits }: ProcessFacts): readonly ServiceExit[] {
    const sinceMs = this.run?.sinceMs ?? this.servedMs ?? Number.POSITIVE_INFINITY;
    return exits.filter(({ atMs }) => atMs > sinceMs);
  }
}

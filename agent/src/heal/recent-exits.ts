/**
 * Tracks the causes of recent etcd exits. It reads the log while etcd keeps exiting, and scans the data files if the
 * log is inconclusive. The files can be gigabytes in size, so scans run in the background.
 */
import type { AgentHost } from '../host/agent-host.js';
import { findDamage } from './find-damage.js';
import { exitFacts, findDatabaseReadError, type LoggedExits, noExits, tailOfLog } from './local-facts.js';
import type { ExitFacts, ServiceFacts } from './plan/observed-state.js';
import { corruptExitsMin } from './plan/rejoin-evidence.js';

/** Interval between reads of the etcd log. Reads are rate-limited because, on systemd hosts, each one spawns a process. */
const exitsMs = 1_000;
/**
 * Log polling interval right after a failure. It is shorter because the agent needs the cause before it starts etcd
 * again.
 */
const lastExitMs = 200;
/** How long to keep polling after a failure. After that, the log is assumed to be complete. */
const lastWordsMs = 5_000;
/** If a scan finds nothing and etcd keeps exiting, scan again after this long. */
const searchAgainMs = 10 * 60_000;

/** A background scan. */
interface Reading {
  readonly atMs: number;
  /** The scan result, or undefined while the scan is running. */
  result?: { readonly found: string | undefined };
}

export class RecentExits {
  private said: LoggedExits = nothingSaid;
  private atMs = Number.NEGATIVE_INFINITY;
  /** `exitId` identifies the latest etcd exit. `explainedId` identifies the latest exit whose log output has been read. */
  private exitId = '';
  private explainedId = '';
  private startedMs = Number.NEGATIVE_INFINITY;
  /** The tail of the etcd log at the last quarantine or completed repair. */
  private formerTail = '';
  /** The background scans for read errors (`disk`) and for corruption (`damage`). */
  private disk: Reading | undefined;
  private damage: Reading | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'clock' | 'services' | 'log'>) {}

  /** Reads the etcd log and starts data scans as needed. `exitId` must be unique for each etcd exit. */
  async observe(dataDir: string, { kind, forMs }: ServiceFacts, exitId: string): Promise<void> {
    const ageMs = this.nowMs - this.atMs;
    // Poll only briefly after a failure, because the log does not grow while etcd stays down.
    const endedMs = Math.max(this.nowMs - forMs, this.startedMs);
    const isNew = kind === 'failed' && this.atMs < endedMs + lastWordsMs;
    const isNextExit = (kind === 'restarting' || kind === 'failed') && exitId !== this.exitId;
    if (isNextExit || (kind === 'restarting' && ageMs >= exitsMs) || (isNew && ageMs >= lastExitMs))
      await this.readLog(exitId);
    const { code, corruptInARow, unexplained } = this.said;
    if (code === 'boltFault') this.disk ??= this.read(() => findDatabaseReadError(this.host.files, dataDir));
    if (corruptInARow >= corruptExitsMin || unexplained < corruptExitsMin) return;
    const isOld = this.damage?.result !== undefined && this.nowMs - this.damage.atMs > searchAgainMs;
    if (this.damage === undefined || isOld) this.damage = this.read(() => findDamage(this.host, dataDir));
  }

  facts(): ExitFacts {
    const { unexplained, logMark: _, ...logged } = this.said;
    // Ignore the cause of an earlier exit unless it was corruption, which persists across restarts.
    const ends = this.explainedId === this.exitId || logged.corruptInARow > 0 ? logged : noExits;
    const failing = ends.code === 'boltFault' ? this.disk?.result?.found : undefined;
    // Report a failing disk as an I/O error instead of corruption, so that the member does not rejoin on that disk.
    if (failing !== undefined) return { corruptInARow: 0, code: 'ioError', text: failing };
    if (ends.code === 'boltFault' && this.disk?.result === undefined)
      return { ...ends, corruptInARow: Math.min(ends.corruptInARow, corruptExitsMin - 1) };
    const found = this.damage?.result?.found;
    return found === undefined || ends.corruptInARow >= corruptExitsMin || unexplained < corruptExitsMin
      ? ends
      : { corruptInARow: unexplained, code: 'foundDamaged', text: found };
  }

  noteStart(): void {
    this.startedMs = this.nowMs;
  }

  /** Clears the exit history. Call once etcd is serving from this data. */
  forget(): void {
    this.said = nothingSaid;
    this.disk = undefined;
    this.damage = undefined;
  }

  /** Clears the exit history and ignores all existing log lines, because both refer to the old data. */
  async forgetData(): Promise<void> {
    this.formerTail = (await tailOfLog(this.host)) || this.formerTail;
    this.atMs = this.nowMs;
    this.forget();
  }

  private async readLog(exitId: string): Promise<void> {
    const isFirstRead = exitId !== this.exitId;
    this.exitId = exitId;
    this.atMs = this.nowMs;
    const logged = await exitFacts(this.host, this.formerTail);
    // Discard the result if the log does not show this exit yet, or if it already shows the next start.
    const isBehind = isFirstRead && logged.logMark === this.said.logMark;
    const isAhead = exitId === this.explainedId && logged.text === '' && this.said.corruptInARow === 0;
    if (isBehind || isAhead || exitId !== this.exitId) return;
    this.said = logged;
    this.explainedId = exitId;
  }

  private read(search: () => Promise<string | undefined>): Reading {
    const reading: Reading = { atMs: this.nowMs };
    search()
      .then((found) => {
        reading.result = { found };
      })
      .catch((error: unknown) => {
        reading.result = { found: undefined };
        this.host.log.error({ err: error }, 'cannot scan the etcd files for corruption');
      });
    return reading;
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}

const nothingSaid: LoggedExits = { ...noExits, unexplained: 0, logMark: '' };

/**
 * How etcd's last runs ended, from look to look: its log is read while it keeps ending, and its files where the log does not tell enough.
 * Files of gigabytes are read beside the observations, so that nothing else waits for it.
 */
import type { AgentHost } from '../host/agent-host.js';
import { findDamage } from './find-damage.js';
import { exitFacts, type LoggedExits, noExits, readThrough, tailOfLog } from './local-facts.js';
import type { ExitFacts, ServiceFacts } from './plan/observed-state.js';
import { corruptExitsMin } from './plan/rejoin-evidence.js';

/** Reading etcd's log runs a program under systemd. */
const exitsMs = 1_000;
/** The last of some ends in a row may not be in the log yet, and the next start is decided by what is. */
const lastExitMs = 200;
/** By then they are there, and are not read again. */
const lastWordsMs = 5_000;
/** Files in which nothing was found are searched again after this long, where etcd still ends. */
const searchAgainMs = 10 * 60_000;

/** Something that is read once from end to end. */
interface Reading {
  readonly atMs: number;
  /** Undefined while it is being read. */
  result?: { readonly found: string | undefined };
}

export class RecentExits {
  private said: LoggedExits = nothingSaid;
  private atMs = Number.NEGATIVE_INFINITY;
  /** The newest exit, and the exit that `said` explains. */
  private exitId = '';
  private explainedId = '';
  private startedMs = Number.NEGATIVE_INFINITY;
  /** Where etcd's log ended when data was last moved aside, or a repair ended. */
  private formerTail = '';
  /** Why the database cannot be read to its end, and what is damaged in the files. */
  private disk: Reading | undefined;
  private damage: Reading | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'clock' | 'services' | 'log'>) {}

  /** `exitId` differs from one exit to the next. */
  async observe(dataDir: string, { kind, forMs }: ServiceFacts, exitId: string): Promise<void> {
    const ageMs = this.nowMs - this.atMs;
    // Nothing new comes to the log of one that stays down.
    const endedMs = Math.max(this.nowMs - forMs, this.startedMs);
    const isNew = kind === 'failed' && this.atMs < endedMs + lastWordsMs;
    const isNextExit = (kind === 'restarting' || kind === 'failed') && exitId !== this.exitId;
    if (isNextExit || (kind === 'restarting' && ageMs >= exitsMs) || (isNew && ageMs >= lastExitMs))
      await this.readLog(exitId);
    const { code, corruptInARow, unexplained } = this.said;
    if (code === 'boltFault') this.disk ??= this.read(() => readThrough(this.host.files, dataDir));
    if (corruptInARow >= corruptExitsMin || unexplained < corruptExitsMin) return;
    const isOld = this.damage?.result !== undefined && this.nowMs - this.damage.atMs > searchAgainMs;
    if (this.damage === undefined || isOld) this.damage = this.read(() => findDamage(this.host, dataDir));
  }

  facts(): ExitFacts {
    const { unexplained, logMark: _, ...logged } = this.said;
    // Evidence of corruption describes the data, so it stays valid across exits.
    const ends = this.explainedId === this.exitId || logged.corruptInARow > 0 ? logged : noExits;
    const failing = ends.code === 'boltFault' ? this.disk?.result?.found : undefined;
    // A disk that fails is not one to come back onto, and no damage of the data.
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

  /** However its last runs ended: etcd serves on that data. */
  forget(): void {
    this.said = nothingSaid;
    this.disk = undefined;
    this.damage = undefined;
  }

  /** How etcd ended on the former data says nothing of the data that is there now. */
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
    // The journal can lag behind the exit, and the next start can overtake this read.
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
        this.host.log.error({ err: error }, "etcd's files could not be searched for damage");
      });
    return reading;
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}

const nothingSaid: LoggedExits = { ...noExits, unexplained: 0, logMark: '' };

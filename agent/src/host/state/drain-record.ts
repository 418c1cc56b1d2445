/**
 * The drain that this agent knows of: its own node's, or a copy of another's. The expiry follows the monotonic clock. The
 * file has times of this host's wall clock, which matter only across a reboot.
 */
import { type Clock, FileError, type Files, ignoreErrors, systemClock } from '@etcd-agent/platform';
import type { Drain } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentPaths } from '../config.js';
import { Mutex } from '../mutex.js';
import { StateFile } from './state-file.js';

const storedDrainSchema = z.object({
  node: z.string(),
  since: z.iso.datetime(),
  savedAt: z.iso.datetime(),
  until: z.iso.datetime(),
});

export interface DrainFacts extends Drain {
  /** Whether this host has booted since it recorded the drain. */
  readonly hasRebooted: boolean;
}

/** Times are monotonic. */
interface Period {
  readonly node: string;
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly hasRebooted: boolean;
}

interface DrainHost {
  readonly files: Files;
  readonly paths: AgentPaths;
  readonly clock: Clock;
}

/** After `drain --end`, the agent needs this long to start a stopped etcd, and its peers to notice. */
const returnMsMax = 30_000;

/** For a command that runs alongside the agent. Returns undefined if the drain has expired. */
export async function currentStoredDrain(
  host: Omit<DrainHost, 'clock'>,
): Promise<{ readonly node: string; readonly until: string } | undefined> {
  const stored = await drainFile(host).read();
  if (
    stored === undefined ||
    Date.parse(stored.until) <= (await unsteppedTime(stored.savedAt, { ...host, clock: systemClock }))
  )
    return undefined;
  return { node: stored.node, until: stored.until.replace(/\.\d+/, '') };
}

/** Returns the current time as the wall clock would show it if it had not been set since `savedAt`. */
async function unsteppedTime(savedAt: string, { files, paths, clock }: DrainHost): Promise<number> {
  const [markedAt, uptime] =
    (await files.readText(paths.drainBoot).catch(ignoreErrors(FileError)))?.split(' ') ?? [];
  const elapsedMs = markedAt === savedAt ? Number(clock.uptimeMs?.()) - Number(uptime) : Number.NaN;
  // A clock that is behind after a boot must not prolong the drain.
  return elapsedMs >= 0
    ? Date.parse(savedAt) + elapsedMs
    : Math.max(clock.now().getTime(), Date.parse(savedAt));
}

function drainFile({ files, paths }: Omit<DrainHost, 'clock'>): StateFile<z.infer<typeof storedDrainSchema>> {
  return new StateFile(files, paths.drain, {
    schema: storedDrainSchema,
    onDamage: 'absent',
    onReadError: 'absent',
  });
}

export class DrainRecord {
  /** Incremented on every change, so that a response that was sent before the change can be discarded. */
  version = 0;
  private latest: Period | undefined;
  /** By node, the last period in which its absence was planned. */
  private readonly planned = new Map<string, Period>();
  private readonly writes = new Mutex();

  constructor(private readonly host: DrainHost) {}

  async load(): Promise<void> {
    const { files, paths } = this.host;
    const stored = await drainFile(this.host).read();
    if (stored === undefined) return;
    const wallMs = await unsteppedTime(stored.savedAt, this.host);
    const toMonotonic = (time: string): number => this.nowMs + Date.parse(time) - wallMs;
    this.set({
      node: stored.node,
      sinceMs: toMonotonic(stored.since),
      untilMs: toMonotonic(stored.until),
      hasRebooted: !(await files.exists(paths.drainBoot)),
    });
  }

  current(): DrainFacts | undefined {
    const { latest } = this;
    const remainingMs = Math.floor((latest?.untilMs ?? 0) - this.nowMs);
    if (latest === undefined || remainingMs <= 0) return undefined;
    return { node: latest.node, remainingMs, hasRebooted: latest.hasRebooted };
  }

  /** The node whose drain has run out, but has not been ended yet. */
  expiredNode(): string | undefined {
    return this.current() === undefined ? this.latest?.node : undefined;
  }

  /** Begins or renews a drain in memory. Returns a function that undoes this. */
  reserve({ node, remainingMs }: Drain): () => void {
    const previous = this.current()?.node === node ? this.latest : undefined;
    const untilMs = this.nowMs + remainingMs;
    this.set({ node, sinceMs: previous?.sinceMs ?? this.nowMs, untilMs, hasRebooted: false });
    return () => (previous === undefined ? this.end(0) : this.set(previous));
  }

  /** Ends the drain in memory. */
  end(graceMs = returnMsMax): void {
    const { latest } = this;
    if (latest !== undefined && this.current() !== undefined)
      this.planned.set(latest.node, { ...latest, untilMs: this.nowMs + graceMs });
    this.latest = undefined;
    this.version += 1;
  }

  /** Whether a drain of `node` lasted for the whole of this period. */
  covers(node: string, fromMs: number, untilMs: number): boolean {
    const period = this.planned.get(node);
    return period !== undefined && period.sinceMs <= fromMs && untilMs <= period.untilMs;
  }

  save(): Promise<void> {
    const { files, paths, clock } = this.host;
    return this.writes.run(async () => {
      const { latest } = this;
      const toWall = (atMs: number): string =>
        new Date(clock.now().getTime() + atMs - this.nowMs).toISOString();
      const savedAt = clock.now().toISOString();
      if (latest?.hasRebooted === false) {
        await files.makeDirectory(paths.runDir, { mode: 0o755 });
        await files.writeAtomic(paths.drainBoot, `${savedAt} ${clock.uptimeMs?.()}`, { mode: 0o644 });
      }
      await drainFile(this.host).save(
        latest && {
          node: latest.node,
          since: toWall(latest.sinceMs),
          savedAt,
          until: toWall(latest.untilMs),
        },
      );
    });
  }

  private set(period: Period): void {
    this.latest = period;
    this.planned.set(period.node, period);
    this.version += 1;
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}

/**
 * Reports this host's wrong and damaged snapshots and log segments. Each counts as replaced once any host has taken a
 * good snapshot after its discovery.
 */
import { join } from 'node:path';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import { describeDefect } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Mutex } from '../../host/mutex.js';
import { StateFile } from '../../host/state/state-file.js';
import { listDamagedSegments, listHistories } from '../history/archive/layout.js';
import { settleUndecided } from '../snapshots/retention/undecided-snapshots.js';
import type { DamageReport } from '../snapshots/schedule.js';
import type { Snapshots } from '../snapshots/snapshots.js';

/** A replacement can take only seconds, which is too short for a scrape or a webhook. */
const noticeMs = 3_600_000;
const textMax = 900;

export class DamagedBackups implements DamageReport {
  private readonly refreshes = new Mutex();
  private readonly file: StateFile<string[]>;
  private replaced: string[] | undefined;
  /** By path. */
  private readonly unreplaced = new Map<string, { readonly text: string; readonly foundMs: number }>();
  /** The archive has thousands of files, so it is listed only while damage is suspected or unreplaced. */
  private segments: string[] = [];
  private isArchiveSuspect = true;
  private snapshotMs = Number.NEGATIVE_INFINITY;
  private noticeUntilMs = 0;
  private attempts = 0;
  private isSettling = false;

  constructor(
    private readonly host: Pick<AgentHost, 'files' | 'clock' | 'paths' | 'log' | 'heal'>,
    private readonly healer: Pick<Healer, 'lastAssessment' | 'events' | 'conditions'>,
    private readonly snapshots: Pick<Snapshots, 'store'>,
  ) {
    const format = { schema: z.array(z.string()), onDamage: 'absent', onReadError: 'absent' } as const;
    this.file = new StateFile(host.files, join(host.paths.stateDir, 'replaced-backups.json'), format);
  }

  pending(): ReturnType<DamageReport['pending']> {
    if (this.unreplaced.size === 0) return undefined;
    return { attempts: this.attempts, attemptedAgoMs: this.host.clock.monotonicMs() - this.snapshotMs };
  }

  onSnapshot(startedMs: number): void {
    this.attempts = this.unreplaced.size === 0 ? 0 : this.attempts + 1;
    this.snapshotMs = startedMs;
  }

  /** Makes the next `refresh` list the damaged segments. */
  suspectArchive(): void {
    this.isArchiveSuspect = true;
  }

  async refresh(): Promise<void> {
    await this.markOutvoted();
    await this.refreshes
      .run(async () => {
        await this.track(await this.list());
        this.report();
      })
      .catch((error: unknown) => this.host.log.warn({ err: error }, 'cannot list the damaged backups'));
  }

  private async markOutvoted(): Promise<void> {
    // A new mark calls `refresh` again.
    if (this.isSettling) return;
    this.isSettling = true;
    try {
      const cluster = this.healer.lastAssessment()?.observed.cluster;
      if (cluster?.kind !== 'known') return;
      await settleUndecided(
        this.host,
        cluster.members.map(({ id }) => id),
        async ({ name, reason }) => {
          const store = await this.snapshots.store();
          const snapshot = (await store.list()).find((each) => each.name === name);
          if (snapshot !== undefined) await store.markDefective(snapshot, { kind: 'wrong', reason });
        },
      );
    } catch (error) {
      this.host.log.warn({ err: error }, 'cannot mark the snapshots of discarded data');
    } finally {
      this.isSettling = false;
    }
  }

  /** Returns a description for each path. */
  private async list(): Promise<Map<string, string>> {
    const { files } = this.host;
    const store = await this.snapshots.store();
    await store.marks.flush();
    if (this.isArchiveSuspect || this.segments.some((path) => this.unreplaced.has(path))) {
      this.isArchiveSuspect = false;
      const histories = await listHistories(store.logDir, files);
      const lists = await Promise.all(
        histories.map((each) => listDamagedSegments(store.logDir, each, files)),
      );
      this.segments = lists.flat().map(({ path }) => path);
    }
    const found = new Map<string, string>();
    for (const snapshot of await store.listDefective()) {
      const path = store.pathOf(snapshot);
      if (snapshot.origin === 'scheduled') found.set(path, `${path} ${describeDefect(snapshot.mark)}`);
    }
    for (const path of this.segments) found.set(path, `the log segment ${path} is damaged`);
    return found;
  }

  private async track(found: ReadonlyMap<string, string>): Promise<void> {
    const { events, conditions } = this.healer;
    const nowMs = this.host.clock.monotonicMs();
    const previous = this.replaced ?? (await this.file.read()) ?? [];
    const replaced = previous.filter((path) => found.has(path));
    const snapshotMs = Math.max(this.snapshotMs, this.newestOfPeersMs());
    for (const [path, { text, foundMs }] of this.unreplaced) {
      if (snapshotMs >= foundMs) {
        replaced.push(path);
        this.noticeUntilMs = nowMs + noticeMs;
        conditions.raise('backupReplaced', `${text}; a new snapshot has been taken`);
      }
      if (snapshotMs >= foundMs || !found.has(path)) this.unreplaced.delete(path);
    }
    this.replaced = replaced;
    // If this fails, a restart causes one more snapshot.
    if (replaced.join() !== previous.join()) await this.file.save(replaced).catch(ignoreErrors(FileError));
    for (const [path, description] of found) {
      if (replaced.includes(path) || this.unreplaced.has(path)) continue;
      const text = description.slice(0, textMax);
      this.unreplaced.set(path, { text, foundMs: nowMs });
      await events.record('failed', 'backupDamaged', text);
    }
  }

  private report(): void {
    const { conditions } = this.healer;
    const [first, ...others] = this.unreplaced.values();
    if (first === undefined) conditions.clear('backupDamaged');
    else
      conditions.raise(
        'backupDamaged',
        others.length === 0 ? first.text : `${first.text} (and ${others.length} more)`,
      );
    if (this.host.clock.monotonicMs() >= this.noticeUntilMs) conditions.clear('backupReplaced');
  }

  /** Returns the monotonic time of the newest good snapshot on another host. */
  private newestOfPeersMs(): number {
    const assessment = this.healer.lastAssessment();
    if (assessment === undefined) return Number.NEGATIVE_INFINITY;
    const { atMs, spec, observation } = assessment;
    const ages = observation.peers.flatMap((peer) =>
      peer.kind === 'up' && peer.view.bootstrapId === spec.cluster.bootstrapId
        ? (peer.view.snapshotAgeMs ?? [])
        : [],
    );
    // An agent reports an age of 0 for a snapshot that is dated in its future.
    return atMs - Math.min(...ages.filter((ageMs) => ageMs > 0));
  }
}

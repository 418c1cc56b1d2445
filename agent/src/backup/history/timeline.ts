/** Records which revision was current when. It writes nothing to etcd, and polls it only while its database changes. */
import { join } from 'node:path';
import { EtcdError, encodeRevisionSamples, type MemberStatus, type RevisionSample } from '@etcd-agent/etcd';
import { ignoreErrors } from '@etcd-agent/platform';
import { historyIdOf } from '@etcd-agent/protocol';
import type { HealAssessment } from '../../heal/assessment.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { Mutex } from '../../host/mutex.js';
import { databasePath } from '../../member/data/read-database.js';
import { ensureDirectory, listDirectory, timelinePaths } from './archive/layout.js';

const pollMs = 2_000;
/** etcd commits its database this long after a write, at most. */
export const backendCommitMsMax = 200;
/** An idle member's revision is recorded this often, which limits what a crash of the agent leaves unknown. */
const idleRecordMs = 10 * 60_000;
/** About a week of constant writes. The previous file is kept too. */
const fileBytesMax = 12 * 1024 ** 2;
const filesMax = 8;

export interface TimelinePosition {
  readonly history: string;
  readonly status: MemberStatus;
  readonly sample: RevisionSample;
}

export class RevisionTimeline {
  readonly directory: string;
  /** The member's last known state. */
  position: TimelinePosition | undefined;
  /** Whether the latest poll confirmed `position`. */
  isCurrent = false;
  /** Called after each poll with the newly recorded samples. */
  onPoll: (samples: readonly RevisionSample[]) => void = () => {};
  private readonly loop = new Loop();
  private readonly polls = new Mutex();
  private recorded: RevisionSample | undefined;
  private changedMs: number | undefined;
  private isQuiet = false;

  constructor(
    private readonly host: Pick<AgentHost, 'clock' | 'files' | 'paths' | 'log'>,
    private readonly assessment: () => HealAssessment | undefined,
  ) {
    this.directory = host.paths.timelineDir;
  }

  start(): void {
    this.loop.start(this.host.clock, {
      iterate: () => this.poll(false),
      delayMs: () => pollMs,
      onError: (error) => this.host.log.error({ err: error }, 'cannot record the revision'),
    });
  }

  async close(): Promise<void> {
    await this.loop.close();
    await this.recordPosition();
  }

  /** @param isForced queries etcd and records the result even if nothing has changed */
  poll(isForced: boolean): Promise<void> {
    return this.polls.run(async () => {
      const previous = this.position;
      const next = await this.observe(isForced);
      this.isCurrent = next !== undefined;
      const isSameHistory = next?.history === previous?.history;
      this.isQuiet =
        isSameHistory &&
        next?.sample.revision === previous?.sample.revision &&
        next?.sample.minIndex === previous?.sample.minIndex;
      // The last confirmation of the previous state shows that nothing changed until then.
      const closing = this.isQuiet ? [] : await this.recordPosition();
      if (next === undefined) return this.onPoll(closing);
      this.position = next;
      const isDue = isForced || !this.isQuiet || next.sample.atMs - (this.recorded?.atMs ?? 0) > idleRecordMs;
      this.onPoll([...(isSameHistory ? closing : []), ...(isDue ? await this.recordPosition() : [])]);
    });
  }

  /** Discards the samples, because they include revisions that the cluster has lost and now reuses. */
  forget(history: string): Promise<void> {
    return this.polls.run(async () => {
      for (const path of timelinePaths(this.directory, history)) await this.host.files.remove(path);
      this.position = undefined;
      this.isCurrent = false;
      this.onPoll([]);
    });
  }

  private async observe(isForced: boolean): Promise<TimelinePosition | undefined> {
    const { spec, observation } = this.assessment() ?? {};
    const own = observation?.endpoints.find(({ node }) => node === spec?.node);
    // During a restore, the spec already names a history that the member does not have yet.
    if (spec === undefined || spec.hold !== undefined || own?.admin === undefined) return undefined;
    const history = historyIdOf(spec.cluster);
    const previous = this.isCurrent && this.position?.history === history ? this.position : undefined;
    const file = await this.host.files.stat(databasePath(spec.etcd.dataDir));
    const isUnchanged = file.kind === 'file' && file.changedMs === this.changedMs;
    this.changedMs = file.kind === 'file' ? file.changedMs : undefined;
    const nowMs = () => this.host.clock.now().getTime();
    const isServing = own.list !== undefined && own.status?.revision === previous?.status.revision;
    if (previous !== undefined && this.isQuiet && isUnchanged && isServing && !isForced)
      return {
        ...previous,
        sample: { ...previous.sample, atMs: Math.max(previous.sample.atMs, nowMs() - backendCommitMsMax) },
      };
    const query = () => own.admin?.status().catch(ignoreErrors(EtcdError));
    // A status is not atomic, so only an earlier one gives a lower bound for the index. A replay needs a close bound.
    const earlier = previous === undefined || spec.snapshots?.continuous ? await query() : previous.status;
    const status = earlier && (await query());
    if (status?.clusterId !== spec.cluster.clusterId || status.leader === 'none') return undefined;
    const sample = {
      atMs: nowMs(),
      revision: Number(status.revision),
      minIndex: Number(earlier!.raftAppliedIndex),
      maxIndex: Number(status.raftIndex),
    };
    // A replaced member passes through old revisions while it catches up.
    if (this.position?.history === history && sample.revision < this.position.sample.revision)
      return undefined;
    return status.isLearner ? undefined : { history, status, sample };
  }

  /** Returns the sample that it recorded, if that was not recorded before. */
  private async recordPosition(): Promise<RevisionSample[]> {
    if (this.position === undefined || this.position.sample === this.recorded) return [];
    const { history, sample } = this.position;
    this.recorded = sample;
    // The other hosts have their own samples, and a full disk is reported elsewhere.
    await this.append(history, sample).catch((error: unknown) =>
      this.host.log.debug({ err: error }, 'cannot write the timeline'),
    );
    return [sample];
  }

  /** Does not sync, because that would compete with etcd for the disk. */
  private async append(history: string, sample: RevisionSample): Promise<void> {
    const [previous, current] = timelinePaths(this.directory, history);
    const { files } = this.host;
    const file = await files.stat(current);
    if (file.kind !== 'file') {
      await this.prepareDirectory();
    } else if (file.size > fileBytesMax) {
      await files.remove(previous);
      await files.move(current, previous);
    }
    await files.appendVolatile(current, encodeRevisionSamples([sample]));
  }

  private async prepareDirectory(): Promise<void> {
    const { files } = this.host;
    await ensureDirectory(this.directory, files);
    const found: { path: string; atMs: number }[] = [];
    for (const name of await listDirectory(this.directory, files)) {
      const path = join(this.directory, name);
      const file = await files.stat(path);
      if (file.kind === 'file') found.push({ path, atMs: file.changedMs ?? 0 });
    }
    for (const { path } of found.sort((a, b) => b.atMs - a.atMs).slice(filesMax)) await files.remove(path);
  }
}

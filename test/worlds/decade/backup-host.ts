/** One agent's real schedule, disk budget, archive pruning and uploader, with stand-ins for etcd and the S3 worker. */
import type { AgentHost } from '@etcd-agent/agent';
import {
  archiveMinFreeBytes,
  healingPolicySchema,
  historyIdOf,
  type MemberSpec,
  type StoredSnapshot,
} from '@etcd-agent/protocol';
import { uploadConfig } from '../archive/memory-bucket.js';
import { SparseDisk } from './sparse-disk.js';
import { TickClock } from './tick-clock.js';
import { agentModules, type DecadeWorld, snapshotPolicy } from './world.js';

type Schedule = InstanceType<typeof agentModules.SnapshotSchedule>;
type ScheduleParts = ConstructorParameters<typeof agentModules.SnapshotSchedule>;
type RunJob = ConstructorParameters<typeof agentModules.Uploader>[1]['runJob'];

const cluster = { name: 'sim', bootstrapId: 'a'.repeat(36), clusterId: 'b'.repeat(16) };
const history = historyIdOf(cluster);
const logDir = '/snapshots/log';
export const bucketRetentionCount = 10;

export class BackupHost {
  readonly disk: SparseDisk = new SparseDisk();
  readonly clock: TickClock;
  readonly repairs: { readonly quarantines: string[]; readonly endedAt: string }[] = [];
  /** Everything that the agent has logged as a warning or an error, except for a full disk. */
  readonly errors: unknown[] = [];
  /** The space that other programs use. */
  foreignBytes = 0;
  /** The snapshot that was really taken last. */
  newest: StoredSnapshot | undefined;
  schedule!: Schedule;
  budget!: InstanceType<typeof agentModules.DiskBudget>;
  uploader!: InstanceType<typeof agentModules.Uploader>;
  events!: Awaited<ReturnType<typeof agentModules.openEventLog>>;
  segments: Awaited<ReturnType<typeof agentModules.SegmentStore.open>> | undefined;
  private segmentBytes = 0;
  private readonly spec: MemberSpec;

  constructor(
    private readonly world: DecadeWorld,
    readonly node: string,
    private readonly hosts: readonly BackupHost[],
  ) {
    this.clock = new TickClock(world);
    const healing = healingPolicySchema.parse({});
    const etcd = { dataDir: '/etcd/data', version: '3.6.0' };
    this.spec = {
      node,
      generation: 1,
      cluster,
      healing,
      etcd,
      snapshots: snapshotPolicy,
      s3: uploadConfig.settings,
    } as MemberSpec;
  }

  async start(): Promise<void> {
    const note = ({ err }: { err: { code?: string } }) => err.code === 'ENOSPC' || this.errors.push(err);
    const spec = async () => this.spec;
    const host = {
      config: {},
      paths: { stateDir: '/state', keysDir: '/state/keys', snapshotsDir: '/snapshots' },
      clock: this.clock,
      files: this.disk.files,
      log: { debug: () => {}, info: () => {}, warn: note, error: note },
      store: { spec },
      heal: { read: async () => ({ history: this.repairs }), journal: async () => undefined },
    } as unknown as AgentHost;
    this.events = await agentModules.openEventLog({ ...host, path: '/state/events.jsonl' });
    const healer = {
      spec,
      events: this.events,
      lastAssessment: () => this.assessment(),
      assess: async () => this.assessment(),
      routine: { isPostponed: false, signal: () => new AbortController().signal },
      maintenance: { duringSnapshot: (act: () => Promise<void>) => act() },
    } as unknown as ScheduleParts[1];
    const snapshots = new agentModules.Snapshots(host);
    snapshots.takeScheduled = async () => this.takeSnapshot();
    const store = await snapshots.store();
    const discarded = new agentModules.SnapshotHistory(host);
    this.uploader = new agentModules.Uploader(host, {
      events: this.events,
      runJob: (async (job) => this.runJob(job)) as RunJob,
      locate: (sha256) => snapshots.locate(sha256),
      store: () => snapshots.store(),
      isDiscarded: (at) => discarded.isDiscarded(at),
      cleanTimes: () => snapshots.marks.cleanTimes(),
    });
    this.budget = new agentModules.DiskBudget(host, healer, snapshots, {
      storedBytes: () => this.disk.usedBytes(logDir),
      whileStopped: (change) => {
        this.segments = undefined;
        return change();
      },
    });
    const archive: ScheduleParts[5] = {
      needsBase: () => false,
      beforeSnapshot: async () => this.world.nowMs,
      async addBase(_spec, { sha256 }, index) {
        await agentModules.writeBaseMarker(store, { history, index, revision: index, sha256 }, host.files);
        return index;
      },
      afterSnapshot: async () => {
        await agentModules.pruneBaseSnapshots(store, history, host.files);
        await this.segments?.prune(await agentModules.listBaseSnapshots(store, host.files));
      },
    };
    this.schedule = new agentModules.SnapshotSchedule(
      host,
      healer,
      snapshots,
      this.uploader,
      discarded,
      archive,
      this.budget,
      { pending: () => undefined, refresh: async () => {}, onSnapshot: () => {} },
    );
    await this.uploader.configure(uploadConfig);
    this.uploader.start();
    this.schedule.start();
  }

  /** Archives the writes since the previous tick, unless disk space is low. */
  async archive(tickMs: number): Promise<void> {
    const { nowMs, dbSizeBytes, logBytes } = this.world;
    const { disk, clock } = this;
    const bytes = Math.min(
      logBytes,
      disk.freeBytes - archiveMinFreeBytes(dbSizeBytes, snapshotPolicy.minFreeBytes, false),
    );
    if (bytes <= 0) return;
    this.segmentBytes = bytes;
    const files = { ...disk.files, writeAtomic: async (path: string) => disk.write(path, this.segmentBytes) };
    this.segments ??= await agentModules.SegmentStore.open(
      { clock, files, openBucket: () => Promise.reject() },
      logDir,
      history,
    );
    await this.segments.write({ history, after: nowMs - tickMs, last: nowMs, samples: [], entries: [] });
  }

  private takeSnapshot(): StoredSnapshot {
    const { nowMs, dbSizeBytes } = this.world;
    const at = this.clock.now().toISOString();
    const revision = String(nowMs);
    const name = `sim-${at.replace(/[-:]|\.\d+/g, '')}-rev${revision}.snapshot.db`;
    const content = {
      revision,
      keys: 1,
      hash: 0,
      compactRevision: '-1',
      dbSizeBytes,
      etcdMinor: '3.6',
      tookMs: 1,
    };
    const sha256 = revision.padStart(64, '0');
    this.newest = {
      name,
      sha256,
      bytes: dbSizeBytes,
      at,
      origin: 'scheduled',
      seal: 'right',
      verified: { at, content },
    };
    if (this.disk.freeBytes < 2 * dbSizeBytes + snapshotPolicy.minFreeBytes)
      this.errors.push('a test restore lacks space');
    this.disk.write(`/snapshots/${name}`, dbSizeBytes);
    this.disk.write(`/snapshots/${name.replace(/db$/, 'json')}`, 500, JSON.stringify(this.newest));
    return this.newest;
  }

  /** Like S3, the bucket rejects a host whose clock is wrong. */
  private runJob(job: Parameters<RunJob>[0]): object {
    const { world } = this;
    if (!world.isBucketUp || this.clock.skewMs !== 0 || job.kind === 'check' || job.kind === 'mark')
      return { kind: 'failed', problem: { kind: 'unreachable', message: 'no route', likelyCause: '' } };
    if (job.kind === 'prune') {
      const names = agentModules.remoteSnapshotsToPrune(world.bucket, job.after, bucketRetentionCount);
      world.bucket = world.bucket.filter(({ name }) => !names.includes(name));
      return { kind: 'pruned', names };
    }
    const { takenAt, revision, sizeBytes: bytes } = job.snapshot;
    const name = `${job.snapshot.name}-${this.node}`;
    const others = world.bucket.filter((each) => each.name !== name);
    world.bucket = [...others, { name, revision: Number(revision), modifiedMs: world.nowMs, history }];
    return { kind: 'uploaded', snapshot: { name, takenAt, uploadedAt: takenAt, revision, bytes } };
  }

  /** The parts of the healer's assessment that backups read. */
  private assessment(): object {
    const { node, spec, world } = this;
    const peers = this.hosts
      .filter((other) => other !== this)
      .map((other) => ({
        node: other.node,
        kind: 'up',
        view: { ...cluster, etcd: 'healthy', intent: 'none', snapshotAgeMs: other.schedule?.ageMs() },
      }));
    const admin = { lock: async () => ({ kind: 'held', release: async () => {} }) };
    const own = { kind: 'answers', healthy: true, leader: 'other', dbSizeBytes: world.dbSizeBytes };
    const observed = {
      own,
      peers,
      localNode: { node },
      cluster: {},
      service: { kind: 'active' },
      data: { busy: '' },
    };
    return { spec, observation: { endpoints: [{ node, admin }], peers }, observed };
  }
}

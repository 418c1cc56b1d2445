/** One host: the real timeline, archiver and worker, with stand-ins for the healer and the snapshot schedule. */
import type {
  AgentHost,
  Archiver,
  ArchiveWorker,
  RevisionTimeline,
  SnapshotStore,
  WalArchive,
} from '@etcd-agent/agent';
import type { Files } from '@etcd-agent/platform';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import type { SimChance } from '../simulated/chance.js';
import { epochMs, type SimClock } from '../simulated/clock.js';
import type { SimLog } from '../simulated/sim-log.js';
import { SimProcess } from '../simulated/sim-process.js';
import { CachedDisk } from './cached-disk.js';
import { type MemoryBucket, uploadConfig } from './memory-bucket.js';
import { agentModules } from './product.js';
import type { RaftHistory, RaftMember } from './raft-history.js';
import { dataDir, type WalEntry } from './wal-writer.js';

export const hostPaths = {
  stateDir: '/state',
  keysDir: '/state/keys',
  timelineDir: '/state/timeline',
  snapshotDir: '/snapshots',
};
const snapshotsKept = 3;

export interface ArchiveWorld {
  readonly clock: SimClock;
  readonly chance: SimChance;
  readonly log: SimLog;
  readonly bucket: MemoryBucket;
  readonly hosts: ArchivingHost[];
  /** The last one is current. */
  readonly histories: RaftHistory[];
  /** Every snapshot that was completed. The bucket keeps all of them. */
  readonly snapshots: BaseSnapshot[];
  readonly note: (event: string, detail?: string) => void;
}

export interface BaseSnapshot extends StoredSnapshot {
  readonly history: RaftHistory;
  readonly last: WalEntry;
}

type Healer = ConstructorParameters<typeof agentModules.Archiver>[1];

interface RunningAgent {
  readonly process: SimProcess;
  readonly files: Files;
  readonly store: SnapshotStore;
  readonly timeline: RevisionTimeline;
  readonly archiver: Archiver;
  worker?: ArchiveWorker;
  isInRound?: boolean;
}

export class ArchivingHost {
  readonly disk: CachedDisk;
  isPowered = true;
  isIsolated = false;
  reachesBucket = true;
  isSnapshotDue = false;
  running: RunningAgent | undefined;
  /** The index up to which each snapshot on this host was last reported to be recoverable. */
  readonly promised = new Map<string, number>();

  constructor(
    private readonly world: ArchiveWorld,
    readonly name: string,
  ) {
    this.disk = new CachedDisk(world.clock, world.chance.stream(name));
    for (const path of [hostPaths.keysDir, `${dataDir}/member/snap`]) this.disk.makeDirectory(path, 0o700);
    this.disk.write(`${hostPaths.keysDir}/s3.json`, Buffer.from(JSON.stringify(uploadConfig)), 0o600);
  }

  get member(): RaftMember {
    return this.#history.members[this.world.hosts.indexOf(this)]!;
  }

  get #history(): RaftHistory {
    return this.world.histories.at(-1)!;
  }

  /** Touches the database file if the member has applied entries. */
  saveDatabase(): void {
    const path = `${dataDir}/member/snap/db`;
    const content = Buffer.from(`${this.#history.id} ${this.member.commit}`);
    if (!this.disk.entry(path) || !content.equals(this.disk.read(path)))
      this.disk.write(path, content, 0o600);
  }

  startAgent(): void {
    if (this.running !== undefined || !this.isPowered) return;
    const { clock, log, hosts, note } = this.world;
    const process = new SimProcess(this.name);
    const files = this.disk.filesFor(process);
    const archive: AgentHost['peers']['archive'] = async (peer) =>
      hosts.find(({ name }) => name === peer.name)!.running?.archiver.status() ?? null;
    const host = {
      clock: clock.forProcess(process),
      config: {},
      files,
      paths: hostPaths,
      log: log.forAgent(this.name, process),
      peers: { archive },
    } as unknown as AgentHost;
    const record = async (_kind: string, _rule: string, text: string) =>
      note('reported loss', `${this.name}: ${text}`);
    const healer = { lastAssessment: () => this.#assessment(), events: { record } } as unknown as Healer;
    const store = new agentModules.SnapshotStore(files, hostPaths.snapshotDir);
    const timeline = new agentModules.RevisionTimeline(host, healer.lastAssessment);
    const archiver = new agentModules.Archiver(
      host,
      healer,
      { store: async () => store, task: { current: undefined } },
      timeline,
      () => this.#startWorker(running),
    );
    const running: RunningAgent = { process, files, store, timeline, archiver };
    this.running = running;
    archiver.start();
    timeline.start();
    void this.#scheduleSnapshots(running);
  }

  killAgent(): void {
    this.running?.process.kill();
    this.running = undefined;
  }

  #startWorker(running: RunningAgent): ArchiveWorker {
    const process = new SimProcess(`${this.name} worker`);
    const clock = this.world.clock.forProcess(process);
    const host = {
      clock,
      files: this.disk.filesFor(process, 0.05),
      openBucket: async (_config: unknown, cluster: string) =>
        this.world.bucket.forWorker(clock, cluster, () => this.reachesBucket),
    };
    let archive: WalArchive | undefined;
    const run: WalArchive['run'] = async (round) => {
      if (process.dead) throw new Error('the worker is not running');
      running.isInRound = true;
      archive ??= await agentModules.WalArchive.open(host, round);
      const result = await archive.run(round);
      running.isInRound = false;
      return result;
    };
    running.process.onExit(() => process.kill());
    running.worker = {
      kill: () => process.kill(),
      request: (round) =>
        running.process.createPromise(({ resolve, reject }) => {
          const forget = process.onExit(() => reject(new Error('the worker was stopped')));
          void run(round).then(resolve, reject).finally(forget);
        }),
    };
    return running.worker;
  }

  /** The parts of the healer's assessment that the archive reads. */
  #assessment(): object {
    const { hosts } = this.world;
    const own = {
      node: this.name,
      list: [],
      status: this.#status(),
      admin: { status: async () => this.#status() },
    };
    const peers = hosts.filter((host) => host !== this && !host.isIsolated && !this.isIsolated);
    return {
      spec: {
        node: this.name,
        cluster: this.#history.cluster,
        agents: hosts,
        unwanted: [],
        etcd: { dataDir },
        snapshots: { continuous: true, minFreeBytes: 1e9 },
        s3: uploadConfig.settings,
      },
      observation: { endpoints: [own], peers: peers.map(({ name }) => ({ node: name, kind: 'up' })) },
    };
  }

  #status(): object {
    const { log, commit, actsAsLeader } = this.member;
    const hasLeader = actsAsLeader || (!this.isIsolated && this.#history.leaderAt !== -1);
    return {
      version: '3.4.7',
      clusterId: this.#history.cluster.clusterId,
      leader: hasLeader ? 'a' : 'none',
      revision: String(log[commit]!.revision),
      raftTerm: String(log[commit]!.term),
      raftIndex: String(commit),
      raftAppliedIndex: String(commit),
      dbSizeBytes: 1e6,
    };
  }

  async #scheduleSnapshots(running: RunningAgent): Promise<void> {
    for (;;) {
      await this.world.clock.forProcess(running.process).sleep(this.world.chance.int(2_000, 15_000));
      if (!this.isSnapshotDue && !running.archiver.needsBase()) continue;
      this.isSnapshotDue = false;
      await this.#takeSnapshot(running).catch((error: Error) =>
        this.world.note('failed snapshot', error.message),
      );
    }
  }

  async #takeSnapshot({ archiver, timeline, store, files }: RunningAgent): Promise<void> {
    const { chance, clock, snapshots, note } = this.world;
    await archiver.flush();
    const history = this.#history;
    if (!timeline.isCurrent || timeline.position?.history !== history.id) return;
    const last = history.committed[this.member.commit]!;
    // Only a healthy member takes a snapshot.
    if (this.isIsolated || last !== history.committed.at(-1)) return;
    const stored: StoredSnapshot = {
      name: `${this.name}-${chance.hex(8)}.snapshot.db`,
      sha256: chance.hex(64),
      bytes: 1,
      at: new Date(epochMs + clock.nowMs).toISOString(),
      origin: 'scheduled',
      seal: 'right',
      verified: null,
    };
    await files.writeAtomic(store.pathOf(stored).replace(/db$/, 'json'), JSON.stringify(stored), {
      mode: 0o600,
    });
    await files.writeAtomic(store.pathOf(stored), '', { mode: 0o600 });
    snapshots.push({ ...stored, history, last });
    note('snapshot', `${stored.name} at index ${last.index}`);
    await agentModules.writeBaseMarker(store, { ...last, history: history.id, sha256: stored.sha256 }, files);
    for (const old of (await store.list()).slice(0, -snapshotsKept)) {
      note('pruned snapshot', old.name);
      await store.remove(old);
    }
    await agentModules.pruneBaseSnapshots(store, history.id, files);
    await archiver.flush();
  }
}

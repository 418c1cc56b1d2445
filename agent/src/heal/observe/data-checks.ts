/** Runs the checks of the local data that precede a start or a replacement, and keeps their results. */
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { withoutPeerPins } from '../../certificates/current-certificate.js';
import { awaitsCoordinatorTakeover } from '../../certificates/replaced-coordinator.js';
import type { AgentHost } from '../../host/agent-host.js';
import type { StoredIdentity } from '../../host/state/store.js';
import type { WalTracker } from '../../member/data/wal-tracker.js';
import { awaitsFirstQuorum } from '../plan/conditions.js';
import type { DiskCheck, ObservedState } from '../plan/observed-state.js';
import type { HealStep } from '../plan/step.js';
import type { DatabaseCheck } from './checks/database-check.js';
import { RecordedPositions } from './checks/recorded-positions.js';
import { WalCheck } from './checks/wal-check.js';
import { observeTimeoutMs } from './cluster/etcd-clients.js';
import { FutileQueries } from './cluster/futile-queries.js';
import type { ObservationHistory } from './cluster/observation-history.js';
import { type ClusterObservation, observePeers } from './cluster/observe-cluster.js';
import { deriveDiskCheck } from './derive-state.js';
import { readWalEndPosition, type WalEndPosition } from './local/local-facts.js';
import { LostWritesCheck, type ServingCluster } from './local/lost-writes.js';

/** A check of the database or the WAL that takes longer continues in the background. */
const quickCheckMs = 1_000;

type Facts = Pick<ObservedState, 'service' | 'own' | 'cluster' | 'data' | 'journal'>;

interface WalRead {
  readonly end: Promise<WalEndPosition>;
  isSettled: boolean;
}

export class DataChecks {
  readonly positions: RecordedPositions;
  private readonly wal: WalCheck;
  private readonly lostWrites: LostWritesCheck;
  private isRunning = false;
  /** The read whose result or error `checkDisk` has not used yet. */
  private walRead: WalRead | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly database: DatabaseCheck,
    followedLog: WalTracker,
    history: ObservationHistory,
    /** Called when a read of the WAL finishes in the background. */
    private readonly onRead: () => void,
  ) {
    this.positions = new RecordedPositions(host, history);
    this.wal = new WalCheck(host, followedLog, this.positions);
    this.lostWrites = new LostWritesCheck(host);
  }

  async observe(
    spec: MemberSpec,
    facts: Facts,
    observation: ClusterObservation,
    pid: number | undefined,
  ): Promise<Pick<ObservedState, 'disk' | 'log' | 'database'>> {
    const { service, own, cluster, data, journal } = facts;
    const memberId = data.wal.kind === 'present' ? data.wal.memberId : spec.memberId;
    const isServing = own.kind === 'answers' && own.healthy;
    this.isRunning = pid !== undefined;
    await this.positions.learn(memberId, observation.peers);
    if (data.wal.kind === 'none' || isServing) this.forgetLog();
    if (pid !== undefined) {
      this.walRead = undefined;
      this.wal.noteRunning(spec, service.kind === 'active');
      await this.positions.noteRunning(memberId, pid, isServing);
      if (journal === undefined && awaitsFirstQuorum(facts)) await this.wal.checkUnjoined(spec, pid);
    } else {
      // A read that finishes during `noteStopped` may already be outdated.
      const end = this.wal.currentEnd;
      if (await this.wal.noteStopped(spec, service.isStartWaiting === true)) this.forgetLog();
      if (end !== undefined && end === this.wal.currentEnd && isOwnWal(spec, facts)) {
        await this.positions.noteMarks(memberId, end);
        // Without a quorum, the rest of a slow check queries no peer, so it need not cost another observation.
        if (this.walRead?.isSettled && cluster.kind !== 'known') await this.checkWal(spec, undefined, 0);
      }
    }
    // Until etcd has a process, the unit's script decides. It lets an operator's override pass, and nothing else.
    const isInScript = service.kind === 'activating' && pid === undefined;
    const disk: DiskCheck = isInScript ? { kind: 'notChecked' } : this.wal.facts(memberId);
    if (disk.kind === 'checked' && disk.behind && disk.position !== undefined)
      await this.positions.compare(memberId, disk.position, pid);
    const isReading = disk.kind === 'notChecked' && this.walRead?.isSettled === false;
    return {
      disk: isReading ? { kind: 'notChecked', isReading } : disk,
      log: this.lostWrites.facts(spec, cluster.kind === 'known' ? observation : undefined),
      database: await this.database.observe(spec.etcd.dataDir, service, pid),
    };
  }

  /** Checks the database and the WAL of the stopped etcd. Later observations have the results. */
  async checkDisk(
    spec: MemberSpec,
    cluster: ServingCluster | undefined,
    waitMs = quickCheckMs,
  ): Promise<void> {
    await Promise.all([this.database.run(spec.etcd.dataDir, waitMs), this.checkWal(spec, cluster, waitMs)]);
  }

  /**
   * Runs `checkDisk` as part of an observation, and delays that no more than a query can. After an error, the planned
   * step repeats the check and reports the error.
   */
  async readAhead(spec: MemberSpec): Promise<void> {
    await this.checkDisk(spec, undefined, observeTimeoutMs).catch(() => {});
  }

  /** Unlike `checkDisk`, this is safe while etcd runs. */
  async compareLog(spec: MemberSpec, cluster: ServingCluster): Promise<void> {
    const read = this.isRunning ? readWalEndPosition(this.host, spec.etcd.dataDir) : this.wal.read(spec);
    const end = await read.catch(ignoreErrors(FileError));
    await this.lostWrites.run(spec, end ?? { position: undefined }, cluster);
  }

  /**
   * Checks whether the stopped etcd has lost WAL entries, using the raft positions that the agents have recorded. The
   * other etcd members are queried only if `cluster` is given, because a query to a member with no leader takes 2 s.
   */
  async compareDisk(
    spec: MemberSpec,
    identity: StoredIdentity | undefined,
    cluster: ServingCluster | undefined,
  ): Promise<Pick<ObservedState, 'disk' | 'log'>> {
    const isReenrolled =
      identity !== undefined && (await awaitsCoordinatorTakeover(this.host, spec, identity));
    const trusted = isReenrolled ? withoutPeerPins(spec) : spec;
    const futile = new FutileQueries(this.host.clock, new Map());
    const [end, peers = []] = await Promise.all([
      this.wal.read(spec),
      identity && observePeers(this.host, { spec: trusted, identity, light: false, futile }),
    ]);
    await this.positions.learn(spec.memberId, peers);
    if (end.position !== undefined) await this.positions.compare(spec.memberId, end.position, undefined);
    const isCut = end.isCut || this.positions.wasCut(spec.memberId, end);
    return {
      disk: deriveDiskCheck({ ...end, isCut }, this.positions.of(spec.memberId)),
      log: { ...(await this.lostWrites.run(spec, end, cluster)), forMs: 0 },
    };
  }

  /** Discards the results, because etcd is about to write to the WAL. */
  noteStart(): void {
    this.wal.forget();
    this.forgetLog();
  }

  async noteStep(kind: HealStep['kind']): Promise<void> {
    if (kind === 'quarantineData') this.database.forget();
    if (kind === 'finishRepair') await this.lostWrites.clear();
  }

  /** After a slow read, the next call compares the logs, with the cluster as it is by then. */
  private async checkWal(
    spec: MemberSpec,
    cluster: ServingCluster | undefined,
    waitMs: number,
  ): Promise<void> {
    this.walRead ??= { end: this.wal.read(spec), isSettled: false };
    const read = this.walRead;
    const settled = Promise.allSettled([read.end]).then(() => {
      read.isSettled = true;
    });
    const finished = new AbortController();
    await Promise.race([settled, this.host.clock.sleep(waitMs, finished.signal).catch(() => {})]);
    finished.abort();
    if (!read.isSettled) {
      void settled.then(this.onRead);
      return;
    }
    this.walRead = undefined;
    await this.lostWrites.run(spec, await read.end, cluster);
  }

  private forgetLog(): void {
    this.walRead = undefined;
    this.lostWrites.forget();
  }
}

/** Any other WAL contradicts the marks without being a rollback. */
function isOwnWal({ memberId, cluster, hold }: MemberSpec, { data: { wal }, journal }: Facts): boolean {
  if (hold !== undefined || journal !== undefined || wal.kind !== 'present') return false;
  return wal.memberId === memberId && wal.clusterId === cluster.clusterId;
}

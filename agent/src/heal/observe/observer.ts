/**
 * Collects the state of the cluster and the local host for the healing planner. Also keeps an in-memory history to
 * measure how long each condition has lasted. It is safe to lose this history when the agent restarts.
 */

import { type QuorumProgress, trackQuorum } from '@etcd-agent/etcd';
import { fallBackTo, type ServiceExit } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { DrainRecord } from '../../host/state/drain-record.js';
import type { StoredIdentity } from '../../host/state/store.js';
import { findDiskChange } from '../../member/data/file-systems.js';
import { independentMembers } from '../../member/data/independence.js';
import type { WalTracker } from '../../member/data/wal-tracker.js';
import { activeConditions } from '../plan/conditions.js';
import type { NodeDnsLookup } from '../plan/guards/dns-rules.js';
import { isDefragDue, isRoutineInterruptionDue } from '../plan/maintenance/defrag-rules.js';
import { isNearQuota } from '../plan/maintenance/quota-rules.js';
import type { ObservedState } from '../plan/observed-state.js';
import type { HealStep } from '../plan/step.js';
import { AccessReader } from './checks/access-reader.js';
import { AlarmReader } from './checks/alarm-reader.js';
import { DatabaseCheck } from './checks/database-check.js';
import { DivergenceWatch } from './checks/divergence-watch.js';
import { DnsWatch } from './checks/dns-watch.js';
import { KeyComparison } from './checks/key-comparison.js';
import { type LatencyPoll, LatencyWatch } from './checks/latency-watch.js';
import { MemberRecordCheck } from './checks/member-record-check.js';
import { NodeFilesReader } from './checks/node-files.js';
import { RoutineWork } from './checks/routine-work.js';
import { VoteRecords } from './checks/vote-records.js';
import { ClusterPoller } from './cluster/cluster-poller.js';
import type { Credentials } from './cluster/etcd-clients.js';
import { HostReadCache } from './cluster/host-read-cache.js';
import type { ObservationHistory } from './cluster/observation-history.js';
import type { ClusterObservation } from './cluster/observe-cluster.js';
import { PeerWait } from './cluster/peer-wait.js';
import type { ServedReadTracker } from './cluster/served-reads.js';
import { LastServedVersion } from './cluster/served-version.js';
import { DataChecks } from './data-checks.js';
import {
  deriveClusterFacts,
  deriveLocalEtcd,
  deriveLocalNode,
  derivePeerReachability,
  deriveQuorumProbes,
} from './derive-state.js';
import { busyEtcdText } from './local/busy-etcd-detector.js';
import { isPastFirstStart } from './local/first-start.js';
import { observeOpenFiles } from './local/hidden-files.js';
import { addressFacts, storageFacts } from './local/host-facts.js';
import { certificateFacts, dataDirFacts } from './local/local-facts.js';
import { ServiceHistory } from './local/service-history.js';
import { UnresponsiveCause } from './local/unresponsive-cause.js';
import { MaintenanceState } from './maintenance-state.js';
import { PatroniWatch } from './patroni-watch.js';
import { RepairProgress } from './repair-progress.js';
import { memoryFacts, readStoredState, type StoredState } from './stored-state.js';
import { TransferHistory } from './transfer-history.js';

export interface ObservationMode {
  /** See `ObservationOptions.light`. */
  readonly light: boolean;
  /**
   * If true, bypass cached results such as the alarm list. Cached keyspace hashes are still used, because the data
   * cannot change while a CORRUPT alarm is active.
   */
  readonly refresh: boolean;
}

/** Steps that do not count as repair progress, because they can run repeatedly. */
const repeatedSteps: readonly HealStep['kind'][] = [
  'checkDisk',
  'compareLog',
  'startEtcd',
  'promote',
  'stopEtcd',
];

export class Observer {
  readonly maintenance: MaintenanceState;
  readonly routine: RoutineWork;
  readonly latency: LatencyWatch;
  readonly transfers: TransferHistory;
  readonly drain: DrainRecord;
  readonly database: DatabaseCheck;
  readonly data: DataChecks;
  readonly unresponsive: UnresponsiveCause;
  readonly cluster: ClusterPoller;
  /** The etcd credentials that the latest observation used. */
  credentials: Credentials | undefined;
  private readonly hostReadCache: HostReadCache;
  private readonly dns: DnsWatch;
  private readonly patroni: PatroniWatch;
  private wasRemoved = false;
  /** The generation of the spec, if the last observation confirmed that `member remove` has removed the member. */
  private removedGeneration: number | undefined;
  private readonly rows: MemberRecordCheck;
  private readonly votes: VoteRecords;
  private readonly keys: KeyComparison;
  private readonly divergence: DivergenceWatch;
  private readonly service: ServiceHistory;
  private readonly peerWait: PeerWait;
  private readonly files = new NodeFilesReader();
  private readonly alarms = new AlarmReader();
  private readonly access = new AccessReader();
  private readonly progress: RepairProgress;
  private readonly version: LastServedVersion;
  private startedMs: number;
  private quorum: QuorumProgress | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly observationHistory: ObservationHistory,
    served: ServedReadTracker,
    private readonly followedLog: WalTracker,
    /** Called when the local etcd starts responding again, becomes slow or recovers, and after a search for Patroni. */
    onResponse: () => void,
  ) {
    this.hostReadCache = new HostReadCache(host);
    this.cluster = new ClusterPoller(host, observationHistory, served, onResponse);
    this.maintenance = new MaintenanceState(host);
    this.latency = new LatencyWatch(host, onResponse);
    this.transfers = new TransferHistory(host);
    this.drain = new DrainRecord(host);
    this.dns = new DnsWatch(host);
    this.patroni = new PatroniWatch(host, onResponse);
    this.votes = new VoteRecords(host);
    this.routine = new RoutineWork(host.clock);
    this.keys = new KeyComparison(host, this.votes, this.routine);
    this.divergence = new DivergenceWatch(host);
    this.rows = new MemberRecordCheck(host);
    this.service = new ServiceHistory(host);
    this.peerWait = new PeerWait(host);
    this.database = new DatabaseCheck(host, {
      onVerdict: onResponse,
      onDoubt: () => void this.keys.request(),
    });
    this.data = new DataChecks(host, this.database, followedLog, observationHistory, onResponse);
    this.progress = new RepairProgress(host);
    this.unresponsive = new UnresponsiveCause(host, this.maintenance);
    this.version = new LastServedVersion(host);
    this.startedMs = host.clock.monotonicMs();
  }

  /** PID of the local etcd process that last responded. */
  get servingPid(): number | undefined {
    return this.service.servingPid;
  }

  get serviceExits(): readonly ServiceExit[] {
    return this.service.exits;
  }

  close(): void {
    this.cluster.witness.close();
    this.cluster.disconnect();
    this.host.peers.close();
  }

  async observe(
    spec: MemberSpec,
    identity: StoredIdentity,
    mode: ObservationMode,
  ): Promise<{ observation: ClusterObservation; observed: ObservedState }> {
    const watched = this.hostReadCache.forPoll(mode.light);
    const stored = await readStoredState(watched, spec, identity, mode.light);
    // A light poll would wait for each dead host in turn, only to be repeated in full.
    if (mode.light && stored.state.kind !== 'active')
      return this.observe(spec, identity, { ...mode, light: false });
    const isStartDue =
      stored.state.kind === 'conditionFailed' && stored.journal === undefined && spec.hold === undefined;
    // Close the etcd connections if this node has been removed from the cluster, because they stay open even after the
    // node's certificates are revoked. If the node were added back, the agent could use such a connection to add its
    // member too early, before the local etcd was able to start.
    if (this.wasRemoved) this.cluster.disconnect();
    // An open connection would keep using the old address for longer than etcd may stay unresponsive.
    if (this.dns.takeChange()) this.cluster.disconnect();
    // The files of a new process are recorded before the poll, which can take seconds.
    if (stored.pid !== undefined && !mode.light)
      await this.followedLog.openFiles.areDisplaced(spec.etcd.dataDir, stored.pid);
    const startedMs = this.nowMs;
    const running = this.maintenance.runningStep();
    const lookupsFor = this.dns.startLookups(spec, mode.light);
    // The members would log every attempt with a revoked certificate, and `status` would report an unknown client.
    const isRevoked = this.removedGeneration === spec.generation && stored.pid === undefined;
    const [observation] = await Promise.all([
      this.cluster.poll(
        spec,
        identity,
        isRevoked ? { ...stored, credentials: undefined } : stored,
        mode.light,
      ),
      // After a boot, the disk is checked during the first queries, so that one observation can decide the start.
      isStartDue && this.quorum === undefined && this.data.readAhead(spec),
    ]);
    if (observation === undefined) return this.observe(spec, identity, { ...mode, light: false });
    const lookups = await lookupsFor(observation.peers);
    if (mode.refresh) {
      this.alarms.forget();
      this.access.forget();
    }
    const nowMs = this.nowMs;
    // The agent must monitor the cluster for a minimum period before starting a repair. Restart that period if the
    // agent was stalled.
    if (this.observationHistory.hasGap(nowMs)) {
      this.startedMs = nowMs;
      // Also reset the repair's progress timer, so that a stalled agent is not mistaken for a stalled repair.
      this.progress.restart(nowMs);
    }
    const observed = await this.join(spec, stored, observation, { nowMs, refresh: mode.refresh, lookups });
    this.wasRemoved = observed.state.localNode.removedBy !== undefined;
    await this.votes.update(spec);
    const hashes = this.keys.observe(observed.state, observation, observed.credentials, () =>
      independentMembers(this.host, spec, identity),
    );
    const divergence = await this.divergence.observe({
      ...observed.state,
      hashes,
      observation,
      refresh: mode.refresh,
      matchedMs: this.keys.matchedMs,
    });
    const stalledMs = await this.progress.stalledMs(observed.state, spec.etcd.dataDir, nowMs);
    this.credentials = observed.credentials;
    const maintenance = await this.maintenance.facts(spec, observation, stored.pid, running);
    const { credentials } = observed;
    const pid = isExpectedToLag(observed.state) ? undefined : stored.pid;
    const poll = { spec, identity, credentials, observation, pid };
    const latency = this.latency.observe(poll);
    const peerWait = await this.peerWait.observe(spec, identity, observed.state);
    const state = {
      ...observed.state,
      peerWait,
      hashes,
      divergence,
      stalledMs,
      maintenance,
      latency,
      durations: {},
    };
    const named = [
      ...activeConditions(state),
      ...(isDefragDue(state) ? ['defragDue'] : []),
      ...(isNearQuota(state) ? ['nearQuota'] : []),
    ];
    // If etcd did not respond, measure the outage from the time the request was sent.
    const durations = this.observationHistory.durations(named, nowMs, { silent: startedMs });
    this.removedGeneration = this.wasRemoved && named.includes('removed') ? spec.generation : undefined;
    const complete = this.withPatroniRisk({ ...state, durations }, poll);
    return { observation, observed: await this.withTransferFacts(complete, poll) };
  }

  private withPatroniRisk(observed: ObservedState, poll: LatencyPoll): ObservedState {
    const { maintenance } = observed;
    if (maintenance === undefined || !isRoutineInterruptionDue(observed)) return observed;
    return { ...observed, maintenance: { ...maintenance, patroni: this.patroni.observe(poll) } };
  }

  /** Adds what a leader needs to choose its successor, if it is slow, being repaired or due for defragmentation. */
  private async withTransferFacts(observed: ObservedState, poll: LatencyPoll): Promise<ObservedState> {
    const { latency, durations } = observed;
    await this.transfers.expire();
    if (latency.own.isLeader && latency.own.slow !== null) {
      const transfer = await this.transfers.facts(poll.spec, poll.observation, this.maintenance.localWork);
      return { ...observed, transfer };
    }
    const isLeaving =
      durations.leading !== undefined || (latency.own.isLeader && durations.defragDue !== undefined);
    if (!isLeaving || poll.observation.light) return observed;
    return { ...observed, latency: { ...latency, peers: await this.latency.queryPeers(poll) } };
  }

  /** Combines local and cluster data into an `ObservedState`. The caller adds derived fields such as `durations`. */
  private async join(
    spec: MemberSpec,
    { memory, journal, record, state, pid, isReenrolled, watched }: StoredState,
    observation: ClusterObservation,
    {
      nowMs,
      refresh,
      lookups,
    }: { readonly nowMs: number; readonly refresh: boolean; readonly lookups: readonly NodeDnsLookup[] },
  ): Promise<{ state: Omit<ObservedState, 'durations' | 'latency'>; credentials: Credentials | undefined }> {
    const { dataDir } = spec.etcd;
    const service = await this.service.observe(state, spec, nowMs);
    // A playbook may have rewritten etcd.conf just before it requested the start.
    if (service.kind === 'conditionFailed') this.files.forget();
    const [data, files, storage, versionBlocker] = await Promise.all([
      dataDirFacts(watched, spec, record, memory, journal !== undefined),
      this.files.read(watched, spec, nowMs),
      storageFacts(this.host, spec),
      this.version.blocker(spec),
    ]);
    const quorum = trackQuorum(this.quorum, deriveQuorumProbes(spec, observation), nowMs);
    this.quorum = quorum;
    const watchedMs = nowMs - this.startedMs;
    // A start needs neither the permission nor etcd 3.3's alarm list, and no repair begins this early. If the next host
    // of a round of reboots has left since the poll, those queries would time out and delay the start.
    const isBooting =
      pid === undefined && journal === undefined && !refresh && watchedMs < spec.healing.watchMs;
    const alarms = await this.alarms.read(observation, nowMs, { skipsPoll: isBooting });
    const drain = this.drain.current();
    const cluster = deriveClusterFacts(spec, observation, alarms, quorum.state, drain);
    const localNode = deriveLocalNode(spec, observation, {
      ...storage,
      versionBlocker,
      certificate: certificateFacts(files.certificatesExpiry, this.host.clock.now()),
      ...addressFacts(spec, lookups, this.host.machine.addresses()),
    });
    const own = deriveLocalEtcd(spec, observation, service);
    // An operator's override must be read before the WAL tracker learns that etcd serves, and replaces it.
    const checks = await this.data.observe(spec, { service, own, cluster, data, journal }, observation, pid);
    const openFiles = await observeOpenFiles(watched, this.followedLog.openFiles, { dataDir, pid }, data);
    const isHidden = openFiles.isHidden === true;
    const isBehind = checks.disk.kind === 'checked' && checks.disk.behind;
    const diskChange =
      isHidden || isBehind || checks.database?.kind === 'damaged'
        ? await findDiskChange(this.host, dataDir, memory.fileSystem, isHidden).catch(
            fallBackTo(undefined, this.host.log, 'cannot check for a changed disk'),
          )
        : undefined;
    this.service.noteResponse(own, service);
    const version = observation.endpoints.find(({ node }) => node === spec.node)?.status?.version;
    if (own.kind === 'answers' && own.clusterId === spec.cluster.clusterId && version !== undefined)
      await this.version
        .note(version, spec)
        .catch(fallBackTo(undefined, this.host.log, 'cannot record the etcd version'));
    const wallMs = this.host.clock.now().getTime();
    const observed = {
      wallMs,
      watchedMs,
      policy: spec.healing,
      localNode,
      service,
      data: {
        ...data,
        started: data.startedHere || isPastFirstStart(localNode, cluster, data),
        ...openFiles,
        ...(diskChange && { diskChange }),
        ...(await this.unresponsive.find(spec, own, journal?.joining === true, pid)),
      },
      ...checks,
      files: files.files,
      own,
      access: await this.access.read(isBooting ? [] : observation.endpoints, files.credentials, nowMs),
      cluster,
      peers: derivePeerReachability(
        observation,
        (node) => this.observationHistory.of(node, nowMs).agentForMs,
      ),
      hashes: { kind: 'notAsked' } as const,
      rows: await this.rows.facts(dataDir, version, cluster, refresh),
      ...this.service.exitsAndCrashes(),
      journal,
      ...memoryFacts(memory, wallMs),
      ...(drain && { drain }),
      isReenrolled,
      stalledMs: 0,
    };
    return { state: observed, credentials: files.credentials };
  }

  /** Records that a step failed with "permission denied". */
  noteRefusal(why: string): void {
    this.access.noteRefusal(why, this.nowMs);
  }

  /** See `KeyComparison.request`. */
  compareKeys(): Promise<'equal' | 'different'> {
    return this.keys.request();
  }

  /**
   * Returns the reason it is unsafe to start etcd `version` with the local data, or undefined if it is safe. `version`
   * defaults to the installed version.
   */
  versionBlocker(spec: MemberSpec, version?: string): Promise<string | undefined> {
    return this.version.blocker(spec, version);
  }

  noteStart(): void {
    this.service.noteStart();
    this.data.noteStart();
  }

  async noteStep(kind: HealStep['kind']): Promise<void> {
    if (!repeatedSteps.includes(kind)) this.progress.restart(this.nowMs);
    if (kind === 'restartEtcd') this.service.noteRestart();
    // Before etcd 3.4, the alarm list is polled only once a minute.
    if (kind === 'compact' || kind === 'defragment' || kind === 'disarm') this.alarms.forget();
    await this.data.noteStep(kind);
    if (kind === 'writeRow') this.rows.noteWrite();
    if (kind === 'quarantineData' || kind === 'finishRepair') await this.service.forgetData();
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}

/** A member that is joining, being defragmented or receiving a snapshot is not judged by its latency. */
function isExpectedToLag({ journal, own, data }: Pick<ObservedState, 'journal' | 'own' | 'data'>): boolean {
  // An overloaded etcd also works without responding, and must still be reported as slow.
  const isCopying = data.busy !== '' && data.busy !== busyEtcdText;
  return journal?.joining === true || isCopying || (own.kind === 'answers' && own.isLearner);
}

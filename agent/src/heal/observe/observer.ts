/**
 * Collects the state of the cluster and the local host for the healing planner. Also keeps an in-memory history to
 * measure how long each condition has lasted. It is safe to lose this history when the agent restarts.
 */

import { type QuorumProgress, trackQuorum } from '@etcd-agent/etcd';
import { FileError, ignoreErrors, type ServiceState } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { withoutPeerPins } from '../../certificates/current-certificate.js';
import { awaitsCoordinatorTakeover } from '../../certificates/replaced-coordinator.js';
import type { AgentHost } from '../../host/agent-host.js';
import { pendingReplaceRequest } from '../../host/state/heal-store.js';
import type { StoredIdentity } from '../../host/state/store.js';
import { hasLocalAddress } from '../../member/addresses.js';
import { independentMembers } from '../../member/data/independence.js';
import type { WalTracker } from '../../member/data/wal-tracker.js';
import { localEndpoint } from '../../member/local-endpoint.js';
import { activeConditions, awaitsFirstQuorum } from '../plan/conditions.js';
import { dnsFacts, type NodeDnsLookup } from '../plan/guards/dns-rules.js';
import { isDefragDue } from '../plan/maintenance/defrag-rules.js';
import { isNearQuota } from '../plan/maintenance/quota-rules.js';
import type { DataDirFacts, LocalEtcdState, ObservedState } from '../plan/observed-state.js';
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
import { WalCheck } from './checks/wal-check.js';
import { BackgroundProbe } from './cluster/background-probe.js';
import { type Credentials, EtcdClients } from './cluster/etcd-clients.js';
import { HostReadCache } from './cluster/host-read-cache.js';
import type { ObservationHistory } from './cluster/observation-history.js';
import { type ClusterObservation, observeCluster, observePeers } from './cluster/observe-cluster.js';
import type { ServedReadTracker } from './cluster/served-reads.js';
import { LastServedVersion } from './cluster/served-version.js';
import {
  deriveClusterFacts,
  deriveDiskCheck,
  deriveLocalEtcd,
  deriveLocalNode,
  derivePeerReachability,
  deriveQuorumProbes,
  type HostFacts,
} from './derive-state.js';
import { BusyEtcdDetector, busyEtcdText } from './local/busy-etcd-detector.js';
import {
  certificateFacts,
  dataDirFacts,
  readWalEndPosition,
  snapshotContainsOwnName,
} from './local/local-facts.js';
import { LostWritesCheck, type ServingCluster } from './local/lost-writes.js';
import { ServiceHistory } from './local/service-history.js';
import { MaintenanceState } from './maintenance-state.js';
import { RepairProgress } from './repair-progress.js';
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

/** A database check that takes longer continues in the background. */
const quickCheckMs = 1_000;

/** Local state, read before the cluster is queried. */
type Stored = Awaited<ReturnType<Observer['readStored']>>;

export class Observer {
  readonly maintenance: MaintenanceState;
  readonly routine: RoutineWork;
  readonly latency: LatencyWatch;
  readonly transfers: TransferHistory;
  readonly database: DatabaseCheck;
  /** The etcd credentials that the latest observation used. */
  credentials: Credentials | undefined;
  private readonly hostReadCache: HostReadCache;
  private readonly clients: EtcdClients;
  private readonly dns: DnsWatch;
  private wasRemoved = false;
  private wasStartWaiting = false;
  private readonly backgroundProbe: BackgroundProbe;
  private readonly rows: MemberRecordCheck;
  private readonly votes: VoteRecords;
  private readonly keys: KeyComparison;
  private readonly divergence: DivergenceWatch;
  private readonly service: ServiceHistory;
  private readonly log: WalCheck;
  private readonly lostWrites: LostWritesCheck;
  private readonly files = new NodeFilesReader();
  private readonly alarms = new AlarmReader();
  private readonly access = new AccessReader();
  private readonly progress: RepairProgress;
  private readonly busyDetector: BusyEtcdDetector;
  private readonly version: LastServedVersion;
  private startedMs: number;
  private quorum: QuorumProgress | undefined;
  /** Description and deadline of any operator-initiated maintenance on the local etcd. */
  private work: { readonly what: string; readonly untilMs: number } | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly observationHistory: ObservationHistory,
    private readonly served: ServedReadTracker,
    followedLog: WalTracker,
    /** Called when the local etcd starts responding again, becomes slow or recovers. */
    onResponse: () => void,
  ) {
    this.hostReadCache = new HostReadCache(host);
    this.clients = new EtcdClients(host);
    this.maintenance = new MaintenanceState(host);
    this.latency = new LatencyWatch(host, onResponse);
    this.transfers = new TransferHistory(host);
    this.dns = new DnsWatch(host);
    this.backgroundProbe = new BackgroundProbe(host.clock, onResponse);
    this.votes = new VoteRecords(host);
    this.routine = new RoutineWork(host.clock);
    this.keys = new KeyComparison(host, this.votes, this.routine);
    this.divergence = new DivergenceWatch(host);
    this.rows = new MemberRecordCheck(host);
    this.service = new ServiceHistory(host);
    this.log = new WalCheck(host, followedLog, observationHistory);
    this.lostWrites = new LostWritesCheck(host);
    this.database = new DatabaseCheck(host, {
      onVerdict: onResponse,
      onDoubt: () => void this.keys.request(),
    });
    this.progress = new RepairProgress(host);
    this.busyDetector = new BusyEtcdDetector(host);
    this.version = new LastServedVersion(host);
    this.startedMs = host.clock.monotonicMs();
  }

  /** PID of the local etcd process that last responded. */
  get servingPid(): number | undefined {
    return this.service.servingPid;
  }

  /** See `Healer.expectUnresponsive`. */
  expectUnresponsive(work: { readonly what: string; readonly forMs: number } | undefined): void {
    this.work = work === undefined ? undefined : { what: work.what, untilMs: this.nowMs + work.forMs };
    this.maintenance.block('announced', work?.what ?? '', work?.forMs ?? 0);
  }

  /** Closes the etcd connections. The next observation opens new ones. */
  disconnect(): void {
    this.clients.close();
  }

  close(): void {
    this.clients.close();
    this.host.peers.close();
  }

  async observe(
    spec: MemberSpec,
    identity: StoredIdentity,
    mode: ObservationMode,
  ): Promise<{ observation: ClusterObservation; observed: ObservedState }> {
    const stored = await this.readStored(spec, identity, mode);
    // Close the etcd connections if this node has been removed from the cluster, because they stay open even after the
    // node's certificates are revoked. If the node were added back, the agent could use such a connection to add its
    // member too early, before the local etcd was able to start.
    if (this.wasRemoved) this.clients.close();
    // An open connection would keep using the old address for longer than etcd may stay unresponsive.
    if (this.dns.takeChange()) this.clients.close();
    const startedMs = this.nowMs;
    const running = this.maintenance.runningStep();
    const [observation, lookups] = await Promise.all([
      this.queryCluster(spec, identity, stored, mode),
      this.dns.lookups(spec, mode.light),
    ]);
    if (mode.refresh) {
      this.alarms.forget();
      this.access.forget();
    }
    const nowMs = this.nowMs;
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
    const maintenance = await this.maintenance.facts(spec, observation, pidOf(stored.state), running);
    const { credentials } = observed;
    const pid = isExpectedToLag(observed.state) ? undefined : pidOf(stored.state);
    const poll = { spec, identity, credentials, observation, pid };
    const latency = this.latency.observe(poll);
    const state = { ...observed.state, hashes, divergence, stalledMs, maintenance, latency, durations: {} };
    const named = [
      ...activeConditions(state),
      ...(isDefragDue(state) ? ['defragDue'] : []),
      ...(isNearQuota(state) ? ['nearQuota'] : []),
    ];
    // If etcd did not respond, measure the outage from the time the request was sent.
    const durations = this.observationHistory.durations(named, nowMs, { silent: startedMs });
    return { observation, observed: await this.withTransferFacts({ ...state, durations }, poll) };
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

  private async readStored(spec: MemberSpec, identity: StoredIdentity, { light }: ObservationMode) {
    const { heal, store, services } = this.host;
    const watched = this.hostReadCache.forPoll(light);
    const [memory, journal, record, { credentials }, state] = await Promise.all([
      heal.read(),
      heal.journal(),
      store.dataDirRecord(),
      this.files.read(watched, spec, this.nowMs),
      light ? services.observeCached() : services.observe(),
    ]);
    // Ignore the repair journal if it predates the cluster's most recent bootstrap.
    const isSameIncarnation = journal?.bootstrapId === spec.cluster.bootstrapId;
    const isReenrolled = await awaitsCoordinatorTakeover(watched, spec, identity);
    return {
      memory,
      journal: isSameIncarnation ? journal : undefined,
      record,
      credentials,
      state,
      isReenrolled,
      watched,
    };
  }

  private async queryCluster(
    spec: MemberSpec,
    identity: StoredIdentity,
    { credentials, journal, state, isReenrolled, watched }: Stored,
    { light }: ObservationMode,
  ): Promise<ClusterObservation> {
    const { clock } = this.host;
    const started = { at: clock.now(), fromMs: this.nowMs };
    const observation = await observeCluster(this.host, {
      spec: isReenrolled ? withoutPeerPins(spec) : spec,
      identity,
      credentials,
      clients: this.clients,
      question: this.backgroundProbe,
      locally: journal?.newId !== undefined,
      ownEndpoint: await localEndpoint(watched, spec),
      ownRuns: state.kind === 'active' || state.kind === 'activating',
      light,
    });
    const nowMs = this.nowMs;
    // The agent must monitor the cluster for a minimum period before starting a repair. Restart that period if the
    // agent was stalled.
    if (this.observationHistory.hasGap(nowMs)) {
      this.startedMs = nowMs;
      // Also reset the repair's progress timer, so that a stalled agent is not mistaken for a stalled repair.
      this.progress.restart(nowMs);
    }
    this.observationHistory.add(observation, nowMs, started.fromMs);
    this.served.add(ownObservation(spec, observation), pidOf(state), { ...started, untilMs: nowMs });
    return observation;
  }

  /** Combines local and cluster data into an `ObservedState`. The caller adds derived fields such as `durations`. */
  private async join(
    spec: MemberSpec,
    { memory, journal, record, state, isReenrolled, watched }: Stored,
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
    // The operator may have changed the data since the last check.
    if (service.isStartWaiting && !this.wasStartWaiting) this.log.forget();
    this.wasStartWaiting = service.isStartWaiting === true;
    const [data, files] = await Promise.all([
      dataDirFacts(watched, spec, record, memory, journal !== undefined),
      this.files.read(watched, spec, nowMs),
    ]);
    if (service.kind === 'active') this.log.noteRunning(spec, nowMs);
    const quorum = trackQuorum(this.quorum, deriveQuorumProbes(spec, observation), nowMs);
    this.quorum = quorum;
    const alarms = await this.alarms.read(observation, nowMs);
    const cluster = deriveClusterFacts(spec, observation, alarms, quorum.state);
    const localNode = deriveLocalNode(spec, observation, {
      ...(await this.hostFacts(spec, files.certificatesExpiry)),
      ...addressFacts(spec, observation, lookups, this.host.machine.addresses()),
    });
    const own = deriveLocalEtcd(spec, observation, service);
    this.service.noteResponse(own, service);
    if (data.wal.kind === 'none' || (own.kind === 'answers' && own.healthy)) this.lostWrites.forget();
    const pid = pidOf(state);
    if (pid !== undefined && journal === undefined && awaitsFirstQuorum({ service, own, cluster }))
      await this.log.checkUnjoined(spec, pid, observation);
    const version = ownObservation(spec, observation)?.status?.version;
    if (own.kind === 'answers' && own.clusterId === spec.cluster.clusterId && version !== undefined)
      await this.version.note(version, spec).catch(() => {});
    // A restore can finish without this node. Its member is then listed, but has neither data nor a first start to come.
    const isRestored = (spec.cluster.previous ?? []).length > 0;
    const isListed =
      cluster.kind === 'known' &&
      cluster.members.some(
        ({ id, clientURLs }) => id === localNode.memberId && (clientURLs.length > 0 || isRestored),
      );
    const wallMs = this.host.clock.now().getTime();
    const { pause } = memory;
    const observed = {
      wallMs,
      watchedMs: nowMs - this.startedMs,
      policy: spec.healing,
      pause: pause !== undefined && Date.parse(pause.until) > wallMs ? pause : undefined,
      localNode,
      service,
      data: {
        ...data,
        started: data.startedHere || isListed,
        ...(await this.explainData(spec, own, journal?.joining === true, pidOf(state))),
      },
      disk: this.log.facts(
        data.wal.kind === 'present' ? data.wal.memberId : localNode.memberId,
        observation,
        nowMs,
      ),
      log: this.lostWrites.facts(spec, cluster.kind === 'known' ? observation : undefined),
      database: await this.database.observe(dataDir, service, pidOf(state)),
      files: files.files,
      own,
      access: await this.access.read(observation, files.credentials, nowMs),
      cluster,
      peers: derivePeerReachability(
        observation,
        (node) => this.observationHistory.of(node, nowMs).agentForMs,
      ),
      hashes: { kind: 'notAsked' } as const,
      rows: await this.rows.facts(dataDir, version, cluster, refresh),
      ...this.service.exitsAndCrashes(),
      journal,
      history: memory.history.map(({ rule, startedAt, endedAt }) => ({
        rule,
        startedMs: Date.parse(startedAt),
        endedMs: Date.parse(endedAt),
      })),
      relapsedMs: memory.relapsedAt === undefined ? undefined : Date.parse(memory.relapsedAt),
      fencedBy: memory.fencedBy,
      isReenrolled,
      order: pendingReplaceRequest(memory, wallMs),
      stalledMs: 0,
    };
    return { state: observed, credentials: files.credentials };
  }

  private async hostFacts(
    spec: MemberSpec,
    certificatesExpiry: Date | undefined,
  ): Promise<Omit<HostFacts, keyof AddressFacts>> {
    const { clock, files, machine, paths } = this.host;
    const [freeBytes, freeInodes, stateBytes, pressure, versionBlocker] = await Promise.all([
      files.freeBytes(spec.etcd.dataDir).catch(() => 0),
      files.freeInodes(spec.etcd.dataDir).catch(() => undefined),
      files.freeBytes(paths.stateDir).catch(() => 0),
      machine.pressure('io'),
      this.version.blocker(spec),
    ]);
    return {
      certificate: certificateFacts(certificatesExpiry, clock.now()),
      freeBytes,
      freeInodes,
      stateBytes,
      ioPressure: pressure.kind === 'known' ? pressure.someAvg10 : undefined,
      versionBlocker,
    };
  }

  /** Looks for a known reason why etcd is unresponsive, such as operator-initiated maintenance or an incoming snapshot. */
  private async explainData(
    spec: MemberSpec,
    own: LocalEtcdState,
    isJoining: boolean,
    pid: number | undefined,
  ): Promise<Pick<DataDirFacts, 'busy' | 'nameCame'>> {
    const unresponsivePid = own.kind === 'silent' ? pid : undefined;
    const isWorking = await this.busyDetector.isProgressing(
      unresponsivePid,
      spec.etcd.dataDir,
      spec.healing.hangMs,
    );
    if (own.kind !== 'silent') return { busy: '', nameCame: false };
    // Check for operator-initiated maintenance first. Looking for etcd's temporary file is less reliable, because the
    // file no longer exists in the last phase of defragmentation.
    const automatic =
      this.maintenance.runningStep() === 'defragment' ? 'automatic defragmentation' : undefined;
    const announced = this.work !== undefined && this.nowMs < this.work.untilMs ? this.work.what : automatic;
    return {
      busy:
        announced ??
        ((await this.busyDetector.activeTemporaryFile(spec.etcd.dataDir, spec.healing.hangMs)) ||
          (isWorking ? busyEtcdText : '')),
      nameCame: isJoining && (await snapshotContainsOwnName(this.host, spec)),
    };
  }

  /** Records that a step failed with "permission denied". */
  noteRefusal(why: string): void {
    this.access.noteRefusal(why, this.nowMs);
  }

  /** See `KeyComparison.request`. */
  compareKeys(): Promise<'equal' | 'different'> {
    return this.keys.request();
  }

  /** Reads the last WAL position, starts the database check, and caches the results for later observations. */
  async checkDisk(spec: MemberSpec, cluster: ServingCluster | undefined): Promise<void> {
    await this.database.run(spec.etcd.dataDir, quickCheckMs);
    await this.log.readAndCompare(spec, (end) => this.lostWrites.run(spec, end, cluster));
  }

  /** Unlike `checkDisk`, this is safe while etcd runs. */
  async compareLog(spec: MemberSpec, cluster: ServingCluster): Promise<void> {
    const end = await readWalEndPosition(this.host, spec.etcd.dataDir).catch(ignoreErrors(FileError));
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
    const [end, peers = []] = await Promise.all([
      this.log.read(spec),
      identity && observePeers(this.host, { spec: trusted, identity, light: false }),
    ]);
    return {
      disk: deriveDiskCheck(end, 0, spec.memberId, this.observationHistory.positions(), { peers }),
      log: { ...(await this.lostWrites.run(spec, end, cluster)), forMs: 0 },
    };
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
    // Discard the cached WAL check, because etcd is about to write to the WAL.
    this.log.forget();
    this.lostWrites.forget();
  }

  async noteStep(kind: HealStep['kind']): Promise<void> {
    if (!repeatedSteps.includes(kind)) this.progress.restart(this.nowMs);
    if (kind === 'restartEtcd') this.service.noteRestart();
    // Before etcd 3.4, the alarm list is polled only once a minute.
    if (kind === 'compact' || kind === 'defragment' || kind === 'disarm') this.alarms.forget();
    if (kind === 'quarantineData') this.database.forget();
    if (kind === 'finishRepair') await this.lostWrites.clear();
    if (kind === 'writeRow') this.rows.noteWrite();
    if (kind === 'quarantineData' || kind === 'finishRepair') await this.service.forgetData();
  }

  private get nowMs(): number {
    return this.host.clock.monotonicMs();
  }
}

type AddressFacts = Pick<HostFacts, 'addressHere' | 'dnsProblem'>;

function addressFacts(
  spec: MemberSpec,
  { peers }: ClusterObservation,
  lookups: readonly NodeDnsLookup[],
  local: readonly string[],
): AddressFacts {
  const running = peers.filter(({ kind }) => kind === 'up').map(({ node }) => node);
  const { problem, pointsElsewhere } = dnsFacts(lookups, { self: spec.node, running }, local);
  return { addressHere: hasLocalAddress(spec, local) && !pointsElsewhere, dnsProblem: problem };
}

/** A member that is joining, being defragmented or receiving a snapshot is not judged by its latency. */
function isExpectedToLag({ journal, own, data }: Pick<ObservedState, 'journal' | 'own' | 'data'>): boolean {
  // An overloaded etcd also works without responding, and must still be reported as slow.
  const isCopying = data.busy !== '' && data.busy !== busyEtcdText;
  return journal?.joining === true || isCopying || (own.kind === 'answers' && own.isLearner);
}

function ownObservation({ node: name }: MemberSpec, { endpoints }: ClusterObservation) {
  return endpoints.find(({ node }) => node === name);
}

function pidOf(state: ServiceState): number | undefined {
  return 'pid' in state ? state.pid : undefined;
}

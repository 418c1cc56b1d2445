/** Observed state fixtures. The default is three healthy etcd 3.5 voters, as seen by the agent on etcd2. */
import type { MemberId } from '@etcd-agent/etcd';
import { healingPolicySchema, type MemberLatency, type PeerView } from '@etcd-agent/protocol';
import type { RepairJournal } from '../../../host/state/repair-journal.js';
import type { ClusterFacts, ClusterMember, ObservedState, PeerFacts } from '../observed-state.js';

export const testMemberId = (digit: number) => `000000000000000${digit}` as MemberId;
export const clusterId = 'c000000000000000' as ObservedState['localNode']['clusterId'];
const incarnationId = '5f0d8a52-9d0e-4c3f-8f3e-3a0f5e1c2b7a';

export function member(node: number, change: Partial<ClusterMember> = {}): ClusterMember {
  return {
    id: testMemberId(node),
    name: `etcd${node}`,
    node: `etcd${node}`,
    peerURLs: [`https://10.0.0.${node}:2380`],
    clientURLs: [`https://10.0.0.${node}:2379`],
    role: 'voter',
    started: true,
    ...change,
  };
}

export type KnownCluster = Extract<ClusterFacts, { kind: 'known' }>;

/** A cluster of `nodes` in which only the `healthy` ones respond. The local node is etcd2. */
export function cluster(
  nodes: readonly number[],
  healthy: readonly number[],
  change: Partial<KnownCluster> = {},
): KnownCluster {
  const members = nodes.map((node) => member(node));
  return {
    kind: 'known',
    members,
    healthy: healthy.map(testMemberId),
    lists: healthy.filter((node) => node !== 2).length,
    inSomeList: members.map((each) => each.id),
    leader: testMemberId(healthy[0] ?? 0),
    leaderDbBytes: 20_480,
    leaderIndex: '100',
    alarms: [],
    local: [],
    ...change,
  };
}

export function peer(node: number, change: Partial<PeerView> = {}): PeerFacts {
  return {
    node: `etcd${node}`,
    kind: 'up',
    view: {
      node: `etcd${node}`,
      generation: 1,
      bootstrapId: incarnationId,
      clusterId,
      unwanted: [],
      memberId: testMemberId(node),
      etcd: 'healthy',
      etcdForMs: 60_000,
      intent: 'none',
      paused: false,
      sights: [],
      remembered: [],
      ...change,
    },
  };
}

export const unreachablePeer = (node: number): PeerFacts => ({
  node: `etcd${node}`,
  kind: 'silent',
  forMs: 60_000,
  why: 'no answer',
});

/** A follower with a fast disk and link. */
export function latency(change: Partial<MemberLatency> = {}): MemberLatency {
  const figures = {
    syncMs: 2,
    commitMs: 5,
    roundTripMs: 1,
    responseMs: 1,
    readMs: 2,
    pendingProposals: 0,
    writesPerSecond: 10,
    cpuPressure: 0,
    ioPressure: 0,
  };
  return { isLeader: false, figures, delayMs: 2, slow: null, ...change };
}

export function observed(change: Partial<ObservedState> = {}): ObservedState {
  return {
    wallMs: Date.parse('2026-11-25T12:00:00Z'),
    watchedMs: 3_600_000,
    policy: healingPolicySchema.parse({}),
    pause: undefined,
    localNode: {
      node: 'etcd2',
      generation: 1,
      bootstrapId: incarnationId,
      clusterId,
      previousIds: [],
      underOperation: undefined,
      memberId: testMemberId(2),
      peerURLs: ['https://10.0.0.2:2380'],
      learners: true,
      addNeeds: 'everyVoter',
      removedBy: undefined,
      removed: [],
      replaces: undefined,
      addressHere: true,
      certificate: { usable: true, why: 'good' },
      freeBytes: 100 * 1024 ** 3,
      stateBytes: 100 * 1024 ** 3,
      ioPressure: 0,
      versionBlocker: undefined,
    },
    service: {
      kind: 'active',
      enabled: 'yes',
      detail: '',
      stoppedCleanly: false,
      upMs: 3_600_000,
      forMs: 3_600_000,
      failedStarts: 0,
      ineffectiveRestarts: 0,
      hasResponded: false,
    },
    data: {
      kind: 'directory',
      why: '',
      content: true,
      dir: { dev: 1, ino: 2 },
      wal: { kind: 'present', clusterId, memberId: testMemberId(2) },
      started: true,
      startedHere: true,
      startedForOther: false,
      busy: '',
      nameCame: false,
      fileSystem: 'same',
    },
    disk: { kind: 'notChecked' },
    log: { kind: 'matches', forMs: 0 },
    files: { kind: 'intact' },
    own: {
      kind: 'answers',
      memberId: testMemberId(2),
      clusterId,
      leader: testMemberId(0),
      isLearner: false,
      healthy: true,
      appliedIndex: '100',
      dbSizeBytes: 20_480,
    },
    access: { kind: 'allowed' },
    latency: { own: latency(), peers: [], progressAgeMs: undefined },
    cluster: cluster([0, 1, 2], [0, 1, 2]),
    peers: [peer(0), peer(1)],
    hashes: { kind: 'notAsked' },
    rows: { kind: 'notWrong' },
    exits: { corruptInARow: 0, code: '', text: '' },
    crashes: { inARow: 0, notStarted: undefined, retryInMs: undefined },
    journal: undefined,
    history: [],
    fencedBy: undefined,
    order: undefined,
    stalledMs: 0,
    durations: {},
    ...change,
  };
}

export const stoppedState = (
  change: Partial<ObservedState['service']> = {},
): Pick<ObservedState, 'service' | 'own' | 'cluster'> => ({
  service: {
    kind: 'failed',
    enabled: 'yes',
    detail: 'exit-code',
    stoppedCleanly: false,
    upMs: 0,
    forMs: 60_000,
    failedStarts: 0,
    ineffectiveRestarts: 0,
    hasResponded: false,
    ...change,
  },
  own: { kind: 'notAsked' },
  cluster: cluster([0, 1, 2], [0, 1]),
});

/** A state in which etcd was killed and its data directory has been missing long enough to trigger a repair. */
export const wipedState = (change: Partial<ObservedState> = {}): ObservedState =>
  observed({
    ...stoppedState({ kind: 'conditionFailed' }),
    data: { ...observed().data, kind: 'missing', content: false, dir: undefined, wal: { kind: 'none' } },
    durations: { dataGone: 5_000, notRunning: 5_000 },
    ...change,
  });

export function journal(change: Partial<RepairJournal> = {}): RepairJournal {
  return {
    schema: 1,
    id: '0c3f9f5e-6a5b-4d0e-9b0a-1d2e3f4a5b6c',
    rule: 'rejoinDataGone',
    why: 'the WAL is gone',
    startedAt: '2026-11-25T11:59:00Z',
    stage: 'begun',
    bootstrapId: incarnationId,
    clusterId,
    oldId: testMemberId(2),
    condemned: { path: '/var/lib/etcd/default.etcd', dev: 1, ino: 2 },
    quarantines: [],
    joining: false,
    attempts: 0,
    ...change,
  };
}

/** Disk report fixtures for the recovery tests. */
import type { DiskReport } from '@etcd-agent/protocol';
import type { ObservedNode, RecoveryInputs } from '../plan/inputs.js';

const clusterId = 'c000000000000001';
export const fixedTimestamp = '2026-01-31T10:00:00.000Z';

export function memberIdOf(at: number): string {
  return `a00000000000000${at}`;
}

export interface FakeDisk {
  readonly etcd?: 'runs' | 'stopped';
  readonly healthy?: boolean;
  /** The commit index. The `more` field sets the number of uncommitted entries that follow it. */
  readonly committed?: number;
  readonly more?: number;
  readonly term?: number;
  /** The last log index that the agent observed for each member. The raft term is taken from `term`. */
  readonly remembers?: Readonly<Record<number, number>>;
  readonly servedIndex?: number;
  readonly isLearner?: boolean;
  readonly paused?: boolean;
  readonly service?: DiskReport['service']['kind'];
}

/** A reachable node in a cluster with `voters` voting members. */
export function reachableNode(at: number, voters: number, disk: FakeDisk | 'wiped'): ObservedNode {
  return { name: `etcd${at}`, kind: 'reported', report: report(at, voters, disk), damage: { kind: 'none' } };
}

export function unreachableNode(at: number, etcdAnswers = false): ObservedNode {
  return {
    name: `etcd${at}`,
    kind: 'silent',
    why: `etcd${at} (10.0.0.1${at}:2400) does not answer`,
    etcdAnswers,
  };
}

export function recoveryInputs(
  nodes: readonly ObservedNode[],
  more: Partial<RecoveryInputs> = {},
): RecoveryInputs {
  return { cluster: { name: 'prod', clusterId }, nodes, reads: [], givenUp: [], from: undefined, ...more };
}

function report(at: number, voters: number, disk: FakeDisk | 'wiped'): DiskReport {
  const isLearner = disk !== 'wiped' && disk.isLearner === true;
  const members = Array.from({ length: voters }, (_, index) => ({
    id: memberIdOf(index),
    name: `etcd${index}`,
    peerURLs: [`https://10.0.0.1${index}:2380`],
    role: isLearner && index === at ? ('learner' as const) : ('voter' as const),
  }));
  const base = {
    node: `etcd${at}`,
    observedAt: fixedTimestamp,
    spec: {
      kind: 'present' as const,
      generation: 3,
      bootstrapId: '5f6d3a55-6b6b-4f4e-9c0f-3a6b0b6f2d11',
      clusterId,
      memberId: memberIdOf(at),
    },
    dataDir: '/var/lib/etcd',
    quarantines: [],
  };
  if (disk === 'wiped')
    return {
      ...base,
      service: { kind: 'conditionFailed' },
      etcd: { kind: 'notRunning' },
      data: { kind: 'none', why: 'there is no WAL in /var/lib/etcd' },
      remembered: [],
      served: null,
      paused: false,
    };
  const { etcd = 'runs', committed = 100, more = 0, term = 2 } = disk;
  const entry = { term: String(term), commit: String(committed), lastTerm: String(term) };
  return {
    ...base,
    service: { kind: disk.service ?? (etcd === 'runs' ? 'active' : 'inactive') },
    etcd:
      etcd === 'stopped'
        ? { kind: 'notRunning' }
        : {
            kind: 'answers',
            version: '3.5.30',
            clusterId,
            memberId: memberIdOf(at),
            healthy: disk.healthy === true,
            isLearner,
            revision: String(committed - 10),
            appliedIndex: String(committed),
            term: String(term),
            members,
          },
    data: {
      kind: 'wal',
      clusterId,
      memberId: memberIdOf(at),
      end: {
        kind: 'read',
        torn: false,
        ...entry,
        lastIndex: String(committed + more),
        changedAt: fixedTimestamp,
      },
      database:
        etcd === 'runs'
          ? { kind: 'notRead', why: 'etcd has it open' }
          : {
              kind: 'read',
              bytes: 20_480,
              revision: String(committed - 12),
              consistentIndex: String(committed - 2),
              members,
              ...(isLearner && { membersFrom: 'log' as const }),
            },
    },
    remembered: Object.entries(disk.remembers ?? {}).map(([owner, index]) => ({
      memberId: memberIdOf(Number(owner)),
      term: String(term),
      index: String(index),
    })),
    served:
      disk.servedIndex === undefined
        ? null
        : { memberId: memberIdOf(at), at: fixedTimestamp, index: String(disk.servedIndex) },
    paused: disk.paused === true,
  };
}

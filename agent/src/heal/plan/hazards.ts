/** Turns observations into the evidence for `decideDataUse`, for the healing loop and for requested starts alike. */
import { type Evidence, type Finding, findingOf } from '../../host/plan/data-use.js';
import type {
  DatabaseFacts,
  DiskCheck,
  LocalNodeFacts,
  LogComparison,
  ObservedState,
} from './observed-state.js';

/** The value of `DataDirFacts.busy` while the agent has stopped the member to defragment it. */
export const offlineDefragText = 'offline defragmentation';

export interface HazardFacts
  extends Pick<ObservedState, 'fencedBy' | 'journal' | 'data' | 'disk' | 'log' | 'database'> {
  readonly localNode: Pick<
    LocalNodeFacts,
    'generation' | 'clusterId' | 'previousIds' | 'memberId' | 'underOperation' | 'versionBlocker'
  >;
}

export function findHazards(facts: HazardFacts): Evidence<'plannedRestart' | 'defrag'> {
  const { localNode, fencedBy = 0, journal, data } = facts;
  const { wal } = data;
  const { underOperation, clusterId, previousIds } = localNode;
  const hasWal = wal.kind !== 'none';
  return {
    fenced: findingOf(fencedBy > localNode.generation && 'a restore or recovery has replaced its cluster'),
    restoring: findingOf(underOperation && `operation ${underOperation.operation} is in progress`),
    foreignData: findingOf(
      wal.kind === 'present' &&
        ![clusterId, ...previousIds].includes(wal.clusterId) &&
        `the WAL belongs to cluster ${wal.clusterId}`,
    ),
    versionSkipped: findingOf(localNode.versionBlocker),
    writesLost: hasWal ? lostWritesFinding(facts.log) : 'absent',
    repairing: findingOf(
      journal && `this node is being repaired (${journal.stage}); the repair will start etcd`,
    ),
    defragmenting: findingOf(data.busy === offlineDefragText && 'its database is being defragmented'),
    otherMember: findingOf(
      wal.kind === 'present' &&
        (wal.memberId !== localNode.memberId || wal.clusterId !== clusterId) &&
        `the WAL belongs to member ${wal.memberId}, but the agent expects ${localNode.memberId}`,
    ),
    missingData: findingOf(!hasWal && data.started && 'the WAL is missing from the data directory'),
    staleWal: hasWal ? staleWalFinding(facts.disk) : 'absent',
    ...findDatabaseHazards(hasWal ? facts.database : undefined),
  };
}

export function findDatabaseHazards(database: DatabaseFacts | undefined): Evidence<'defrag'> {
  const isPending = database?.kind === 'notChecked' || database?.kind === 'checking';
  return {
    damagedDatabase: isPending ? 'unchecked' : findingOf(database?.kind === 'damaged' && database.reason),
    ignoredDamage: findingOf(database?.kind === 'overridden' && database.reason),
  };
}

function lostWritesFinding(log: LogComparison): Finding {
  return log.kind === 'notCompared' ? 'unchecked' : findingOf(log.kind === 'lost' && log.why);
}

function staleWalFinding(disk: DiskCheck): Finding {
  if (disk.kind === 'notChecked') return 'unchecked';
  if (!disk.behind) return 'absent';
  return {
    why: `${disk.why}, but ${disk.remembered?.by ?? 'an agent'} recorded a later raft log position for this member`,
  };
}

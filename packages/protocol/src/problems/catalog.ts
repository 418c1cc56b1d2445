/** Maps each wait that an agent can report to a problem. To add one, see docs/dev/conditions.md. */
import type { WaitCause } from '../conditions/causes.js';
import { isWaitRule } from '../conditions/lookup.js';
import type { WaitRule } from '../conditions/table.js';
import type { WaitReason } from '../schemas/member/healing.js';
import type { CatalogEntry } from './catalog-entry.js';
import { dataConflicts } from './data-conflicts.js';
import { hostFaults } from './host-faults.js';
import { dataFaults, memberFaults } from './member-faults.js';
import { clusterReports, nodeReports, slownessReports } from './reports.js';

/** Causes precede their symptoms. */
const groups = {
  conflict: dataConflicts,
  host: hostFaults,
  data: dataFaults,
  slowness: slownessReports,
  member: memberFaults,
  cluster: clusterReports,
  node: nodeReports,
};

export type ProblemGroup = keyof typeof groups;
export type CatalogId = { [Group in ProblemGroup]: keyof (typeof groups)[Group] }[ProblemGroup];

export const problemCatalog = Object.fromEntries(
  Object.entries(groups).flatMap(([group, entries]) =>
    Object.entries(entries).map(([id, entry]) => [id, { ...entry, group }]),
  ),
) as Readonly<Record<CatalogId, CatalogEntry & { readonly group: ProblemGroup }>>;

export const catalogIds = Object.keys(problemCatalog) as readonly CatalogId[];

const idByRule: Readonly<Record<WaitRule, CatalogId>> = {
  lowDiskSpace: 'lowDiskSpace',
  slowMember: 'slowMember',
  fence: 'missedRestore',
  operation: 'missedRestore',
  stopFormer: 'dataOutdated',
  dataDisputed: 'dataDisputed',
  dnsFailure: 'dnsFailure',
  wrongAddress: 'wrongAddress',
  accessDenied: 'accessDenied',
  filesHidden: 'filesHidden',
  damagedDatabase: 'dataDamaged',
  resumeRepair: 'memberJoining',
  foreignData: 'foreignData',
  adoptMember: 'foreignData',
  restoreFiles: 'filesLost',
  membersDiverged: 'membersDiverged',
  rejoinFormer: 'dataOutdated',
  rejoinMisled: 'dataOutdated',
  rejoinReplaced: 'memberJoining',
  rejoinDataGone: 'dataMissing',
  newDisk: 'diskChanged',
  rejoinCorrupt: 'dataDamaged',
  rejoinRolledBack: 'diskRolledBack',
  rejoinRemoved: 'memberRemoved',
  rejoinHashDiffers: 'dataDiffers',
  corruptAlarm: 'corruptAlarm',
  replaceMember: 'memberJoining',
  writesLost: 'writesLost',
  startEtcd: 'etcdStopped',
  moveSlowLeader: 'slowLeaderKept',
  unhang: 'etcdHung',
  etcdCrashes: 'etcdCrashing',
  promoteLearner: 'memberNotPromoted',
  disarmCorrupt: 'corruptAlarm',
  removeOrphan: 'unknownMember',
  quorumLost: 'quorumLost',
  readsTimeOut: 'readsTimeOut',
  noSpace: 'quotaExceeded',
  hostSilent: 'hostDown',
  memberRows: 'memberRecordsWrong',
  compactHistory: 'maintenancePending',
  defragment: 'maintenancePending',
  disarmNoSpace: 'maintenancePending',
  quotaFull: 'quotaNearlyFull',
  stateFileDamaged: 'stateFileDamaged',
  stateDiskUnusable: 'stateDiskUnusable',
  diskStalled: 'diskStalled',
  databaseLocked: 'databaseLocked',
  hostCloned: 'hostCloned',
  rolledBack: 'settingsRolledBack',
  dependentUnits: 'dependentUnitDown',
  repeatedOutages: 'repeatedOutages',
  snapshotDirUnavailable: 'snapshotDirUnavailable',
  snapshotsLeftBehind: 'snapshotsLeftBehind',
  historyNotCompacted: 'historyNotCompacted',
  zeroedValue: 'zeroedValue',
  backupDamaged: 'backupDamaged',
  backupReplaced: 'backupReplaced',
};

/** The causes that are faults themselves. Any other, such as a pause, only changes the action for the rule's problem. */
const idByCause: Readonly<Partial<Record<WaitCause, CatalogId>>> = {
  certificate: 'certificateUnusable',
  address: 'wrongAddress',
  dns: 'dnsFailure',
  service: 'etcdMasked',
  files: 'filesLost',
  journalRoom: 'stateDiskFull',
  dataImmovable: 'dataImmovable',
  room: 'noSpaceForRepair',
  otherDisk: 'diskChanged',
  twoHosts: 'duplicateHost',
  copySpace: 'lowDiskSpace',
  noRetention: 'quotaNearlyFull',
  linkDown: 'linkDown',
  slowDisk: 'slowDisk',
  slowCpu: 'slowCpu',
  slowNetwork: 'slowNetwork',
  slowLoad: 'overloaded',
  masked: 'etcdMasked',
  noService: 'etcdNotInstalled',
  dataDirUnseen: 'diskErrors',
  versionSkipped: 'wrongEtcdVersion',
  startsFail: 'etcdCrashing',
  diskFails: 'diskErrors',
  outOfMemory: 'outOfMemory',
  diskFull: 'diskFull',
  noInodes: 'diskFull',
  diskReadOnly: 'diskReadOnly',
  forbidden: 'dataDirForbidden',
  dataDirInUse: 'secondEtcd',
  portInUse: 'portInUse',
  settings: 'invalidSettings',
  wanted: 'memberRemoved',
  otherMembers: 'memberListMismatch',
  differs: 'dataDiffers',
  otherVersion: 'wrongEtcdVersion',
  tooManyLearners: 'wrongEtcdVersion',
  program: 'etcdNotInstalled',
};

export function problemIdOf(
  { rule, cause, evidence }: Omit<WaitReason, 'reason'>,
  hasQuorum = true,
): CatalogId {
  if (!isWaitRule(rule)) return 'unknownCondition';
  // etcdutl writes a log that ends in term 1, and a member that has seen an election is past it.
  const isNewLog = rule === 'rejoinRolledBack' && evidence?.term === '1';
  if (!hasQuorum && (rule === 'foreignData' || isNewLog)) return 'restoredByHand';
  if (rule === 'lowDiskSpace') return rule;
  if (rule === 'writesLost' && evidence?.hasNoWrites === true) return 'logForked';
  // The agent offers the override only while etcd is stopped.
  if (rule === 'damagedDatabase' && evidence?.override === undefined) return 'damageNotRepaired';
  // With a cause, these rules have a step that is only postponed.
  if (rule === 'restoreFiles' && cause !== undefined) return 'filesChanged';
  if (rule === 'adoptMember' && cause !== undefined) return 'etcdStopped';
  if (rule === 'startEtcd' && cause === 'diskBehind') return 'diskRolledBack';
  return idByCause[cause as WaitCause] ?? idByRule[rule];
}

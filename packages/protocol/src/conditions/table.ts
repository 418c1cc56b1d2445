/**
 * The table of the agent's conditions, from which `status`, the webhook and the Prometheus rules are derived. To add a
 * condition, see docs/dev/conditions.md.
 */
import { thresholds } from '../thresholds.js';
import {
  agentDown,
  alarm,
  automatic,
  backupDamaged,
  blocked,
  type Condition,
  certain,
  dataAtRisk,
  fileDamaged,
  memberDown,
} from './condition.js';

/** The waits of the healing plan, by rule. */
export const ruleConditions = {
  lowDiskSpace: { ...blocked, ...certain, webhook: 'lowDiskSpace' },
  slowMember: { ...blocked, mutedBy: [], webhook: 'slowMember', alert: 'EtcdMemberSlow', alertDelay: '5m' },
  fence: blocked,
  operation: { ...blocked, mutedBy: ['change'], webhook: 'restoreUnfinished' },
  stopFormer: automatic,
  dataDisputed: dataAtRisk,
  dnsFailure: blocked,
  wrongAddress: blocked,
  accessDenied: blocked,
  filesHidden: dataAtRisk,
  damagedDatabase: dataAtRisk,
  resumeRepair: automatic,
  foreignData: blocked,
  adoptMember: blocked,
  restoreFiles: blocked,
  membersDiverged: blocked,
  rejoinFormer: automatic,
  rejoinMisled: automatic,
  rejoinReplaced: blocked,
  rejoinDataGone: automatic,
  newDisk: blocked,
  rejoinCorrupt: automatic,
  rejoinRolledBack: blocked,
  rejoinRemoved: automatic,
  rejoinHashDiffers: automatic,
  corruptAlarm: automatic,
  replaceMember: automatic,
  writesLost: dataAtRisk,
  startEtcd: automatic,
  // `slowMember` reports the member itself.
  moveSlowLeader: automatic,
  unhang: automatic,
  etcdCrashes: blocked,
  promoteLearner: automatic,
  disarmCorrupt: { ...alarm, alert: 'EtcdDataCorrupt' },
  removeOrphan: automatic,
  quorumLost: {
    ...blocked,
    severity: 'critical',
    mutedBy: [],
    webhook: 'quorumLost',
    webhookDelayMsMax: 60_000,
    alert: 'EtcdNoQuorum',
    alertDelay: '30s',
  },
  // `slowMember` reports the cause.
  readsTimeOut: automatic,
  noSpace: { ...alarm, alert: 'EtcdDatabaseFull' },
  hostSilent: { ...memberDown, webhook: 'nodeUnreachable' },
  // Only matters before an upgrade, and `upgrade` checks it.
  memberRows: automatic,
  compactHistory: automatic,
  defragment: automatic,
  disarmNoSpace: automatic,
  quotaFull: { ...blocked, webhook: 'quotaFull' },
} as const satisfies Record<string, Condition>;

/** The waits that the agent's other components report. */
export const raisedConditions = {
  stateFileDamaged: fileDamaged,
  stateDiskUnusable: blocked,
  diskStalled: { ...blocked, ...certain, webhook: 'diskStalled', webhookDelayMsMax: 60_000 },
  hostCloned: { ...blocked, ...certain, webhook: 'hostCloned' },
  rolledBack: { ...blocked, webhook: 'rolledBack', alert: 'EtcdChangeRolledBack' },
  dependentUnits: blocked,
  databaseLocked: blocked,
  // Concerns other nodes. Outages during planned work are not counted, so nothing mutes it.
  repeatedOutages: { ...certain, webhook: 'repeatedOutages', alert: 'EtcdRepeatedOutages', alertDelay: '5m' },
  snapshotDirUnavailable: { ...blocked, ...certain, webhook: 'snapshotDirUnavailable' },
  // Only a note, because new snapshots are not affected.
  snapshotsLeftBehind: automatic,
  // Only a note, because the quota has its own alerts.
  historyNotCompacted: automatic,
  // Only a note, because clients may store zeros.
  zeroedValue: automatic,
  backupDamaged,
  // Lasts for an hour, so that the alert fires. It degrades the cluster only if the damage keeps recurring.
  backupReplaced: { ...backupDamaged, statusDelayMs: 3 * 3_600_000 },
} as const satisfies Record<string, Condition>;

/** These are not waits. Each channel measures them, because the affected agent may be unable to report them. */
const measuredConditions = {
  agentDown,
  specLost: agentDown,
  memberDown,
  repairOverdue: {
    ...memberDown,
    alert: 'EtcdMemberNotRecovering',
    alertDelay: `${thresholds.repair.overdueMs / 60_000}m`,
  },
  snapshotsOverdue: {
    ...certain,
    webhook: 'snapshotsOverdue',
    alert: 'EtcdSnapshotOverdue',
    alertDelay: '15m',
  },
  uploadsFailing: { ...certain, webhook: 'uploadsFailing', alert: 'EtcdUploadOverdue', alertDelay: '15m' },
  archiveDegraded: { ...certain, webhook: 'archiveDegraded', alert: 'EtcdArchiveDegraded', alertDelay: '5m' },
  certificateExpiring: {
    ...certain,
    webhook: 'certificateExpiring',
    alert: 'EtcdCertificateExpiring',
    alertDelay: '15m',
  },
} as const satisfies Record<string, Condition>;

export const conditions = { ...ruleConditions, ...raisedConditions, ...measuredConditions };

/** All the waits of one class share a webhook type and an alert. */
export const conditionClasses = { blocked, dataAtRisk, backupDamaged, fileDamaged };

export type ConditionName = keyof typeof conditions;
export type RaisedCondition = keyof typeof raisedConditions;
export type WaitRule = keyof typeof ruleConditions | RaisedCondition;

/** Defines an entry of the table of conditions, and the entries that several conditions share. */
import { timers } from '../timers.js';

export type PlannedWork = 'pause' | 'change';

export interface Condition {
  /** If false, the agents end the condition themselves, and it is reported only if its cause needs an operator. */
  readonly needsOperator: boolean;
  readonly severity: 'critical' | 'warning';
  /** The planned work during which the condition is expected: a pause of healing, or a coordinator command. */
  readonly mutedBy: readonly PlannedWork[];
  /** How long an agent must report it before `status` is degraded. A fault that `status` observes itself counts at once. */
  readonly statusDelayMs: number;
  /** The webhook's `event`. Like the alert's name, it must not change. */
  readonly webhook: string;
  /** Limits the topology's `webhook.delay`. */
  readonly webhookDelayMsMax?: number;
  readonly alert: string;
  /** A Prometheus duration. */
  readonly alertDelay: string;
}

/** The agent cannot continue without help. The delays outlast the same wait during a restart or a boot. */
export const blocked = {
  needsOperator: true,
  severity: 'warning',
  mutedBy: ['pause', 'change'],
  statusDelayMs: timers.blockedMs,
  webhook: 'repairBlocked',
  alert: 'EtcdRepairBlocked',
  alertDelay: '10m',
} as const satisfies Condition;

export const automatic = { ...blocked, needsOperator: false } as const satisfies Condition;

/** A fault that is never transient, and that planned work does not explain. */
export const certain = { needsOperator: true, severity: 'warning', mutedBy: [], statusDelayMs: 0 } as const;

export const memberDown = {
  ...blocked,
  severity: 'critical',
  alert: 'EtcdMemberDown',
  alertDelay: '5m',
} as const satisfies Condition;

export const agentDown = {
  ...blocked,
  statusDelayMs: 0,
  webhook: 'nodeUnreachable',
  alert: 'EtcdAgentDown',
} as const satisfies Condition;

export const alarm = {
  ...blocked,
  severity: 'critical',
  mutedBy: [],
  webhook: 'alarmActive',
  alertDelay: '5m',
} as const satisfies Condition;

/** A member's data is damaged or differs, and the agents cannot tell how to repair it safely. */
export const dataAtRisk = {
  ...certain,
  severity: 'critical',
  webhook: 'dataAtRisk',
  webhookDelayMsMax: 60_000,
  alert: 'EtcdDataAtRisk',
  alertDelay: '1m',
} as const satisfies Condition;

/** A stored snapshot or log segment is damaged or has wrong data. */
export const backupDamaged = {
  ...certain,
  webhook: 'backupDamaged',
  alert: 'EtcdBackupDamaged',
  alertDelay: '5m',
} as const satisfies Condition;

/** One of the agent's own files cannot be read or parsed. */
export const fileDamaged = {
  ...certain,
  webhook: 'fileDamaged',
  alert: 'EtcdFileDamaged',
  alertDelay: '5m',
} as const satisfies Condition;

/**
 * The CA rotation state machine. Each stage is idempotent and is recorded before it starts.
 *
 * - trusting: members restart to trust the new CAs as well. Skipped if the previous CAs cross-sign the new ones.
 * - issuing: the new CAs become active and issue certificates to every node.
 * - restarting: members restart to trust both the previous and the new CAs.
 * - overlapping: the rotation waits for `--finish` while applications and Prometheus get new certificates.
 * - dropping: members restart to trust only the new CAs.
 * - finishing: the previous CAs and the cross-certificates are deleted.
 * - aborting: the previous CAs become active again, and the new ones are deleted.
 *
 * The normal sequence is trusting → issuing → restarting → overlapping → finishing. If a CA key is compromised, or if
 * neither applications nor Prometheus depend on the rotated CAs, it is trusting → issuing → dropping → finishing. A
 * rotation can be aborted in the issuing, restarting or overlapping stage, unless a key is compromised.
 */
import { oldFormatRotationStage } from '../../state/plan/old-formats.js';
import type { RotationRecord } from '../../state/records.js';
import type { AuthorityName } from './renewal.js';

export type RotationStage = NonNullable<RotationRecord['stage']>;

export function rotationStageOf(record: RotationRecord): RotationStage {
  return record.stage ?? oldFormatRotationStage(record);
}

export function withRotationStage(record: RotationRecord, stage: RotationStage): RotationRecord {
  const { startedAt, former, stolen, monitored } = record;
  const isFinishing = stage === 'finishing' && hasOverlap(record);
  const exchanged = stage === 'overlapping' || isFinishing || undefined;
  return { startedAt, former, stolen, monitored, stage, exchanged, finishing: isFinishing || undefined };
}

/** Returns `stage` and the stages that follow it automatically. */
export function rotationStagesFrom(record: RotationRecord, stage: RotationStage): RotationStage[] {
  const isAgentOnly = rotatedAuthorities(record).every((name) => name === 'agent');
  const successors: Partial<Record<RotationStage, RotationStage>> = {
    trusting: 'issuing',
    issuing: hasOverlap(record) ? (isAgentOnly ? 'overlapping' : 'restarting') : 'dropping',
    restarting: 'overlapping',
    dropping: 'finishing',
  };
  const next = successors[stage];
  return [stage, ...(next === undefined ? [] : rotationStagesFrom(record, next))];
}

function hasOverlap({ former, stolen, monitored }: RotationRecord): boolean {
  return (former.etcd !== undefined || monitored === true) && stolen !== true;
}

export function rotatedAuthorities({ former }: RotationRecord): AuthorityName[] {
  return (['etcd', 'peer', 'agent'] as const).filter((name) => former[name] !== undefined);
}

/** Returns the `certs rotate-ca` action that the operator must run next to continue this rotation. */
export function nextRotationAction(record: RotationRecord): 'rotate' | 'finish' | 'abort' {
  const stage = rotationStageOf(record);
  if (stage === 'aborting') return 'abort';
  return stage === 'overlapping' || (stage === 'finishing' && hasOverlap(record)) ? 'finish' : 'rotate';
}

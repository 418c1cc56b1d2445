/** `REVISION@INDEX`, a form of `--until` that also fixes the changes without a revision, such as users and leases. */
import type { PointInTime } from './point-in-time.js';

export interface LogPosition {
  readonly revision: number;
  /** A raft index, or 0 for the entry that created the revision. */
  readonly index: number;
}

export function parseLogPosition(typed: string): LogPosition | undefined {
  const found = /^([1-9]\d{0,14})@(\d{1,15})$/.exec(typed.trim());
  return found === null ? undefined : { revision: Number(found[1]), index: Number(found[2]) };
}

/** Commands that read only keys treat a position as its revision. */
export function logPositionToPointInTime({ revision, index }: LogPosition): PointInTime {
  return { kind: 'revision', revision, typed: index === 0 ? String(revision) : `${revision}@${index}` };
}

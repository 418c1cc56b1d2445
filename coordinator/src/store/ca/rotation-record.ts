/** Which CAs are being exchanged for others: kept from before the first change until nobody has to know the former ones. */
import { type RotationRecord, rotationRecordSchema } from '../state/records.js';
import type { StateDir } from '../state/state-dir.js';

const file = ['ca', 'rotation.json'] as const;

/** Undefined where none is under way. */
export function readRotation(state: StateDir): Promise<RotationRecord | undefined> {
  return state.json(rotationRecordSchema, ...file);
}

export function keepRotation(state: StateDir, record: RotationRecord): Promise<void> {
  return state.writeJson(record, ...file);
}

/** Once every node has heard of it. */
export function endRotation(state: StateDir): Promise<void> {
  return state.remove(...file);
}

/** Stores the state of a CA rotation: its progress and the inactive (standby) CAs. */
import * as z from 'zod';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { type RotationRecord, rotationRecordSchema } from '../state/records.js';
import type { StateDir } from '../state/state-dir.js';
import { nextRotationAction } from './plan/rotation-stages.js';

const file = ['ca', 'rotation.json'] as const;

/** Reads the CA rotation record. Returns undefined if no rotation is in progress. */
export function readRotation(state: StateDir): Promise<RotationRecord | undefined> {
  return state.json(rotationRecordSchema, ...file);
}

export function saveRotation(state: StateDir, record: RotationRecord): Promise<void> {
  return state.writeJson(record, ...file);
}

export async function clearRotation(state: StateDir): Promise<void> {
  await state.remove(...standbyFile);
  await state.remove(...file);
}

export function rotationAdvice(record: RotationRecord): { readonly next: string } {
  return refusalAdvice.advanceRotation({ action: nextRotationAction(record) });
}

const standbyFile = ['ca', 'standby-keys.json'] as const;
const authoritySchema = z.strictObject({ certificate: z.string(), key: z.string() });
export const standbyCasSchema = z.partialRecord(z.enum(['etcd', 'peer', 'agent']), authoritySchema);

/**
 * The CAs that are inactive during a rotation. In the `trusting` stage, these are the new CAs. In later stages, they
 * are the previous CAs, kept for `--abort`. Each CA certificate is stored with its chain.
 */
export type StandbyCas = z.infer<typeof standbyCasSchema>;

export async function readStandbyCas(state: StateDir): Promise<StandbyCas> {
  return (await state.json(standbyCasSchema, ...standbyFile)) ?? {};
}

export function saveStandbyCas(state: StateDir, standby: StandbyCas): Promise<void> {
  return state.writeJson(standby, ...standbyFile);
}

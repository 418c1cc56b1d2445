/**
 * Numbers the versions of the state that the agents receive. The file exists only if the operator has opted in to those
 * copies. It is exported, so that an imported state knows which copies precede it.
 */
import { isDeepStrictEqual } from 'node:util';
import { type StateVersion, stateVersionSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { StateDir } from './state-dir.js';

export const stateVersionsFile = 'state-versions.json';

/** The latest versions, oldest first. */
export const stateVersionsSchema = z.array(stateVersionSchema);

const versionsMax = 100;

/** Returns undefined if the agents receive no copies. */
export function readStateVersions(state: StateDir): Promise<StateVersion[] | undefined> {
  return state.json(stateVersionsSchema, stateVersionsFile);
}

/** Returns false if the copies were already enabled. The caller must hold the state lock. */
export async function enableAgentCopies(state: StateDir): Promise<boolean> {
  if ((await state.text(stateVersionsFile)) !== undefined) return false;
  await state.writeJson([], stateVersionsFile);
  return true;
}

/** Appends a version unless the latest one has this digest. */
export function extendVersions(versions: readonly StateVersion[], digest: string): readonly StateVersion[] {
  const latest = versions.at(-1);
  if (latest?.digest === digest) return versions;
  return [...versions, { counter: (latest?.counter ?? 0) + 1, digest }].slice(-versionsMax);
}

/** The caller must hold the state lock. */
export async function recordStateVersion(state: StateDir, digest: string): Promise<readonly StateVersion[]> {
  const stored = (await readStateVersions(state)) ?? [];
  const versions = extendVersions(stored, digest);
  if (versions !== stored) await state.writeJson(versions, stateVersionsFile);
  return versions;
}

/**
 * Whether a copy has changes that this state directory lacks. A lower counter alone does not rule that out: a directory
 * that was imported from an old copy numbers its own changes, and can overtake the copy that it missed.
 */
export function isNewerCopy(copy: StateVersion, versions: readonly StateVersion[]): boolean {
  if (copy.counter < (versions[0]?.counter ?? 0)) return false;
  return !versions.some((version) => isDeepStrictEqual(version, copy));
}

/**
 * Decides how two states are related. Each state lists the versions that it descends from in `state-versions.json`,
 * which exists only if the agents keep copies. A version has two entries with the same counter: the digest of its
 * configuration, and then that of the whole state.
 */
import { type StateVersion, stateVersionSchema } from '@etcd-agent/protocol';
import { configurationDigest, stateDigest, stateVersionsFile } from '../state-digest.js';
import type { StateFiles } from '../state-encryption.js';

/** Oldest first. The last entry identifies the state itself. */
export type StateHistory = readonly StateVersion[];

/** Describes the local state. `behind` means that it lacks changes of the other one, and has none of its own. */
export type StateRelation = 'same' | 'ahead' | 'behind' | 'diverged' | 'unknown';

export const stateHistorySchema = stateVersionSchema.array();

/** These entries take a sixth of the space in an agent's copy. A state from before them counts as diverged. */
const entriesMax = 4_000;

/** `other` is undefined if that state cannot be read. */
export function compareStates(local: StateHistory, other: StateHistory | undefined): StateRelation {
  if (other === undefined) return 'unknown';
  if (headOf(local).digest === headOf(other).digest) return 'same';
  const isAhead = includesVersion(local, headOf(other));
  const isBehind = includesVersion(other, headOf(local));
  if (isAhead === isBehind) return 'diverged';
  return isAhead ? 'ahead' : 'behind';
}

/** Returns the sides that have changed the configuration since their last common version. Without one, both have. */
export function configurationChanges(
  local: StateHistory,
  other: StateHistory,
): { readonly local: boolean; readonly other: boolean } {
  const known = new Set(other.map(keyOf));
  const common = local.filter((entry) => known.has(keyOf(entry)));
  const base = Math.max(...common.map(({ counter }) => counter));
  const hasChanged = (history: StateHistory) =>
    !common.some(({ counter, digest }) => counter === base && digest === configurationOf(history));
  return { local: hasChanged(local), other: hasChanged(other) };
}

/** Includes a version for the changes that the files have, but that are not recorded yet. */
export function historyOf(files: StateFiles): StateHistory {
  const recorded = recordedHistory(files);
  const head = recorded.at(-1);
  const configuration = configurationDigest(files);
  if (head?.digest !== stateDigest(files)) {
    const isUnchanged = head !== undefined && includesVersion(recorded, { ...head, digest: configuration });
    return extendHistory(recorded, files, isUnchanged ? configurationOf(recorded) : configuration);
  }
  // Format 15 wrote no entry for the configuration.
  const isOldFormat = recorded.at(-2)?.counter !== head.counter;
  return isOldFormat ? recorded.toSpliced(-1, 0, { counter: head.counter, digest: configuration }) : recorded;
}

/**
 * Appends a version for `files`. `configuration` is the digest that later comparisons use for their configuration. If
 * that is not the actual one, the version has a third entry.
 */
export function extendHistory(
  ancestors: StateHistory,
  files: StateFiles,
  configuration: string,
): StateHistory {
  const highest = ancestors.reduce((max, { counter }) => Math.max(max, counter), 0);
  // Another directory may have sent any counter.
  const counter = Math.min(highest + 1, Number.MAX_SAFE_INTEGER);
  return withAncestors(
    [
      { counter, digest: configuration },
      { counter, digest: stateDigest(files) },
    ],
    [...ancestors, { counter, digest: configurationDigest(files) }],
  );
}

/** Adds entries to a history, and keeps its last version. */
export function withAncestors(history: StateHistory, added: StateHistory): StateHistory {
  const head = history.slice(-2);
  const earlier = new Map([...history, ...added].map((entry) => [keyOf(entry), entry]));
  for (const entry of head) earlier.delete(keyOf(entry));
  return [...[...earlier.values()].sort((a, b) => a.counter - b.counter), ...head].slice(-entriesMax);
}

/** Leaves a state without the file as it is, because the file enables the agents' copies. */
export function withHistory(files: StateFiles, history: StateHistory): StateFiles {
  return stateVersionsFile in files
    ? { ...files, [stateVersionsFile]: `${JSON.stringify(history)}\n` }
    : files;
}

/** A damaged file counts as empty, which makes every other state diverged. */
export function recordedHistory(files: StateFiles): StateHistory {
  try {
    return stateHistorySchema.parse(JSON.parse(files[stateVersionsFile] ?? '[]'));
  } catch {
    return [];
  }
}

export function headOf(history: StateHistory): StateVersion {
  return history.at(-1)!;
}

/** Requires a result of `historyOf`. */
export function configurationOf(history: StateHistory): string {
  return history.at(-2)!.digest;
}

export function includesVersion(history: StateHistory, version: StateVersion): boolean {
  return history.some(({ counter, digest }) => counter === version.counter && digest === version.digest);
}

function keyOf({ counter, digest }: StateVersion): string {
  return `${counter} ${digest}`;
}

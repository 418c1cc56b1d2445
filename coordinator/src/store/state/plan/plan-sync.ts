/**
 * Plans the exchange between a state directory and its copies, which an agent, the bucket or an imported file holds.
 * As in Git, a directory may push only if it has every change of every copy, and a pull gives it those changes.
 */
import type { StateVersion } from '@etcd-agent/protocol';
import type { BackupKey } from '../backup-key.js';
import type { ClusterRecord } from '../records.js';
import { backupKeyFile, configurationDigest, stateDigest, unknownSpecDigest } from '../state-digest.js';
import type { StateFiles } from '../state-encryption.js';
import { withCertificatesOf } from './merge-certificates.js';
import {
  compareStates,
  configurationChanges,
  configurationOf,
  extendHistory,
  historyOf,
  includesVersion,
  recordedHistory,
  type StateHistory,
  type StateRelation,
  withAncestors,
  withHistory,
} from './state-history.js';

export type StateCopy =
  /** There is no copy, or none that is worth keeping. */
  | { readonly kind: 'none' }
  /** The copy was not fetched, because the local history has its version. */
  | { readonly kind: 'known'; readonly version: StateVersion }
  | { readonly kind: 'decrypted'; readonly files: StateFiles; readonly text: string }
  /** The copy needs another key, or was altered. `version` is what its holder claims. */
  | { readonly kind: 'unreadable'; readonly version: StateVersion | undefined; readonly text: string };

export interface FoundCopy {
  /** A node's name, a name in the bucket, or a file. */
  readonly holder: string;
  readonly copy: StateCopy;
}

export type ComparedCopy<Found extends FoundCopy = FoundCopy> = Found & { readonly relation: StateRelation };

export interface PushPlan<Found extends FoundCopy> {
  readonly compared: readonly ComparedCopy<Found>[];
  /** The copies that may have changes that the local state lacks. If there is one, no destination may be written. */
  readonly newer: readonly ComparedCopy<Found>[];
}

export function planPush<Found extends FoundCopy>(
  local: StateFiles,
  found: readonly Found[],
): PushPlan<Found> {
  const history = historyOf(local);
  const compared = found.map((each) => ({ ...each, relation: relationTo(history, each.copy) }));
  return { compared, newer: compared.filter(({ relation }) => relation !== 'same' && relation !== 'ahead') };
}

function relationTo(local: StateHistory, copy: StateCopy): StateRelation {
  switch (copy.kind) {
    case 'none':
      return 'ahead';
    case 'known':
      return compareStates(local, [copy.version]);
    case 'decrypted':
      return compareStates(local, historyOf(copy.files));
    case 'unreadable':
      return compareStates(local, undefined);
  }
}

/**
 * Selects the configuration. Every policy keeps the certificates and revocations of each copy that it resolves.
 * - `merge` takes it from the side that has changed it, and leaves a conflict unresolved.
 * - `preferCopy` also resolves a conflict, in favor of the copy.
 * - `keepLocal` resolves every copy, even an unreadable one, in favor of the local state.
 * - `certificatesOnly` resolves only the copies that leave the local configuration and key as they are.
 */
export type PullPolicy = 'merge' | 'preferCopy' | 'keepLocal' | 'certificatesOnly';

export interface PullPlan<Found extends FoundCopy> {
  /** The next local state. */
  readonly files: StateFiles;
  /** The copies that still have changes that it lacks. */
  readonly unresolved: readonly ComparedCopy<Found>[];
}

/** `now` is an ISO 8601 time in UTC. */
export function planPull<Found extends FoundCopy>(
  local: StateFiles,
  found: readonly Found[],
  policy: PullPolicy,
  now: string,
): PullPlan<Found> {
  const length = ({ copy }: FoundCopy) =>
    copy.kind === 'decrypted' ? recordedHistory(copy.files).length : 0;
  let files = local;
  const remaining: Found[] = [];
  // The longest history goes first, because it may already contain a merge of the others.
  for (const each of found.toSorted((a, b) => length(b) - length(a))) {
    const next = resolve(files, each.copy, policy, now);
    if (next === undefined) remaining.push(each);
    else files = next;
  }
  return { files, unresolved: planPush(files, remaining).newer };
}

/** Returns to the configuration of an earlier copy, as a new version. */
export function planReturn(local: StateFiles, earlier: StateFiles, now: string): StateFiles {
  return combine(local, earlier, 'other', 'preferCopy', now);
}

/** Returns undefined if the copy stays unresolved. */
function resolve(
  local: StateFiles,
  copy: StateCopy,
  policy: PullPolicy,
  now: string,
): StateFiles | undefined {
  if (copy.kind === 'decrypted') return pull(local, copy.files, policy, now);
  if (copy.kind !== 'unreadable') return local;
  if (policy !== 'keepLocal') return undefined;
  const history = historyOf(local);
  const ancestors = [...history, ...(copy.version === undefined ? [] : [copy.version])];
  return withHistory(local, extendHistory(ancestors, local, configurationOf(history)));
}

function pull(local: StateFiles, other: StateFiles, policy: PullPolicy, now: string): StateFiles | undefined {
  const ours = historyOf(local);
  const theirs = historyOf(other);
  const relation = compareStates(ours, theirs);
  if (relation === 'ahead') return local;
  if (relation === 'same') return withHistory(local, withAncestors(ours, theirs));
  const side = chooseSide(local, other, relation, policy, now);
  return side && combine(local, other, side, policy, now);
}

function combine(
  local: StateFiles,
  other: StateFiles,
  side: 'local' | 'other',
  policy: PullPolicy,
  now: string,
): StateFiles {
  const ours = historyOf(local);
  const theirs = historyOf(other);
  const [kept, dropped] = side === 'local' ? [local, other] : [other, local];
  const keepsKey = policy === 'keepLocal' || policy === 'certificatesOnly';
  const key = keepsKey ? local[backupKeyFile] : newestKey(kept, dropped);
  const files = {
    ...withCertificatesOf(kept, dropped, now),
    ...contestedRecord(kept, dropped),
    ...(key && { [backupKeyFile]: key }),
  };
  const recorded = recordedHistory(local);
  const head = recorded.at(-1);
  const isFastForward = head === undefined || includesVersion(theirs, head);
  if (isFastForward && stateDigest(files) === stateDigest(other)) return withHistory(files, theirs);
  const configuration = configurationOf(side === 'local' ? ours : theirs);
  return withHistory(files, extendHistory([...ours, ...theirs], files, configuration));
}

/** Returns the side whose configuration is kept, or undefined if the operator must choose. */
function chooseSide(
  local: StateFiles,
  other: StateFiles,
  relation: StateRelation,
  policy: PullPolicy,
  now: string,
): 'local' | 'other' | undefined {
  if (policy === 'keepLocal') return 'local';
  const side = relation === 'behind' ? 'other' : sideOfMerge(local, other, now);
  if (policy === 'preferCopy') return side ?? 'other';
  if (policy === 'merge' || side !== 'other') return side;
  return configurationDigest(local) === configurationDigest(other) ? side : undefined;
}

function sideOfMerge(local: StateFiles, other: StateFiles, now: string): 'local' | 'other' | undefined {
  const changed = configurationChanges(historyOf(local), historyOf(other));
  const isEqual = configurationDigest(local) === configurationDigest(other);
  if (!isEqual && changed.local === changed.other) return undefined;
  const side = !isEqual && changed.local ? 'local' : 'other';
  const [kept, dropped] = side === 'local' ? [local, other] : [other, local];
  if (stateDigest(withCertificatesOf(kept, dropped, now)) === stateDigest(kept)) return side;
  // A rotation or a restore that is unaware of a certificate would neither replace it nor warn about it.
  return haveSameCas(local, other) && isSettled(local) && isSettled(other) ? side : undefined;
}

export function haveSameCas(a: StateFiles, b: StateFiles): boolean {
  return ['ca/etcd-root-ca.pem', 'ca/peer-ca.pem', 'ca/agent-ca.pem'].every((path) => a[path] === b[path]);
}

/** Whether no operation is unfinished. */
export function isSettled(files: StateFiles): boolean {
  if ('ca/rotation.json' in files || 'bootstrap.lost.json' in files) return false;
  const { underWay, resetting, adoption, rollout, moving } = recordOf(files);
  return [underWay, resetting, adoption, rollout, moving].every((operation) => operation === undefined);
}

/** If two commands raced for one generation, only the agents know the winner, so the refresh must read their specs. */
function contestedRecord(kept: StateFiles, dropped: StateFiles): StateFiles {
  const record = recordOf(kept);
  const { generation, specsSha256 } = recordOf(dropped);
  const isContested =
    record.generation === generation && ![record.specsSha256, unknownSpecDigest].includes(specsSha256);
  return isContested
    ? { 'bootstrap.json': `${JSON.stringify({ ...record, specsSha256: unknownSpecDigest }, null, 2)}\n` }
    : {};
}

function recordOf(files: StateFiles): Partial<ClusterRecord> {
  return JSON.parse(files['bootstrap.json'] ?? '{}') as Partial<ClusterRecord>;
}

/** A merge must not bring back a key that a rotation has replaced. */
function newestKey(kept: StateFiles, dropped: StateFiles): string | undefined {
  const createdAt = (files: StateFiles) =>
    (JSON.parse(files[backupKeyFile] ?? '{}') as Partial<BackupKey>).createdAt ?? '';
  return (createdAt(dropped) > createdAt(kept) ? dropped : kept)[backupKeyFile];
}

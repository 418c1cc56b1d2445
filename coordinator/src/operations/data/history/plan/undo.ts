/** Decides whether a change can be undone, and from which source. */
import type { KeyChange } from '@etcd-agent/protocol';
import type { ArchiveRange } from '../../../backup/history/plan/recovery-windows.js';

export type KeyUndoPlan =
  /** `from` selects a history that a restore has abandoned. */
  | { readonly kind: 'restore'; readonly keys: number; readonly from: string | undefined }
  | { readonly kind: 'none'; readonly reason: 'notDeleted' | 'leased' | 'outsideWindow' };

/** The states of one history that can still be read. */
export interface KeyUndoSources {
  /** The oldest revision that etcd has. Null if the history is abandoned. */
  readonly compacted: number | null;
  readonly ranges: readonly ArchiveRange[];
}

export function planKeyUndo(
  { operation, revision, lastRevision, keys, leased }: Omit<KeyChange, 'at'>,
  { compacted, ranges }: KeyUndoSources,
): KeyUndoPlan {
  if (operation !== 'delete') return { kind: 'none', reason: 'notDeleted' };
  if (leased === keys) return { kind: 'none', reason: 'leased' };
  const restore = { kind: 'restore', keys: keys - leased, from: undefined } as const;
  const isCurrent = compacted !== null;
  if (isCurrent && compacted < revision) return restore;
  const base = ranges
    .filter(({ from }) => from.revision < revision)
    // The current archive has grown since its ranges were listed.
    .filter(({ until, afterGap }) => until.revision >= lastRevision || (isCurrent && afterGap === null))
    .sort((a, b) => b.from.revision - a.from.revision)[0];
  if (base === undefined) return { kind: 'none', reason: 'outsideWindow' };
  return isCurrent ? restore : { ...restore, from: `${base.where}:${base.name}` };
}

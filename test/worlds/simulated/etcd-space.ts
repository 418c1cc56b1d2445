/**
 * The size of a simulated etcd's database. Every revision uses space, compaction frees the space of superseded values,
 * and only defragmentation shrinks the file.
 */

export interface DbSpace {
  /** The file size. Unlike the other fields, it differs between members. */
  fileBytes: number;
  usedBytes: number;
  /** Freed by compaction but still reported as in use, because etcd releases pages only at a later write. */
  pendingBytes: number;
  /** The revision of the last compaction, or -1. */
  compacted: number;
  /** The space that compaction can free, by the revision that superseded it. */
  history: { readonly revision: number; readonly bytes: number }[];
}

/** The storage overhead of one revision. */
const revisionBytes = 64;
const emptyBytes = 20_480 + revisionBytes;

export function emptyDbSpace(): DbSpace {
  return { fileBytes: emptyBytes, usedBytes: emptyBytes, pendingBytes: 0, compacted: -1, history: [] };
}

export function cloneDbSpace(space: DbSpace): DbSpace {
  return { ...space, history: [...space.history] };
}

/** `replaced` is the key's previous value, if it had one. */
export function addRevision(
  space: DbSpace,
  revision: number,
  bytes: number,
  replaced: { readonly bytes?: number } | undefined,
): void {
  space.usedBytes += revisionBytes + bytes;
  space.pendingBytes = 0;
  space.fileBytes = Math.max(space.fileBytes, space.usedBytes);
  if (replaced !== undefined) space.history.push({ revision, bytes: revisionBytes + (replaced.bytes ?? 0) });
}

export function compactDbSpace(space: DbSpace, revision: number): void {
  const freed = space.history.reduce((sum, each) => sum + (each.revision <= revision ? each.bytes : 0), 0);
  space.history = space.history.filter((each) => each.revision > revision);
  space.usedBytes -= freed;
  space.pendingBytes += freed;
  space.compacted = revision;
}

export function defragmentDbSpace(space: DbSpace): void {
  space.fileBytes = space.usedBytes;
  space.pendingBytes = 0;
}

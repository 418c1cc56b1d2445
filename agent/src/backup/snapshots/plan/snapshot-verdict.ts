/** Decides whether a snapshot is wrong, given how its keys compare with those of the other members. */

export interface ComparedMember {
  readonly node: string;
  /** Members with equal keys have the same group. */
  readonly group: number;
  readonly isIndependent: boolean;
}

export type SnapshotVerdict =
  | { readonly kind: 'matches' }
  | { readonly kind: 'wrong' | 'undecided' | 'notCompared'; readonly reason: string };

/** A snapshot is wrong only if at least two independent members agree against it, and fewer agree with it. */
export function snapshotVerdict(
  members: readonly ComparedMember[],
  snapshot: { readonly group: number; readonly revision: string },
): SnapshotVerdict {
  const differing = members.filter(({ group }) => group !== snapshot.group);
  if (differing.length === 0) return { kind: 'matches' };
  const votersFor = (group: number) => members.filter((each) => each.group === group && each.isIndependent);
  const against = differing
    .map(({ group }) => votersFor(group))
    .find(({ length }) => length >= 2 && length > votersFor(snapshot.group).length);
  const nodes = (against ?? differing).map(({ node }) => node).join(' and ');
  const reason = `its keys at revision ${snapshot.revision} differ from those on ${nodes}`;
  return { kind: against === undefined ? 'undecided' : 'wrong', reason };
}

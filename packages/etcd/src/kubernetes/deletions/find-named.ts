/** Finds the latest deletion of an object by its name. */
import { indexBy } from '../index-by.js';
import { type Family, isGroupable } from './families.js';
import type { Deletion } from './group-deletions.js';
import { objectName, spellingsOf } from './object-names.js';

/** `history.findDeleted` describes the fields. */
export interface NameSearch {
  readonly matches: {
    readonly name: string;
    readonly first: number;
    readonly last: number;
    readonly isComplete: boolean;
    readonly isGroupable: boolean;
    readonly previous: { readonly first: number; readonly last: number } | null;
  }[];
  readonly similar: string[];
}

const listedMax = 5;

/** Returns one result for each normalized name. */
export function findNamed(deletions: ReadonlyMap<Family, Deletion>, names: readonly string[]): NameSearch[] {
  const removed = [...deletions]
    .flatMap(([family, deletion]) => family.members.map((member) => ({ member, family, deletion })))
    .sort((a, b) => b.member.revision - a.member.revision);
  const nameOf = ({ member }: (typeof removed)[number]): string => objectName(member.path, member.kind);
  const requested = new Set(names);
  // An object's kind is spelled differently once it is opaque, so its key links its deletions.
  const byKey = Map.groupBy(removed, ({ member }) => member.path.key);
  const bySpelling = indexBy(removed, ({ member }) =>
    spellingsOf(member.path, member.kind).filter((each) => requested.has(each)),
  );
  const rootsFirst = [...removed.filter(({ member, family }) => member === family.root), ...removed];
  return names.map((typed) => {
    const keys = new Set(bySpelling.get(typed)?.map(({ member }) => member.path.key));
    const byName = Map.groupBy(
      [...keys].map((key) => byKey.get(key)!),
      (ofKey) => nameOf(ofKey[0]!),
    );
    const matches = [...byName].slice(0, listedMax).map(([name, ofKeys]) => {
      const all = ofKeys.flat();
      const { member, family, deletion } = all[0]!;
      const previous = all.find((each) => each.deletion !== deletion && isGroupable(each.family))?.deletion;
      return {
        name,
        first: deletion.first,
        last: deletion.last,
        isComplete: member.isComplete && family.root.isComplete,
        isGroupable: isGroupable(family),
        previous: previous ? { first: previous.first, last: previous.last } : null,
      };
    });
    return { matches, similar: matches.length > 0 ? [] : similarNames(typed, rootsFirst.map(nameOf)) };
  });
}

/** Prefers the same name with another kind or namespace to another name of the same kind and namespace. */
function similarNames(typed: string, names: readonly string[]): string[] {
  const ending = typed.slice(typed.lastIndexOf('/'));
  const scopeOf = (name: string): string => name.slice(0, name.lastIndexOf('/')).replace(/\.[^/]*/, '');
  const similar = [
    ...names.filter((name) => name.endsWith(ending)),
    ...names.filter((name) => scopeOf(name) === scopeOf(typed)),
  ];
  return [...new Set(similar)].slice(0, listedMax);
}

/**
 * Selects one version of the `key` bucket's tree. Outside its holes, versions are never merged: a free page can hold a
 * key whose deletion has been compacted since.
 */

import type { Page } from '../../disk/bolt-page.js';
import { isRevisionKey, revisionOf } from '../../integrity/record-check.js';
import { ifDamaged } from '../if-damaged.js';
import type { BucketList } from './bucket-lists.js';
import type { PageIndex } from './page-index.js';

export interface Tree {
  readonly root: number;
  /** The transaction that refers to this root, if it is known. */
  readonly list: BucketList | undefined;
  /** False if the root may be only a subtree, so that earlier revisions are missing. */
  readonly hasStart: boolean;
}

/** The position of a leaf in a tree. */
export interface LeafSlot {
  /** Undefined for a hole. */
  readonly id: number | undefined;
  /** The key that the leaf must begin with. */
  readonly key: Uint8Array;
  /** The key of the next slot. */
  readonly limit: Uint8Array | undefined;
  readonly depth: number;
  /** Set for a hole whose page has no keys at all. In any other hole, `key` may be what is damaged. */
  readonly isUnreadable?: boolean;
}

interface MeasuredTree extends Omit<Tree, 'hasStart'> {
  readonly first: number;
  readonly last: number;
  readonly height: number;
  readonly holes: number;
  /** The number of revisions that its leaves span, in total and up to the compaction. */
  readonly covered: number;
  readonly coveredCompacted: number;
}

const candidatesMax = 12;
const depthMax = 32;

/**
 * Prefers a tree that loses no compacted revision, because a replay cannot restore those. The newest transaction is next,
 * because other members can prove the content of its holes, and then the tree that loses the fewest.
 */
export async function chooseTree(
  pages: PageIndex,
  lists: readonly BucketList[],
  compacted: number,
): Promise<Tree | undefined> {
  const trees: MeasuredTree[] = [];
  for (const [root, list] of await candidateRoots(pages, lists))
    trees.push({ root, list, ...(await measure(pages, root, compacted)) });
  const starts = trees
    .filter((tree) =>
      tree.list === undefined
        ? tree.first === pages.lowestRevision && tree.last >= compacted
        : !isSubtree(tree, trees, compacted),
    )
    .map(({ first }) => first);
  const ranked = trees
    .filter(({ covered }) => covered > 0)
    .map((tree) => {
      const hasStart = starts.includes(tree.first);
      const before = hasStart ? tree.first - 1 : 0;
      const coveredCompacted = tree.coveredCompacted + Math.min(before, compacted);
      return { ...tree, hasStart, coveredCompacted, covered: tree.covered + before };
    });
  const [best] = ranked.sort((a, b) => b.coveredCompacted - a.coveredCompacted || b.covered - a.covered);
  if (best === undefined || best.coveredCompacted >= compacted) return best;
  return ranked.find(({ list, hasStart }) => list !== undefined && list === lists[0] && hasStart) ?? best;
}

/** After a lost write, a list can refer to any page. A compaction also leaves a lower tree that begins later. */
function isSubtree(tree: MeasuredTree, others: readonly MeasuredTree[], compacted: number): boolean {
  const { list, first, last, height, holes } = tree;
  const earlier = others.filter((other) => other.first < first);
  if (earlier.length === 0) return false;
  if (list !== undefined && first > list.compacted + 1) return true;
  const higher = earlier.filter((other) => other.height > height);
  if (higher.some((other) => height === 0 || other.last >= Math.min(last, compacted))) return true;
  // Several holes suggest lost writes, so a branch that may be its sibling is enough.
  return holes > 1 && earlier.some((other) => other.height === height && other.last <= first);
}

/**
 * Yields the leaves and holes in key order, and reads only branches. A replaced right edge is followed by a hole.
 * @param from skips the slots that end before this key
 */
export async function* leafSlots(
  pages: PageIndex,
  root: number,
  from?: Uint8Array,
): AsyncGenerator<LeafSlot> {
  const visited = new Set<number>();

  async function* walk(slot: LeafSlot, mayReplace: boolean): AsyncGenerator<LeafSlot> {
    const { id = 0, key, limit, depth } = slot;
    const isMatch = pages.first[id] === revisionOf(key) && !visited.has(id) && depth < depthMax;
    if (isMatch && pages.isLeaf[id] === 1) return yield slot;
    if (isMatch) visited.add(id);
    const page = isMatch ? await pages.file.page(id).catch(ifDamaged) : undefined;
    const children = page && childrenOf(page, slot);
    if (children !== undefined) {
      for (const child of children) if (!endsBefore(child, from)) yield* walk(child, true);
      return;
    }
    if (limit === undefined && mayReplace) {
      const version = pages.startingAt(revisionOf(key)).find((each) => !visited.has(each));
      if (version !== undefined) yield* walk({ ...slot, id: version }, false);
    }
    yield { ...slot, id: undefined, isUnreadable: !pages.first[id] };
  }

  const key = (await pages.file.page(root)).keyAt(0);
  yield* walk({ id: root, key, limit: undefined, depth: 0 }, false);
}

function endsBefore({ limit }: LeafSlot, key: Uint8Array | undefined): boolean {
  return limit !== undefined && key !== undefined && Buffer.compare(limit, key) <= 0;
}

function childrenOf(branch: Page, parent: LeafSlot): LeafSlot[] | undefined {
  try {
    const keys = Array.from({ length: branch.count }, (_, at) => branch.keyAt(at));
    if (Buffer.compare(keys[0]!, parent.key) !== 0 || !keys.every(isRevisionKey)) return undefined;
    const depth = parent.depth + 1;
    // Another version of the branch can reach into the range of the next one.
    const { limit } = parent;
    const beyond = keys.findIndex((key) => limit !== undefined && Buffer.compare(key, limit) >= 0);
    const isSorted = keys.every((key, at) => at === 0 || Buffer.compare(keys[at - 1]!, key) < 0);
    if (beyond > 0 && isSorted) keys.length = beyond;
    return keys.map((key, at) => ({ id: branch.child(at), key, limit: keys[at + 1] ?? limit, depth }));
  } catch (error) {
    return ifDamaged(error);
  }
}

/** A root that no list refers to spans more revisions than other branches, or begins with the lowest. */
async function candidateRoots(
  pages: PageIndex,
  lists: readonly BucketList[],
): Promise<Map<number, BucketList | undefined>> {
  const roots = new Map<number, BucketList | undefined>();
  for (const list of lists.slice(0, candidatesMax)) {
    const bucket = await list.file.bucket('key').catch(ifDamaged);
    if (bucket?.kind === 'pages' && pages.first[bucket.root] && !roots.has(bucket.root))
      roots.set(bucket.root, list);
  }
  const span = (id: number): number => pages.last[id]! - pages.first[id]!;
  const widest = pages.branches.toSorted((a, b) => span(b) - span(a)).slice(0, candidatesMax);
  for (const id of [...widest, ...pages.startingAt(pages.lowestRevision).slice(0, 1)])
    if (!roots.has(id)) roots.set(id, undefined);
  const anyLeaf = pages.isLeaf.indexOf(1);
  if (anyLeaf > 0 && !roots.has(anyLeaf)) roots.set(anyLeaf, undefined);
  return roots;
}

async function measure(
  pages: PageIndex,
  root: number,
  compacted: number,
): Promise<Omit<MeasuredTree, 'root' | 'list'>> {
  const tree = { first: pages.first[root]!, last: 0, height: 0, holes: 0, covered: 0, coveredCompacted: 0 };
  let counted = 0;
  for await (const { id, key, limit, depth } of leafSlots(pages, root)) {
    const from = Math.max(revisionOf(key), counted);
    tree.last = Math.max(tree.last, from);
    if (id === undefined) {
      tree.holes += 1;
      continue;
    }
    const to = Math.max(from, limit === undefined ? pages.last[id]! + 1 : revisionOf(limit));
    tree.last = Math.max(tree.last, to - 1);
    tree.height = Math.max(tree.height, depth);
    counted = to;
    tree.covered += to - from;
    tree.coveredCompacted += Math.max(0, Math.min(to, compacted + 1) - from);
  }
  return tree;
}

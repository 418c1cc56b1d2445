/**
 * Compares the keys of several etcd servers by reading the same pages from each. Unlike HashKV, this does not stall
 * writes, and the result depends on neither the etcd version nor the compaction. It does not cover superseded revisions.
 */
import type { KeyPage } from '../../keys/key-client.js';
import { compareKeys, type KeyRange } from '../../keys/key-range.js';
import type { KeyRecord } from '../../keys/key-record.js';
import { type EtcdAdmin, EtcdError } from '../admin.js';
import { pageBytesMax, walkKeys } from './walk-keys.js';

/** etcd builds a page in memory, however large its values are. Kubernetes lists objects in pages of this size. */
const pageKeysMax = 500;
/** A page starts with this many keys, and shrinks by this factor if it is too large. */
const pageKeysStep = 16;
const pageBytesTarget = pageBytesMax / 4;
/** How often compactions may overtake the read of one page. */
const attemptsMax = 5;

export type KeyspaceSource = Pick<EtcdAdmin, 'status' | 'records'>;

export interface KeyspaceComparisonOptions {
  /** An etcd that serves a snapshot, and the snapshot's revision, which every member must have reached. */
  readonly snapshot?: { readonly source: KeyspaceSource; readonly revision: string };
  /** Receives the size of each response. */
  readonly onRead?: (bytes: number) => void;
}

/**
 * Returns a group number for each member, followed by one for the snapshot. Sources have the same number if and only if
 * their keys are equal. Throws EtcdError if a source fails.
 *
 * After a compaction, the members continue at a newer revision. From then on, a snapshot is compared only on the keys
 * that have not changed since it was taken.
 */
export async function compareKeyspaces(
  members: readonly KeyspaceSource[],
  options: KeyspaceComparisonOptions = {},
): Promise<readonly number[]> {
  const revision = options.snapshot?.revision ?? (await commonRevision(members));
  const pager = new ComparingPager(members, revision, options);
  const pages = walkKeys<KeyRecord>({
    range: { from: Uint8Array.of(0), end: 'toLast' },
    limit: () => pager.limit,
    revision,
    call: (read) => read(pager),
  });
  for await (const page of pages) pager.adaptLimit(page);
  return pager.groups;
}

type Page = KeyPage<KeyRecord>;
type Records = readonly KeyRecord[];

class ComparingPager {
  limit: number = pageKeysStep;
  groups: readonly number[] = [];

  constructor(
    private readonly members: readonly KeyspaceSource[],
    private revision: string,
    private readonly options: KeyspaceComparisonOptions,
  ) {}

  /** Compares one page. Returns the version that ends first, so that the walk skips no key of any source. */
  async page(range: KeyRange, limit: number): Promise<Page> {
    const { snapshot } = this.options;
    const pages = await this.readAll(range, limit);
    const shortest = firstToEnd(pages, range);
    let lists = pages.map(({ keys }) => keys);
    if (shortest !== undefined) lists = lists.map((list) => upTo(list, lastKeyOf(shortest)));
    if (snapshot !== undefined && snapshot.revision !== this.revision)
      lists = unchangedSince(BigInt(snapshot.revision), lists);
    const { groups } = this;
    this.groups = lists.map((list, at) =>
      lists.findIndex((other, otherAt) => groups[at] === groups[otherAt] && areEqual(list, other)),
    );
    return shortest ?? pages[0]!;
  }

  adaptLimit(page: Page): void {
    const fitting = Math.ceil((page.keys.length * pageBytesTarget) / bytesOf(page));
    this.limit = Math.min(fitting, 2 * this.limit, pageKeysMax);
  }

  private async readAll(range: KeyRange, limit: number): Promise<Page[]> {
    const { snapshot } = this.options;
    for (let attempt = 1; ; attempt++) {
      const reads = this.members.map((each) => this.read(each, range, limit, this.revision));
      if (snapshot !== undefined) reads.push(this.read(snapshot.source, range, limit, snapshot.revision));
      try {
        return await Promise.all(reads);
      } catch (error) {
        if (!(error instanceof EtcdError) || error.kind !== 'compacted' || attempt >= attemptsMax)
          throw error;
        this.revision = await commonRevision(this.members);
      }
    }
  }

  private async read(
    source: KeyspaceSource,
    range: KeyRange,
    limit: number,
    revision: string,
  ): Promise<Page> {
    try {
      const page = await source.records(range, limit, revision);
      this.options.onRead?.(bytesOf(page));
      return page;
    } catch (error) {
      if (error instanceof EtcdError && error.kind === 'tooLarge')
        this.limit = Math.ceil(limit / pageKeysStep);
      throw error;
    }
  }
}

async function commonRevision(members: readonly KeyspaceSource[]): Promise<string> {
  const revisions = await Promise.all(members.map(async (each) => BigInt((await each.status()).revision)));
  return String(revisions.sort((a, b) => Number(a - b))[0]);
}

/** Returns undefined if every page covers the whole range. */
function firstToEnd(pages: readonly Page[], { from }: KeyRange): Page | undefined {
  const partial = pages.filter(({ keys, count }) => count > keys.length);
  // A damaged record can have any key, and must not send the walk backward.
  const [first] = partial
    .filter((page) => compareKeys(lastKeyOf(page), from) >= 0)
    .sort((a, b) => compareKeys(lastKeyOf(a), lastKeyOf(b)));
  if (first === undefined && partial.length > 0)
    throw new EtcdError('other', '', 'etcd returned a key outside the requested range');
  return first;
}

function upTo(records: Records, lastKey: Uint8Array): Records {
  return records.slice(0, records.findLastIndex(({ key }) => compareKeys(key, lastKey) <= 0) + 1);
}

/** Keeps the keys that every member has had since `revision`. The last list is the snapshot's. */
function unchangedSince(revision: bigint, lists: readonly Records[]): Records[] {
  const nameOf = ({ key }: KeyRecord) => Buffer.from(key).toString('latin1');
  const unchanged = lists
    .slice(0, -1)
    .map((list) => new Set(list.filter(({ modRevision }) => modRevision <= revision).map(nameOf)));
  return lists.map((list) => list.filter((record) => unchanged.every((names) => names.has(nameOf(record)))));
}

function areEqual(a: Records, b: Records): boolean {
  if (a === b) return true;
  return a.length === b.length && a.every(({ bytes }, at) => Buffer.compare(bytes, b[at]!.bytes) === 0);
}

function lastKeyOf({ keys }: Page): Uint8Array {
  return keys.at(-1)?.key ?? new Uint8Array();
}

function bytesOf({ keys }: Page): number {
  return keys.reduce((sum, { bytes }) => sum + bytes.length, 0);
}

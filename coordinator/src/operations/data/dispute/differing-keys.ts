/** Finds the keys on which members disagree, by reading them side by side at one revision. */
import { createHash } from 'node:crypto';
import {
  compareKeys,
  connectKeyClient,
  EtcdError,
  formatKey,
  type KeyClient,
  keyAfter,
  pageBytesMax,
} from '@etcd-agent/etcd';
import { systemClock } from '@etcd-agent/platform';
import type { MemberEndpoint } from '../../../cluster/members/member-clients.js';
import type { AdminCredentials } from '../../../cluster/members/probe-members.js';
import { keysAtRevision } from '../keys/key-difference.js';
import type { LiveKey } from '../keys/plan/restore-plan.js';

/** Describes a value without revealing it, because it may be a secret. */
interface ValueSummary {
  readonly bytes: number;
  readonly sha256: string;
  readonly modRevision: string;
}

export interface DifferingKeys {
  readonly members: readonly MemberEndpoint[];
  /** `values` is in the order of `members`, with null for a member that lacks the key. */
  readonly keys: readonly { readonly key: string; readonly values: readonly (ValueSummary | null)[] }[];
  /** Why the search stopped early, or null if it covered all keys. */
  readonly incomplete: string | null;
}

const keysMax = 10;
const callMsMax = 15_000;
const searchMsMax = 5 * 60_000;

export async function findDifferingKeys(
  members: readonly MemberEndpoint[],
  credentials: AdminCredentials,
): Promise<DifferingKeys> {
  const clients: KeyClient[] = [];
  const keys: DifferingKeys['keys'][number][] = [];
  const untilMs = systemClock.monotonicMs() + searchMsMax;
  try {
    for (const { endpoint } of members)
      clients.push(
        await connectKeyClient({
          endpoint,
          ...credentials,
          deadlineMs: callMsMax,
          responseBytesMax: 4 * pageBytesMax,
        }),
      );
    for await (const { key, copies } of alignKeys(await openStreams(clients))) {
      if (systemClock.monotonicMs() > untilMs) return { members, keys, incomplete: 'the search timed out' };
      if (copies.every((copy) => isSame(copy, copies[0]))) continue;
      if (keys.length === keysMax) return { members, keys, incomplete: 'more keys differ' };
      keys.push({ key: formatKey(key), values: copies.map(summarize) });
    }
    return { members, keys, incomplete: null };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return { members, keys, incomplete: error.message };
  } finally {
    for (const client of clients) client.close();
  }
}

/** Reads at the lowest revision, because a member that lost writes has not reached that of the others. */
async function openStreams(clients: readonly KeyClient[]): Promise<AsyncIterator<LiveKey>[]> {
  const from = Uint8Array.of(0);
  const counts = await Promise.all(clients.map((client) => client.count({ from, end: keyAfter(from) }, '0')));
  const [revision = '0'] = counts.map((each) => each.revision).sort((a, b) => Number(BigInt(a) - BigInt(b)));
  return clients.map((client) =>
    keysAtRevision({ call: (run) => run(client) }, { from, end: 'toLast' }, revision),
  );
}

/** Merges sorted streams. Yields each key with every stream's copy of it. */
export async function* alignKeys(
  streams: readonly AsyncIterator<LiveKey>[],
): AsyncGenerator<{ readonly key: Uint8Array; readonly copies: readonly (LiveKey | undefined)[] }> {
  const next = async (stream: AsyncIterator<LiveKey>): Promise<LiveKey | undefined> =>
    (await stream.next()).value;
  let heads = await Promise.all(streams.map(next));
  for (;;) {
    const [key] = heads.flatMap((head) => (head === undefined ? [] : [head.key])).sort(compareKeys);
    if (key === undefined) return;
    const copies = heads.map((head) => (head && compareKeys(head.key, key) === 0 ? head : undefined));
    yield { key, copies };
    heads = await Promise.all(streams.map((stream, at) => (copies[at] ? next(stream) : heads[at])));
  }
}

function isSame(a: LiveKey | undefined, b: LiveKey | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.modRevision === b.modRevision && a.lease === b.lease && Buffer.compare(a.value, b.value) === 0;
}

function summarize(copy: LiveKey | undefined): ValueSummary | null {
  if (copy === undefined) return null;
  const sha256 = createHash('sha256').update(copy.value).digest('hex').slice(0, 8);
  return { bytes: copy.value.length, sha256, modRevision: copy.modRevision };
}

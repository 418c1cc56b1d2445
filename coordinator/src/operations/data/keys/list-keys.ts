/** Lists and counts keys without reading their values, and reads the value of a single key. */
import {
  agentKeyPrefix,
  applicationKeyRanges,
  EtcdError,
  isInRange,
  type KeyMetadata,
  keyAfter,
  leaseMapKey,
  pageBytesMax,
  prefixRange,
  walkKeys,
} from '@etcd-agent/etcd';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { etcdFailure, rethrowAsEtcdFailure } from '../../../cluster/members/etcd-failure.js';
import { type FailoverKeyClient, openKeyClient } from './failover-key-client.js';
import { parseEscapedKey } from './key-text.js';
import { countPathSegments, KeyGroupCounter } from './plan/group-counts.js';

/** Maximum number of keys per page, kept small so that etcd can serve each request quickly. */
const pageKeysMax = 2_000;

/** Default grouping depth, in path segments, when no prefix is given. Yields groups such as `/kubernetes.io/pods`. */
const depthDefault = 2;

export interface KeyListing {
  readonly total: number;
  readonly revision: string;
  readonly changed: boolean;
}

export async function countKeys(
  context: CommandContext,
  prefix: Uint8Array,
  depth: number | undefined,
): Promise<KeyListing & { readonly groups: KeyGroupCounter }> {
  const groups = new KeyGroupCounter(
    depth ?? (prefix.length === 0 ? depthDefault : countPathSegments(prefix) + 1),
  );
  const count = async (keys: readonly KeyMetadata[]) => {
    for (const { key } of keys) groups.add(key);
  };
  const keyClient = await openKeyClient(context, pageBytesMax);
  try {
    return {
      groups,
      ...(await context.progress.phase('Count the keys', ({ note }) =>
        walkAll(keyClient, prefix, count, note),
      )),
    };
  } finally {
    keyClient.close();
  }
}

export async function listKeys(
  context: CommandContext,
  { prefix, withLeases }: { readonly prefix: Uint8Array; readonly withLeases: boolean },
  onPage: (keys: readonly KeyMetadata[]) => Promise<void>,
): Promise<KeyListing> {
  const keyClient = await openKeyClient(context, pageBytesMax);
  try {
    if (!withLeases) return await walkAll(keyClient, prefix, onPage);
    const leases = await keyClient
      .call((client) => client.leases())
      .catch(
        rethrowAsEtcdFailure('cannot read the leases attached to the keys', {
          next: `${coordinator()} status`,
        }),
      );
    return await walkAll(keyClient, prefix, (keys) =>
      onPage(keys.map((facts) => ({ ...facts, lease: leases.get(leaseMapKey(facts.key)) ?? facts.lease }))),
    );
  } finally {
    keyClient.close();
  }
}

/**
 * Reads all keys at a single revision. If that revision is compacted during the scan, the remaining keys are read at
 * the latest revision.
 */
async function walkAll(
  keyClient: FailoverKeyClient,
  prefix: Uint8Array,
  take: (keys: readonly KeyMetadata[]) => Promise<void>,
  note?: (text: string) => void,
): Promise<KeyListing> {
  let total = 0;
  let noted = performance.now();
  let revision = await now(keyClient);
  let changed = false;
  for (let rest = applicationKeyRanges([prefixRange(prefix)]); rest.length > 0;) {
    const range = rest[0]!;
    let from = range.from;
    try {
      const walk = { range, limit: () => pageKeysMax, revision, call: keyClient.call.bind(keyClient) };
      for await (const page of walkKeys(walk)) {
        await take(page.keys);
        total += page.keys.length;
        from = keyAfter(page.keys.at(-1)!.key);
        if (performance.now() - noted < 1_000) continue;
        noted = performance.now();
        note?.(`${total} keys`);
      }
      rest = rest.slice(1);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.kind !== 'compacted')
        throw etcdFailure(error, 'cannot finish reading the keys', { next: `${coordinator()} status` });
      changed = true;
      revision = await now(keyClient);
      rest = [{ from, end: range.end }, ...rest.slice(1)];
    }
  }
  return { total, revision, changed };
}

async function now(keyClient: FailoverKeyClient): Promise<string> {
  try {
    const nothing = { from: Buffer.of(0), end: Buffer.of(0, 0) };
    return (await keyClient.call((client) => client.count(nothing, '0'))).revision;
  } catch (error) {
    if (error instanceof EtcdError)
      throw etcdFailure(error, 'cannot read the keys', { next: `${coordinator()} status` });
    throw error;
  }
}

/**
 * Maximum value size that this client can read. This is well above etcd's default limit of 1.5 MiB, because operators
 * can raise that limit.
 */
export const valueBytesMax = 64 * 1024 * 1024;

/** Reads a single key and its value. */
export async function readKey(context: CommandContext, text: string) {
  const key = parseApplicationKey(text);
  const keyClient = await openKeyClient(context, valueBytesMax);
  try {
    const found = await keyClient.call((client) => client.read(key));
    if (found === undefined) throw noSuchKey(text);
    return found;
  } catch (error) {
    if (error instanceof EtcdError)
      throw etcdFailure(error, `cannot read ${text}`, { next: `${coordinator()} status` });
    throw error;
  } finally {
    keyClient.close();
  }
}

/** Throws Failure for an empty key, and for the agents' own keys. */
export function parseApplicationKey(text: string): Uint8Array {
  const key = parseEscapedKey(text);
  if (key.length === 0 || isOwn(key)) throw noSuchKey(text);
  return key;
}

function isOwn(key: Uint8Array): boolean {
  return isInRange(key, prefixRange(Buffer.from(agentKeyPrefix)));
}

function noSuchKey(text: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `key ${text} does not exist`,
    next: `${coordinator()} data list PREFIX --keys`,
  });
}

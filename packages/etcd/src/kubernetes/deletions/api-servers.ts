/** Finds the keys that a running API server watches. */
import { MalformedDataError } from '../../protobuf.js';
import { decodeObjectEnvelope } from '../fields.js';
import { defaultRegistryRoots, overlapsPrefixes, registryPrefixesOf } from '../key-layout.js';

type ReadPrefix = (prefix: string) => AsyncIterable<{ readonly value: Uint8Array; readonly lease: string }>;

/** An API server renews its Lease every 10 s. The rest allows for clock skew. */
const renewalAgeMsMax = 60_000;

/** Narrows the prefixes to their watched parts. A custom root is found only if a prefix starts with it. */
export async function findWatchedPrefixes(
  read: ReadPrefix,
  prefixes: readonly string[],
  nowMs: number,
): Promise<string[]> {
  const watched: string[] = [];
  for (const root of new Set([...defaultRegistryRoots, ...prefixes.flatMap(directoriesOf)])) {
    const shared = registryPrefixesOf(root).flatMap((registry) =>
      prefixes
        .filter((prefix) => overlapsPrefixes(prefix, [registry]))
        .map((prefix) => (prefix.startsWith(registry) ? prefix : registry)),
    );
    if (shared.length > 0 && (await hasApiServer(read, root, nowMs))) watched.push(...shared);
  }
  return watched;
}

function directoriesOf(prefix: string): string[] {
  const path = prefix.replace(/\/?$/, '/');
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1));
}

async function hasApiServer(read: ReadPrefix, root: string, nowMs: number): Promise<boolean> {
  // These keys expire with their API server, but exist only with the default endpoint reconciler.
  for await (const { lease } of read(`${root}masterleases/`)) if (lease !== '0') return true;
  for await (const { value } of read(`${root}leases/kube-system/apiserver-`))
    if (nowMs - renewalMsOf(value) < renewalAgeMsMax) return true;
  return false;
}

function renewalMsOf(value: Uint8Array): number {
  try {
    return decodeObjectEnvelope(value)?.object.child('spec', 2).timeMs('renewTime', 4) ?? 0;
  } catch (error) {
    if (error instanceof MalformedDataError || error instanceof SyntaxError) return 0;
    throw error;
  }
}

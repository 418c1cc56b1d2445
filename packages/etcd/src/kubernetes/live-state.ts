/** Reads the parts of the running cluster that a restore depends on. */
import { decodeLatin1 } from '../keys/key-text.js';
import {
  cascadeTargetAt,
  cascadeTargetKey,
  defaultRegistryRoots,
  helmReleaseAt,
  keyDirectoryOf,
  namespaceAndCrdOf,
  parseObjectPath,
  registryPrefixesOf,
  resourceNames,
} from './key-layout.js';
import {
  compressedEncoding,
  encryptionKeyOf,
  identityEncryptionProvider,
  type KubernetesObject,
  readObject,
  readObjectContent,
} from './objects.js';

interface Entry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly modRevision: string;
}

export interface LiveKeyReader {
  read(key: string): Promise<Entry | undefined>;
  entries(prefix: string): AsyncIterable<Entry>;
  keys(prefix: string): AsyncIterable<string>;
}

export interface LiveObject extends KubernetesObject {
  readonly modRevision: string;
}

export interface LiveState {
  readonly objects: ReadonlyMap<string, LiveObject>;
  /** The encryption keys that the API server can evidently use, for each resource. */
  readonly encryptionKeys: ReadonlyMap<string, ReadonlySet<string>>;
}

/** Every cluster has this key, and cannot delete it. */
const landmark = 'namespaces/kube-system';

/** Searches under the prefix only if neither it nor a default is a root. */
export async function findRegistryRoots(reader: LiveKeyReader, prefix: string): Promise<string[]> {
  const roots: string[] = [];
  for (const root of prefix === '' ? defaultRegistryRoots : [prefix.replace(/\/?$/, '/')])
    if (await reader.read(root + landmark)) roots.push(root);
  if (roots.length > 0) return roots;
  for await (const key of reader.keys(prefix))
    if (key.endsWith(`/${landmark}`)) roots.push(key.slice(0, -landmark.length));
  return roots;
}

/** Returns undefined if the controller manager runs without leader election. */
export async function readControllerLease(
  reader: Pick<LiveKeyReader, 'read'>,
  root: string,
): Promise<{ readonly modRevision: string; readonly durationMs: number } | undefined> {
  const entry = await reader.read(`${root}leases/kube-system/kube-controller-manager`);
  if (entry === undefined) return undefined;
  const seconds = readObjectContent(entry.value, 'leases')?.lease?.seconds ?? 0;
  return { modRevision: entry.modRevision, durationMs: 1_000 * Math.min(Math.max(seconds, 15), 180) };
}

export async function readLiveState(
  reader: LiveKeyReader,
  root: string,
  selected: readonly KubernetesObject[],
): Promise<LiveState> {
  const objects = new Map<string, LiveObject>();
  const add = (entry: Entry | undefined): void => {
    const path = entry && parseObjectPath(decodeLatin1(entry.key), root);
    if (path) objects.set(path.key, { ...readObject(path, entry.value), modRevision: entry.modRevision });
  };
  const prefixes = new Set<string>();
  const keys = new Set<string>();
  for (const object of selected) {
    if (cascadeTargetAt(object) !== undefined) keys.add(object.key);
    else
      prefixes.add(
        object.resource === resourceNames.service ? object.resourcePrefix : keyDirectoryOf(object.key),
      );
    if (object.resource === resourceNames.claim) prefixes.add(`${root}${resourceNames.volume}/`);
    for (const container of namespaceAndCrdOf(object)) keys.add(cascadeTargetKey(container));
  }
  for await (const key of possibleOwnerKeys(reader, root, selected)) keys.add(key);
  for (const prefix of prefixes) for await (const entry of reader.entries(prefix)) add(entry);
  for (const key of keys) add(await reader.read(key));
  return { objects, encryptionKeys: await readEncryptionKeys(reader, selected) };
}

/** A mark may precede the first visible delete of a command, or follow the last one. */
const nearbyRevisions = 50;

/** Finds the opaque objects that were last written alongside a deletion. The write may have marked them as terminating. */
export async function findOpaqueUpdates(
  reader: LiveKeyReader,
  root: string,
  deleted: readonly KubernetesObject[],
  { first, last }: { readonly first: number; readonly last: number },
): Promise<LiveObject[]> {
  const keys = new Set(deleted.map(({ key }) => key));
  const prefixes = deleted.flatMap(({ key, namespace, content }) => [
    ...(namespace === '' ? [] : [`${root}secrets/${namespace}/`, `${root}configmaps/${namespace}/`]),
    ...(content === undefined ? [keyDirectoryOf(key)] : []),
  ]);
  const found: LiveObject[] = [];
  for (const prefix of new Set(prefixes))
    for await (const { key, value, modRevision } of reader.entries(prefix)) {
      const revision = Number(modRevision);
      if (revision < first - nearbyRevisions || revision > last + nearbyRevisions) continue;
      const path = parseObjectPath(decodeLatin1(key), root);
      if (path === undefined || keys.has(path.key) || helmReleaseAt(path) !== undefined) continue;
      const object = readObject(path, value);
      if (object.content === undefined) found.push({ ...object, modRevision });
    }
  return found;
}

/** An owner reference has a kind and not a resource, so owners outside the selection are searched by name. */
async function* possibleOwnerKeys(
  reader: LiveKeyReader,
  root: string,
  selected: readonly KubernetesObject[],
): AsyncGenerator<string> {
  const uids = new Set(selected.map(({ content }) => content?.uid));
  const names = new Set<string>();
  for (const { content, namespace, resource } of selected)
    for (const { uid, name } of content?.owners ?? [])
      if (!uids.has(uid) && resource !== 'pods') names.add(`${namespace}/${name}`).add(`/${name}`);
  if (names.size === 0) return;
  for (const prefix of registryPrefixesOf(root))
    for await (const key of reader.keys(prefix)) {
      const path = parseObjectPath(key, root);
      if (path && names.has(`${path.namespace}/${path.name}`)) yield key;
    }
}

async function readEncryptionKeys(
  reader: LiveKeyReader,
  selected: readonly KubernetesObject[],
): Promise<LiveState['encryptionKeys']> {
  const found = new Map<string, Set<string>>();
  const searched = new Set<string>();
  for (const { resourcePrefix, encryptionKey } of selected) {
    const used = found.getOrInsert(resourcePrefix, new Set());
    if (used.has(encryptionKey) || searched.has(resourcePrefix + encryptionKey)) continue;
    searched.add(resourcePrefix + encryptionKey);
    for await (const { value } of reader.entries(resourcePrefix))
      if (used.add(encryptionKeyOf(value)).has(encryptionKey)) break;
    if (used.size === 0 || used.has(compressedEncoding)) used.add(identityEncryptionProvider);
  }
  return found;
}

/** Selects a Namespace or CRD, its contents and their dependents from an earlier state. */
import type { StoredKey } from '../keys/key-client.js';
import { decodeLatin1 } from '../keys/key-text.js';
import { indexBy } from './index-by.js';
import {
  type CascadeTarget,
  cascadeTargetAt,
  cascadeTargetKey,
  isUnparsedKey,
  namespaceAndCrdOf,
  parseObjectPath,
} from './key-layout.js';
import { type KubernetesObject, readObject } from './objects.js';

export interface SourceObject extends KubernetesObject {
  readonly hasLease: boolean;
  /** An opaque object outside the target is `presumed` to be a dependent if it was deleted at the same time. */
  readonly relation: 'root' | 'inside' | 'dependent' | 'presumed' | 'unknown' | 'unparsed';
  /** What `store` returned for the value. */
  readonly offset: number;
}

/**
 * The result ends with the `unparsed` keys, which may belong to any target. They must be reported, and not planned.
 * @param store keeps a value out of memory until it is written
 * @param presumed undefined if the history of the deletion is unknown
 */
export async function selectObjects(
  target: CascadeTarget,
  keys: AsyncIterable<StoredKey>,
  store: (value: Uint8Array) => number,
  presumed?: ReadonlySet<string>,
): Promise<SourceObject[]> {
  const candidates: SourceObject[] = [];
  const unparsed: SourceObject[] = [];
  for await (const { key, value, lease } of keys) {
    const text = decodeLatin1(key);
    const path = parseObjectPath(text, target.root);
    if (path === undefined) {
      if (lease === '0' && isUnparsedKey(text, target.root)) unparsed.push(unparsedObject(text, target.root));
      continue;
    }
    const object = readObject(path, value);
    const relation = relationOf(object, target, presumed);
    if (relation !== undefined)
      candidates.push(Object.assign(object, { relation, hasLease: lease !== '0', offset: store(value) }));
  }
  const selected = new Set(
    candidates.filter(({ relation }) => relation === 'inside' || relation === 'presumed'),
  );
  const byOwner = indexBy(candidates, ({ content }) => content?.owners.map(({ uid }) => uid) ?? []);
  const uids = new Set<string | undefined>();
  const namespaces = new Set<string>();
  for (const { key, content, namespace } of selected) {
    uids.add(content?.uid);
    if (key !== cascadeTargetKey(target)) namespaces.add(namespace);
    // The garbage collector spares an object that has another owner.
    for (const each of byOwner.get(content?.uid ?? '') ?? [])
      if (each.content!.owners.every(({ uid }) => uids.has(uid))) selected.add(each);
  }
  const isNearby = ({ namespace }: SourceObject): boolean => namespaces.has(namespace) || namespaces.has('');
  return candidates
    .filter((each) => selected.has(each) || (each.relation === 'unknown' && isNearby(each)))
    .concat(unparsed);
}

function unparsedObject(key: string, root: string): SourceObject {
  const path = { key, root, resourcePrefix: key, resource: '', namespace: '', name: key };
  return { ...readObject(path, Uint8Array.of()), relation: 'unparsed', hasLease: false, offset: 0 };
}

function relationOf(
  object: KubernetesObject,
  target: CascadeTarget,
  presumed: ReadonlySet<string> | undefined,
): SourceObject['relation'] | undefined {
  const { key, content, resource } = object;
  if ([key, ...namespaceAndCrdOf(object).map(cascadeTargetKey)].includes(cascadeTargetKey(target)))
    return 'inside';
  // Owned Pods are numerous and never restored. An owned Namespace or CRD has a cascade of its own.
  if (resource === 'pods' || cascadeTargetAt(object) !== undefined) return undefined;
  if (content !== undefined) return content.owners.length > 0 ? 'dependent' : undefined;
  if (presumed !== undefined) return presumed.has(key) ? 'presumed' : undefined;
  return target.kind === 'crd' ? 'unknown' : undefined;
}

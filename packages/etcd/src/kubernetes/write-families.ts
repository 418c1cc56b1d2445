/** Groups the writes outside a missing namespace, where an owner that returned alone would get new, empty dependents. */
import { indexBy } from './index-by.js';
import { helmReleaseAt, namespaceAndCrdOf, resourceNames } from './key-layout.js';
import type { RestoreDecision } from './restore-decisions.js';

/** One step of a restore. Unless it is atomic, its objects are written concurrently. */
export interface WriteGroup {
  readonly decisions: readonly RestoreDecision[];
  readonly isAtomic?: boolean;
  /** Whether Kubernetes needs time to notice the previous group. */
  readonly waits?: boolean;
}

/** A token Secret is deleted if its ServiceAccount is missing, and a claim is Lost without its volume. Workloads would replace the others. */
export const firstResources: readonly string[] = [
  'serviceaccounts',
  'secrets',
  'configmaps',
  resourceNames.volume,
  resourceNames.claim,
];

/** Writes unrelated data, each family at once, and the other workloads. Opaque objects follow all possible owners. */
export function familyGroups(decisions: readonly RestoreDecision[]): WriteGroup[] {
  const all = connectedFamilies(decisions);
  const families = all
    .filter(({ length }) => length > 1)
    .map((family) => ({ decisions: family, isAtomic: true }));
  const unrelated = all.filter(({ length }) => length === 1).flat();
  const readable = unrelated.filter((each) => !mayHideOwner(each));
  return [
    { decisions: readable.filter(({ object }) => firstResources.includes(object.resource)) },
    ...families.filter((family) => !family.decisions.some(mayHideOwner)),
    { decisions: readable.filter(({ object }) => !firstResources.includes(object.resource)) },
    ...families.filter((family) => family.decisions.some(mayHideOwner)),
    { decisions: unrelated.filter(mayHideOwner) },
  ];
}

function mayHideOwner({ object }: RestoreDecision): boolean {
  return object.content === undefined && helmReleaseAt(object) === undefined;
}

function connectedFamilies(decisions: readonly RestoreDecision[]): RestoreDecision[][] {
  const links = indexBy(ownershipLinks(decisions), (link) => link);
  const founders = new Map<RestoreDecision, RestoreDecision>();
  for (const founder of decisions) {
    if (founders.has(founder)) continue;
    const family = new Set([founder]);
    for (const member of family) {
      founders.set(member, founder);
      for (const relative of links.get(member)?.flat() ?? []) family.add(relative);
    }
  }
  return [...Map.groupBy(decisions, (each) => founders.get(each)).values()];
}

/**
 * Yields pairs that must share a transaction. Only an operator would replace a Secret, so opaque objects join the
 * custom resources that could own them: those in their namespace, and cluster-scoped ones.
 */
function* ownershipLinks(decisions: readonly RestoreDecision[]): Generator<RestoreDecision[]> {
  const byUid = new Map(decisions.map((each) => [each.object.content?.uid, each]));
  for (const dependent of decisions)
    for (const { uid } of dependent.object.content?.owners ?? []) {
      const owner = byUid.get(uid);
      if (owner !== undefined) yield [owner, dependent];
    }
  const custom = indexBy(decisions, ({ object }) =>
    namespaceAndCrdOf(object).some(({ kind }) => kind === 'crd') ? [object.namespace] : [],
  );
  for (const [namespace, opaque] of Map.groupBy(
    decisions.filter(mayHideOwner),
    ({ object }) => object.namespace,
  )) {
    const [owner, ...otherOwners] = [namespace, ''].flatMap((scope) => custom.get(scope) ?? []);
    if (owner !== undefined) for (const each of [...otherOwners, ...opaque]) yield [owner, each];
  }
}

/**
 * Orders the writes so that running controllers do no harm:
 * - The garbage collector deletes an object whose owner is missing, so an owner never follows its dependents.
 * - It remembers deleted owners, and trusts that memory for an object that it first sees as the owner of another.
 *   The third generation therefore waits until it has seen the second.
 * - A controller replaces missing dependents with empty ones. Admission prevents that while the Namespace is missing.
 *   Otherwise, owners and dependents share a transaction.
 */

import { indexBy } from './index-by.js';
import { type CascadeTarget, cascadeTargetKey, resourceNames } from './key-layout.js';
import { isRestored, type RestoreDecision } from './restore-decisions.js';

interface WriteGroup {
  readonly decisions: readonly RestoreDecision[];
  readonly isAtomic?: boolean;
  /** Whether Kubernetes needs time to notice the previous group. */
  readonly waits?: boolean;
}

export interface WriteOrder {
  readonly groups: readonly WriteGroup[];
  /** Why the controller manager must be stopped, if it must. */
  readonly hazard?: string;
}

export type FitsTransaction = (decisions: readonly RestoreDecision[]) => boolean;

interface Lineage {
  readonly generation: number;
  readonly isOwnedByTarget: boolean;
}

/** A token Secret is deleted if its ServiceAccount is missing. Workloads would replace the others. */
const firstResources = ['serviceaccounts', 'secrets', 'configmaps', resourceNames.claim];
/** These are commonly encrypted, and rarely own anything. */
const leafResources = ['secrets', 'configmaps', 'routes'];
const revisionResources = ['replicasets', 'controllerrevisions'];

export function orderWrites(
  target: CascadeTarget,
  decisions: readonly RestoreDecision[],
  fits: FitsTransaction,
): WriteOrder {
  const restored = decisions.filter(isRestored).sort((a, b) => rankOf(a) - rankOf(b));
  const origin = restored.filter(({ object }) => object.key === cascadeTargetKey(target));
  const contents = restored.filter((each) => each !== origin[0]);
  const lineages = lineagesOf(decisions, origin[0]);
  const generationOf = (decision: RestoreDecision): number => lineages.get(decision)!.generation;
  const isNamespaceLast = target.kind === 'namespace' && origin.length > 0;
  const byNamespace = isNamespaceLast ? [] : namespaceGroups(contents);

  const hazard = [
    isNamespaceLast &&
      origin[0]!.live &&
      'the namespace is still terminating; unless it is stuck, you can instead wait until it is gone',
    contents.some((each) => hasUnknownOwners(each) || !Number.isFinite(generationOf(each))) &&
      'some owners are missing, circular or unreadable, so the garbage collector could delete restored objects',
    byNamespace.some(
      ({ isAtomic, decisions }) =>
        isAtomic && (!fits(decisions) || decisions.some((each) => generationOf(each) > 1)),
    ) && 'the owners and their possible dependents are too many or too deeply nested for one transaction',
  ].find((each) => typeof each === 'string');

  // Without a garbage collector, dependents go first, which also protects them from operators.
  const dependentsFirst = contents.toSorted(
    (a, b) => rankOf(a) - rankOf(b) || generationOf(b) - generationOf(a),
  );
  if (!isNamespaceLast) {
    // The API server must serve a CRD, and stop finalizing it, before its objects return.
    const groups = hazard ? [{ decisions: dependentsFirst }] : byNamespace;
    const waiting = groups.map((group, at) => ({ ...group, waits: at === 0 && origin.length > 0 }));
    return { groups: [{ decisions: origin }, ...waiting], ...(hazard && { hazard }) };
  }
  if (hazard) return { groups: [{ decisions: dependentsFirst }, { decisions: origin }], hazard };
  const generations = (isOwned: boolean): WriteGroup[] =>
    generationGroups(
      contents.filter((each) => lineages.get(each)!.isOwnedByTarget === isOwned),
      generationOf,
    );
  return { groups: [...generations(false), { decisions: origin }, ...generations(true)] };
}

function rankOf({ object }: RestoreDecision): number {
  return firstResources.includes(object.resource)
    ? firstResources.indexOf(object.resource)
    : firstResources.length;
}

function hasUnknownOwners({ object, hasUncertainOwner = false }: RestoreDecision): boolean {
  return hasUncertainOwner || (object.content === undefined && !leafResources.includes(object.resource));
}

/** Includes owners that exist, because an interrupted run may have restored them. A cycle has an infinite generation. */
function lineagesOf(
  decisions: readonly RestoreDecision[],
  origin: RestoreDecision | undefined,
): Map<RestoreDecision, Lineage> {
  const byUid = new Map(decisions.map((each) => [each.object.content?.uid, each]));
  const lineages = new Map<RestoreDecision, Lineage>();
  const visit = (decision: RestoreDecision): Lineage => {
    if (!lineages.has(decision)) {
      lineages.set(decision, { generation: Number.POSITIVE_INFINITY, isOwnedByTarget: false });
      const owners = (decision.object.content?.owners ?? [])
        .flatMap(({ uid }) => byUid.get(uid) ?? [])
        .map(visit);
      lineages.set(decision, {
        generation: Math.max(0, ...owners.map(({ generation }) => generation + 1)),
        isOwnedByTarget: decision === origin || owners.some(({ isOwnedByTarget }) => isOwnedByTarget),
      });
    }
    return lineages.get(decision)!;
  };
  decisions.forEach(visit);
  return lineages;
}

/** An opaque object follows everything that could own it. */
function generationGroups(
  decisions: readonly RestoreDecision[],
  generationOf: (decision: RestoreDecision) => number,
): WriteGroup[] {
  const opaqueGeneration = decisions
    .filter(({ object }) => ![...leafResources, ...revisionResources].includes(object.resource))
    .reduce((last, each) => Math.max(last, generationOf(each) + 1), 1);
  return [...indexBy(decisions, (each) => [each.object.content ? generationOf(each) : opaqueGeneration])]
    .sort(([a], [b]) => a - b)
    .map(([generation, members]) => ({ decisions: members, waits: generation > 1 }));
}

/** An owner is in its dependent's namespace, unless it is cluster-scoped. */
function namespaceGroups(decisions: readonly RestoreDecision[]): WriteGroup[] {
  const isClusterWide = decisions.some(({ object }) => object.namespace === '');
  return [...indexBy(decisions, ({ object }) => [isClusterWide ? '' : object.namespace]).values()].flatMap(
    familyGroups,
  );
}

/** Writes unrelated data first, then all owners and dependents at once, and then the other workloads. */
function familyGroups(decisions: readonly RestoreDecision[]): WriteGroup[] {
  const uids = new Set(decisions.map(({ object }) => object.content?.uid));
  const ownersOf = ({ object }: RestoreDecision): string[] =>
    object.content?.owners.map(({ uid }) => uid).filter((uid) => uids.has(uid)) ?? [];
  const owners = new Set(decisions.flatMap(ownersOf));
  const hasOpaque = uids.has(undefined);
  const stages = indexBy(decisions, (each) => {
    const { content, resource } = each.object;
    if (content === undefined || owners.has(content.uid) || ownersOf(each).length > 0) return ['family'];
    if (firstResources.includes(resource)) return ['data'];
    return [hasOpaque ? 'family' : 'workloads'];
  });
  return ['data', 'family', 'workloads']
    .filter((stage) => stages.has(stage))
    .map((stage) => ({ decisions: stages.get(stage)!, isAtomic: stage === 'family' }));
}

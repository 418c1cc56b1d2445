/**
 * Orders the writes so that running controllers do no harm:
 * - The garbage collector deletes an object whose owner is missing, so an owner never follows its dependents.
 * - It remembers deleted owners, and trusts that memory for an object that it first sees as the owner of another.
 *   The third generation therefore waits until it has seen the second.
 * - A controller replaces missing dependents with empty ones. Admission prevents that while the Namespace is missing.
 *   Otherwise, owners and dependents share a transaction.
 * - A webhook or an APIService without its backend fails requests, including those that would start the backend.
 */

import { cascadeTargetAt, resourceNames } from './key-layout.js';
import { isRestored, type RestoreDecision } from './restore-decisions.js';
import { familyGroups, firstResources, type WriteGroup } from './write-families.js';

export interface WriteOrder {
  readonly groups: readonly WriteGroup[];
  /** Why the controller manager must be stopped, if it must. */
  readonly hazard?: string;
}

export type FitsTransaction = (decisions: readonly RestoreDecision[]) => boolean;

interface Lineage {
  readonly generation: number;
  readonly isOwnedByNamespace: boolean;
}

/** These are commonly encrypted, and rarely own anything. */
const leafResources = ['secrets', 'configmaps', 'routes'];
const revisionResources = ['replicasets', 'controllerrevisions'];
const extensionResources = [
  'mutatingwebhookconfigurations',
  'validatingwebhookconfigurations',
  'apiregistration.k8s.io/apiservices',
];

/** The restored objects, in the order of their stages. */
type Stages = Record<
  'crds' | 'outsideNamespaces' | 'insideNamespaces' | 'namespaces' | 'ownedByNamespaces' | 'extensions',
  RestoreDecision[]
>;
type GenerationOf = (decision: RestoreDecision) => number;

export function orderWrites(decisions: readonly RestoreDecision[], fits: FitsTransaction): WriteOrder {
  const restored = decisions.filter(isRestored).sort((a, b) => rankOf(a) - rankOf(b));
  const lineages = lineagesOf(decisions);
  const generationOf: GenerationOf = (decision) => lineages.get(decision)!.generation;
  const stages = stagesOf(restored, lineages);
  const families = familyGroups(stages.outsideNamespaces);
  const terminating = restored.find((each) => isNamespace(each) && each.live !== undefined);
  const hazard = [
    terminating &&
      'the namespace is still terminating; unless it is stuck, you can instead wait until it is gone',
    restored.some((each) => hasUnknownOwners(each) || !Number.isFinite(generationOf(each))) &&
      'some owners are missing, circular or unreadable, so the garbage collector could delete restored objects',
    stages.crds.some((each) => generationOf(each) > 0) &&
      'a CRD returns before its owner, so the garbage collector could delete it',
    families.some(
      ({ isAtomic, decisions }) =>
        isAtomic && (!fits(decisions) || decisions.some((each) => generationOf(each) > 1)),
    ) && 'the owners and their possible dependents are too many or too deeply nested for one transaction',
  ].find((each) => typeof each === 'string');
  const contents = hazard
    ? dependentsFirst(stages, generationOf)
    : [
        ...families,
        ...generationGroups(stages.insideNamespaces, generationOf),
        ...generationGroups(stages.namespaces, generationOf),
        ...generationGroups(stages.ownedByNamespaces, generationOf),
      ];
  // The API server must serve a CRD, and stop finalizing it, before its objects return.
  const groups = joinWithWaits([[{ decisions: stages.crds }], contents, [{ decisions: stages.extensions }]]);
  return { groups, ...(hazard && { hazard }) };
}

function stagesOf(
  restored: readonly RestoreDecision[],
  lineages: ReadonlyMap<RestoreDecision, Lineage>,
): Stages {
  const namespaces = new Set(restored.filter(isNamespace).map(({ object }) => object.name));
  const owners = new Set(
    restored.flatMap(({ object }) => object.content?.owners.map(({ uid }) => uid) ?? []),
  );
  const stageOf = (decision: RestoreDecision): keyof Stages => {
    const { resource, namespace, content } = decision.object;
    if (resource === resourceNames.crd) return 'crds';
    if (extensionResources.includes(resource) && !owners.has(content?.uid ?? '')) return 'extensions';
    if (lineages.get(decision)?.isOwnedByNamespace) return 'ownedByNamespaces';
    if (isNamespace(decision)) return 'namespaces';
    return namespaces.has(namespace) ? 'insideNamespaces' : 'outsideNamespaces';
  };
  const stages: Stages = {
    crds: [],
    outsideNamespaces: [],
    insideNamespaces: [],
    namespaces: [],
    ownedByNamespaces: [],
    extensions: [],
  };
  for (const decision of restored) stages[stageOf(decision)].push(decision);
  return stages;
}

/** Without a garbage collector, dependents go first, which also protects them from operators. */
function dependentsFirst(stages: Stages, generationOf: GenerationOf): WriteGroup[] {
  const sorted = [...stages.outsideNamespaces, ...stages.insideNamespaces, ...stages.ownedByNamespaces].sort(
    (a, b) => rankOf(a) - rankOf(b) || generationOf(b) - generationOf(a),
  );
  const steps = Map.groupBy(sorted, (each) => `${rankOf(each)} ${generationOf(each)}`);
  return [...steps.values(), stages.namespaces].map((decisions) => ({ decisions }));
}

function joinWithWaits(phases: readonly (readonly WriteGroup[])[]): WriteGroup[] {
  return phases
    .map((groups) => groups.flatMap(splitByRank))
    .filter(({ length }) => length > 0)
    .flatMap((groups, phase) =>
      groups.map((group, at) => (phase > 0 && at === 0 ? { ...group, waits: true } : group)),
    );
}

/** Concurrent writes have no order, so each rank needs its own step. An empty group has none. */
function splitByRank(group: WriteGroup): WriteGroup[] {
  if (group.isAtomic) return [group];
  const ranks = Map.groupBy(group.decisions, (each) => rankOf(each));
  return [...ranks.values()].map((decisions, at) => (at === 0 ? { ...group, decisions } : { decisions }));
}

function isNamespace({ object }: RestoreDecision): boolean {
  return object.resource === resourceNames.namespace;
}

function rankOf({ object }: RestoreDecision): number {
  return firstResources.includes(object.resource)
    ? firstResources.indexOf(object.resource)
    : firstResources.length;
}

function hasUnknownOwners({ object, hasUncertainOwner = false }: RestoreDecision): boolean {
  if (object.content !== undefined) return hasUncertainOwner;
  return cascadeTargetAt(object) === undefined && !leafResources.includes(object.resource);
}

/** Includes owners that exist, because an interrupted run may have restored them. A cycle has an infinite generation. */
function lineagesOf(decisions: readonly RestoreDecision[]): Map<RestoreDecision, Lineage> {
  const byUid = new Map(decisions.map((each) => [each.object.content?.uid, each]));
  const lineages = new Map<RestoreDecision, Lineage>();
  const visit = (decision: RestoreDecision): Lineage => {
    if (!lineages.has(decision)) {
      lineages.set(decision, { generation: Number.POSITIVE_INFINITY, isOwnedByNamespace: false });
      const owners = (decision.object.content?.owners ?? []).flatMap(({ uid }) => byUid.get(uid) ?? []);
      lineages.set(decision, {
        generation: Math.max(0, ...owners.map((owner) => visit(owner).generation + 1)),
        isOwnedByNamespace: owners.some(
          (owner) => (isNamespace(owner) && isRestored(owner)) || visit(owner).isOwnedByNamespace,
        ),
      });
    }
    return lineages.get(decision)!;
  };
  decisions.forEach(visit);
  return lineages;
}

/** An opaque object follows everything that could own it. */
function generationGroups(decisions: readonly RestoreDecision[], generationOf: GenerationOf): WriteGroup[] {
  const opaqueGeneration = decisions
    .filter(({ object }) => ![...leafResources, ...revisionResources].includes(object.resource))
    .reduce((last, each) => Math.max(last, generationOf(each) + 1), 1);
  return [...Map.groupBy(decisions, (each) => (each.object.content ? generationOf(each) : opaqueGeneration))]
    .sort(([a], [b]) => a - b)
    .map(([generation, members]) => ({ decisions: members, waits: generation > 1 }));
}

/** Decides for each selected object whether it is restored. */
import { indexBy } from './index-by.js';
import {
  type CascadeTarget,
  cascadeTargetAt,
  cascadeTargetKey,
  namespaceAndCrdOf,
  resourceNames,
} from './key-layout.js';
import type { LiveObject, LiveState } from './live-state.js';
import { formatObjectKind, isTerminating, type KubernetesObject, type OwnerReference } from './objects.js';
import type { SourceObject } from './selection.js';

/** `reason` is the same for many objects, and `detail` is about this one. Either may quote unescaped text. */
interface Verdict {
  readonly action: 'restore' | 'keep' | 'skip';
  readonly reason: string;
  readonly detail?: string;
  readonly prerequisite?: CascadeTarget;
  /** Whether the object was created again, and deleting the new one would let the previous one return. */
  readonly isReplaceable?: boolean;
  /** Whether the object is skipped only because of the cluster's current state, and nothing replaces it. */
  readonly isBlocked?: boolean;
}

export interface RestoreDecision extends Verdict {
  readonly object: SourceObject;
  readonly live: LiveObject | undefined;
  /** Whether the object is restored although one of its owners is missing or opaque. */
  readonly hasUncertainOwner?: boolean;
}

interface DecisionInputs {
  /** The keys of the Namespaces and CRDs that are restored. */
  readonly containers: ReadonlySet<string>;
  readonly liveUids: ReadonlySet<string | undefined>;
  readonly source: ReadonlyMap<string, SourceObject>;
  readonly live: LiveState['objects'];
  readonly servicesByAddress: ReadonlyMap<string, readonly LiveObject[]>;
}

/** Controllers create these in every namespace. */
const defaultObjects = ['serviceaccounts/default', 'configmaps/kube-root-ca.crt'];

export function decideRestoreActions(
  selected: readonly SourceObject[],
  live: LiveState['objects'],
): RestoreDecision[] {
  return decide(
    selected.filter(({ relation, key }) => relation !== 'unknown' || !live.has(key)),
    {
      containers: containerKeysOf(selected),
      source: new Map(selected.map((object) => [object.key, object])),
      live,
      liveUids: new Set([...live.values()].map(({ content }) => content?.uid)),
      servicesByAddress: indexBy(live.values(), ({ content }) => content?.service?.addresses ?? []),
    },
  );
}

export function isRestored(verdict: Pick<Verdict, 'action'>): boolean {
  return verdict.action === 'restore';
}

/** Decides again if a selected Namespace or CRD turns out not to be restored. */
function decide(objects: readonly SourceObject[], facts: DecisionInputs): RestoreDecision[] {
  const decisions = withoutOrphans(
    objects.map((object) => ({ object, live: facts.live.get(object.key), ...verdictOn(object, facts) })),
    facts.live,
  );
  const containers = containerKeysOf(decisions.filter(isRestored).map(({ object }) => object));
  return containers.size < facts.containers.size ? decide(objects, { ...facts, containers }) : decisions;
}

function containerKeysOf(objects: readonly SourceObject[]): Set<string> {
  return new Set(objects.filter((object) => cascadeTargetAt(object) !== undefined).map(({ key }) => key));
}

export function isKept(verdict: Pick<Verdict, 'action'>): boolean {
  return verdict.action === 'keep';
}

function verdictOn(object: SourceObject, facts: DecisionInputs): Verdict {
  const { key, content, resource, relation } = object;
  if (object.hasLease || resource === 'events') return skip('temporary');
  if (isGenerated(object, facts)) return skip('its controller creates it again');
  const live = facts.live.get(key);
  if (live?.content && content && live.content.uid !== content.uid)
    return {
      action: 'keep',
      reason: 'created again',
      isReplaceable: isReplaceable(object, live, facts),
      detail: `UID ${live.content.uid}, was ${content.uid}`,
    };
  const isUninstalled = relation === 'root' && live?.content?.isUninstalled && !content?.isUninstalled;
  if (live !== undefined && !(content && (isTerminating(live) || isUninstalled)))
    return { action: 'keep', reason: content ? 'exists' : 'exists; its UID is unreadable' };
  if (isTerminating(object)) return skip('already terminating at that revision');
  if (relation === 'unknown') return skip('its owner is unreadable', key);
  if (resource === resourceNames.volume && live === undefined && content?.volume?.reclaimPolicy !== 'Retain')
    return skip('a restored volume could be reclaimed');
  const blocker = missingContainer(object, facts) ?? takenAddress(object, facts);
  if (blocker !== undefined) return { ...blocker, isBlocked: true };
  if (isUninstalled) return { action: 'restore', reason: 'uninstalled' };
  if (relation === 'presumed') return { action: 'restore', reason: 'deleted at the same time' };
  return { action: 'restore', reason: live === undefined ? '' : 'terminating' };
}

function skip(reason: string, detail?: string): Verdict {
  return { action: 'skip', reason, ...(detail !== undefined && { detail }) };
}

/** Deleting a Namespace or CRD gains nothing, because the previous objects return into the new one. */
function isReplaceable(object: SourceObject, live: LiveObject, facts: DecisionInputs): boolean {
  const { root, resource, name, content } = object;
  if (cascadeTargetAt(object) !== undefined || resource === resourceNames.volume) return false;
  if (isTerminating(object) || missingContainer(object, facts) || takenAddress(object, facts)) return false;
  if (content?.owners.some(({ uid }) => !facts.liveUids.has(uid))) return false;
  if (content?.claim === undefined)
    return !live.content?.owners.length && !defaultObjects.includes(`${resource}/${name}`);
  const volume = facts.live.get(`${root}${resourceNames.volume}/${content.claim.volume}`);
  return !isTerminating(volume) && [content.uid, ''].some((uid) => uid === volume?.content?.volume?.claimUid);
}

/** The endpoints of a Service without a selector are written by hand. */
function isGenerated(
  { root, resource, namespace, name, content }: SourceObject,
  { source, live }: DecisionInputs,
): boolean {
  if (resource === 'ipaddresses') return true;
  if (content?.kind === 'APIService') return content.isDisposable === true;
  if (resource === 'pods' || resource === 'endpointslices') return Boolean(content?.owners.length);
  if (resource !== 'services/endpoints') return false;
  const key = `${root}${resourceNames.service}/${namespace}/${name}`;
  return (source.get(key) ?? live.get(key))?.content?.service?.hasSelector === true;
}

/** One object in a version that its CRD lacks would fail every list of that resource. */
function missingContainer(
  object: SourceObject,
  { containers, source, live }: DecisionInputs,
): Verdict | undefined {
  for (const container of namespaceAndCrdOf(object)) {
    const key = cascadeTargetKey(container);
    const found = live.get(key);
    const { kind, name } = container;
    if (found === undefined || isTerminating(found)) {
      if (containers.has(key)) continue;
      // Another command would skip a selected container for the same reason.
      return { ...skip(`${kind} ${name} is missing`), ...(!source.has(key) && { prerequisite: container }) };
    }
    const crd = found.content?.crd;
    if (crd === undefined) continue;
    const version = object.content?.apiVersion.split('/').at(-1);
    if (version !== undefined && !crd.versions.includes(version))
      return skip(`its CRD lacks version ${version}`);
    if ((crd.scope === 'Cluster') !== (object.namespace === '')) return skip('its CRD has another scope');
  }
  return undefined;
}

/** The API server repairs a missing allocation, but only warns of a duplicate. */
function takenAddress(
  { key, content }: SourceObject,
  { servicesByAddress }: DecisionInputs,
): Verdict | undefined {
  for (const address of content?.service?.addresses ?? []) {
    const other = servicesByAddress.get(address)?.find((each) => each.key !== key);
    if (other !== undefined)
      return skip('its address is taken', `${other.namespace}/${other.name} has ${address}`);
  }
  return undefined;
}

/** The garbage collector would delete an object without an owner again, and run its finalizers. */
function withoutOrphans(
  decisions: readonly RestoreDecision[],
  live: LiveState['objects'],
): RestoreDecision[] {
  const present: KubernetesObject[] = [
    ...decisions.filter(isRestored).map(({ object }) => object),
    ...[...live.values()].filter((each) => !isTerminating(each)),
  ];
  const uids = new Set(present.map(({ content }) => content?.uid));
  const opaque = Map.groupBy(
    present.filter(({ content }) => !content),
    ({ name }) => name,
  );
  // A resource is the plural of its kind, which can change the last letter.
  const mayBeOpaque = ({ kind, name }: OwnerReference): boolean =>
    opaque.get(name)?.some((each) => formatObjectKind(each).includes(kind.toLowerCase().slice(0, -1))) ===
    true;
  const next = decisions.map((decision): RestoreDecision => {
    const owners = decision.object.content?.owners ?? [];
    const missing = owners.filter(({ uid }) => !uids.has(uid));
    if (!isRestored(decision) || missing.length === 0) return decision;
    const detail = missing.map(({ kind, name }) => `${kind.toLowerCase()}/${name}`).join(', ');
    if (missing.length === owners.length && !missing.some(mayBeOpaque))
      return {
        ...decision,
        ...skip('its owner is missing or has a new UID', detail),
        isBlocked: decision.object.relation === 'root',
      };
    return { ...decision, reason: 'an owner is missing or unreadable', detail, hasUncertainOwner: true };
  });
  return next.some(({ action }, at) => action !== decisions[at]!.action) ? withoutOrphans(next, live) : next;
}

/** Plans the restore of the selected objects, and describes what it cannot bring back. Its descriptions are escaped. */

import {
  type CascadeTarget,
  cascadeTargetKey,
  helmReleaseAt,
  namespaceAndCrdOf,
  type ObjectPath,
  resourceNames,
} from './key-layout.js';
import type { LiveState } from './live-state.js';
import { compressedEncoding, formatObjectKind, isTerminating, printableText } from './objects.js';
import { decideRestoreActions, isKept, isRestored, type RestoreDecision } from './restore-decisions.js';
import type { SourceObject } from './selection.js';
import { type FitsTransaction, orderWrites, type WriteOrder } from './write-order.js';

export interface PlannedObject {
  readonly kind: string;
  readonly namespace: string | null;
  readonly name: string;
  readonly uid: string | null;
  readonly action: RestoreDecision['action'];
  readonly reason: string | null;
  readonly detail: string | null;
  /** What does not come back with the object, or needs attention afterward. */
  readonly warning: string | null;
}

export interface RestorePlan extends WriteOrder {
  readonly objects: readonly PlannedObject[];
  /** Dangers to the rest of the cluster, which the operator must accept explicitly. */
  readonly risks: readonly string[];
  /** The missing Namespaces and CRDs because of which objects are skipped. */
  readonly prerequisites: readonly CascadeTarget[];
  /** The objects that were created again, and that the operator could delete to get the previous ones. */
  readonly replaceable: readonly PlannedObject[];
  /** The objects that stay deleted, because their Namespace, CRD, owner or address is unavailable. */
  readonly blocked: readonly PlannedObject[];
  /** The keys of kept objects that an earlier restore left with the revision of another object of their resource. */
  readonly rewrites: readonly string[];
}

export const stopControllersAdvice =
  'stop kube-controller-manager on every control plane node; with kubeadm: mv /etc/kubernetes/manifests/kube-controller-manager.yaml /etc/kubernetes/';
export const stopApiServersAdvice =
  'stop the API server on every control plane node; with kubeadm: mv /etc/kubernetes/manifests/kube-apiserver.yaml /etc/kubernetes/';
export const startControllersAdvice =
  'start kube-controller-manager again; with kubeadm: mv /etc/kubernetes/kube-controller-manager.yaml /etc/kubernetes/manifests/';

export function planRestore(
  selected: readonly SourceObject[],
  live: LiveState,
  fits: FitsTransaction,
): RestorePlan {
  const decisions = decideRestoreActions(selected, live.objects);
  const restored = decisions.filter(isRestored).map(({ object }) => object);
  const prerequisites = decisions.flatMap(({ prerequisite }) => prerequisite ?? []);
  const text = (value: string | undefined): string | null => (value ? printableText(value) : null);
  const byKey = new Map(decisions.map((each) => [each.object.key, each]));
  const kept = decisions.flatMap((each) => (isKept(each) && each.live ? [each.live] : []));
  const describe = (decision: RestoreDecision): PlannedObject => ({
    kind: formatObjectKind(decision.object),
    namespace: text(decision.object.namespace),
    name: printableText(decision.object.name, 'latin1'),
    uid: text(decision.object.content?.uid),
    action: decision.action,
    reason: text(decision.reason),
    detail: text(decision.detail),
    warning: text(warningFor(decision, live, byKey)),
  });
  return {
    ...orderWrites(decisions, fits),
    objects: decisions.map(describe),
    prerequisites: [...new Map(prerequisites.map((each) => [cascadeTargetKey(each), each])).values()],
    replaceable: decisions.filter(({ isReplaceable }) => isReplaceable).map(describe),
    blocked: decisions.filter(({ isBlocked }) => isBlocked).map(describe),
    rewrites: keysSharingRevision(kept),
    risks: [...new Set(restored.flatMap((object) => risksOf(object, live)))].map((risk) =>
      printableText(risk),
    ),
  };
}

/** Returns the keys that share a revision within their resource. Objects without `modRevision` are one transaction. */
export function keysSharingRevision(
  objects: readonly (ObjectPath & { readonly modRevision?: string })[],
): string[] {
  return [
    ...Map.groupBy(objects, ({ resourcePrefix, modRevision = '' }) => resourcePrefix + modRevision).values(),
  ]
    .filter(({ length }) => length > 1)
    .flatMap((sharing) => sharing.map(({ key }) => key));
}

function warningFor(
  decision: RestoreDecision,
  state: LiveState,
  decisions: ReadonlyMap<string, RestoreDecision>,
): string | undefined {
  const { object, live } = decision;
  if (isKept(decision) && live?.content === undefined) {
    const containers = namespaceAndCrdOf(object).map((each) => state.objects.get(cascadeTargetKey(each)));
    if (containers.some(isTerminating))
      return 'its deletionTimestamp is unreadable; if it has a finalizer, it stays terminating';
  }
  const claimWarning = volumeWarning(decision, state, decisions);
  if (claimWarning !== undefined || !isRestored(decision)) return claimWarning;
  if (object.relation === 'presumed')
    return 'the owner is unreadable; if the deletion was intended, repeat it afterward';
  if (object.relation === 'root' && object.content === undefined && helmReleaseAt(object) !== undefined)
    return 'its status is unreadable; if helm status then does not show "deployed", run helm rollback with the listed revision';
  if (object.resource === 'jobs') return 'a Job that had not finished runs again';
  if (object.resource === 'pods')
    return 'the containers start again on the same node, without their local data';
  if (object.content === undefined && object.relation !== 'inside')
    return 'its deletionTimestamp is unreadable; if it had a finalizer, it returns as terminating';
  if (object.resource === resourceNames.volume && live === undefined)
    return 'Kubernetes has retained its storage; check that it was not removed or reused since';
  const addressWarnings = serviceWarnings(decision);
  if (addressWarnings.length > 0) return addressWarnings.join('; ');
  if (live === undefined || helmReleaseAt(object) !== undefined) return undefined;
  return 'any cleanup that the finalizers have done outside the cluster is final';
}

function serviceWarnings({ object, live }: RestoreDecision): string[] {
  const service = object.content?.service;
  const warnings: string[] = [];
  if (service?.type === 'LoadBalancer') warnings.push('the load balancer may get a new address');
  if (live === undefined && service?.addresses.some((address) => address.startsWith('node port')))
    warnings.push(
      'its node port can be assigned again until the API server repairs its allocations; create no NodePort or LoadBalancer Service for 3 minutes',
    );
  return warnings;
}

/** A claim returns even without its volume, because its workload would otherwise start on a new, empty one. */
function volumeWarning(
  decision: RestoreDecision,
  { objects }: LiveState,
  decisions: ReadonlyMap<string, RestoreDecision>,
): string | undefined {
  const { object, live } = decision;
  const name = object.content?.claim?.volume;
  if (!name || (!isRestored(decision) && live?.content?.claim?.volume === name)) return undefined;
  const key = `${object.root}${resourceNames.volume}/${name}`;
  const selected = decisions.get(key);
  const found = selected && isRestored(selected) ? selected.object : objects.get(key);
  const outcome = isRestored(decision) ? '; the claim will be Lost' : '';
  if (found === undefined)
    return selected === undefined
      ? `volume ${name} was deleted${outcome}; if its policy was Retain, restore it with --objects --only persistentvolume/${name}`
      : `volume ${name} was deleted, and its storage may have been reclaimed${outcome}`;
  const { claimUid, reclaimPolicy = 'Retain' } = found.content?.volume ?? {};
  if (claimUid && claimUid !== object.content!.uid)
    return `volume ${name} belongs to another claim${outcome}`;
  if (!isRestored(decision)) return `the previous data is on volume ${name}, which stays unbound`;
  const isReclaimed = isTerminating(found) || (live === undefined && reclaimPolicy !== 'Retain');
  return isReclaimed ? `volume ${name} is being reclaimed, so its contents may be lost` : undefined;
}

function risksOf(
  { resource, resourcePrefix, encryptionKey, content }: SourceObject,
  live: LiveState,
): string[] {
  const risks: string[] = [];
  if (!live.encryptionKeys.get(resourcePrefix)?.has(encryptionKey))
    risks.push(
      encryptionKey === compressedEncoding
        ? `no live ${resource} are compressed; unless every API server can read compressed values, every list of ${resource} will fail`
        : `no live ${resource} use the encryption key ${encryptionKey}; unless the API server's EncryptionConfiguration or KMS still has it, every list of ${resource} will fail`,
    );
  if (content === undefined && ['pods', resourceNames.service, resourceNames.claim].includes(resource))
    risks.push(`the ${resource} are unreadable, so their owners, addresses and volumes were not checked`);
  return risks;
}

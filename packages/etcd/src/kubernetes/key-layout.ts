/** Where Kubernetes stores its objects: `ROOT/[GROUP/]RESOURCE/[NAMESPACE/]NAME`. Keys in this folder are latin1 strings. */

/** The prefixes to delete in order to reset a cluster. */
export const resetPrefixPresets = {
  openshift: ['/openshift.io', '/kubernetes.io'],
  kubernetes: ['/registry/'],
} as const;

/** A root is the API server's `--etcd-prefix`, with a trailing slash. */
export const defaultRegistryRoots: readonly string[] = ['/registry/', '/kubernetes.io/'];
export const defaultRegistryPrefixes: readonly string[] = defaultRegistryRoots.flatMap(registryPrefixesOf);

export const resourceNames = {
  namespace: 'namespaces',
  crd: 'apiextensions.k8s.io/customresourcedefinitions',
  service: 'services/specs',
  claim: 'persistentvolumeclaims',
  volume: 'persistentvolumes',
} as const;

/** An object whose deletion takes its contents with it. */
export interface CascadeTarget {
  readonly root: string;
  readonly kind: 'namespace' | 'crd';
  readonly name: string;
}

export interface ObjectPath {
  readonly key: string;
  readonly root: string;
  /** The prefix of all objects of the resource. */
  readonly resourcePrefix: string;
  /** Includes the group, if the key has one. */
  readonly resource: string;
  /** Empty for a cluster-scoped object. */
  readonly namespace: string;
  readonly name: string;
}

export function registryPrefixesOf(root: string): string[] {
  return root === '/kubernetes.io/' ? [root, '/openshift.io/'] : [root];
}

export function overlapsPrefixes(
  prefix: string,
  prefixes: readonly string[] = defaultRegistryPrefixes,
): boolean {
  return prefixes.some((each) => each.startsWith(prefix) || prefix.startsWith(each));
}

/** Recognizes a default root in any key, and a custom one in the keys that every cluster has. */
export function registryRootOf(key: string): string | undefined {
  return (
    /^(\/.*?\/)(masterleases\/[\d.:a-f]+$|leases\/kube-(system|node-lease)\/|apiextensions\.k8s\.io\/)/.exec(
      key,
    )?.[1] ?? defaultRegistryRoots.find((root) => key.startsWith(root))
  );
}

/** A group always has a dot. Services and OpenShift's OAuth and network resources also take two segments. */
const pathPattern = /^((?:(?:[^/.]+\.[^/]+|services|oauth|registry)\/)?[^/]+)\/(?:([^/]+)\/)?([^/]+)$/;

export function parseObjectPath(key: string, root: string): ObjectPath | undefined {
  const prefix = registryPrefixesOf(root).find((each) => key.startsWith(each));
  const match = prefix && pathPattern.exec(key.slice(prefix.length));
  if (!match) return undefined;
  const [, resource = '', namespace = '', name = ''] = match;
  return { key, root, resourcePrefix: `${prefix}${resource}/`, resource, namespace, name };
}

/** Whether the key is in the registry, but has an unknown layout. */
export function isUnparsedKey(key: string, root: string): boolean {
  return (
    registryPrefixesOf(root).some((each) => key.startsWith(each)) && parseObjectPath(key, root) === undefined
  );
}

/** Corrects a prefix under `nodes`, which Kubernetes stores as `minions`. Returns undefined for any other. */
export function storedNodePrefix(prefix: string): string | undefined {
  const root = defaultRegistryRoots.find((each) => `${prefix}/`.startsWith(`${each}nodes/`));
  return root && prefix.replace(`${root}nodes`, `${root}minions`);
}

export function cascadeTargetKey({ root, kind, name }: CascadeTarget): string {
  return `${root}${resourceNames[kind]}/${name}`;
}

export function cascadeTargetAt({ root, resource, name }: ObjectPath): CascadeTarget | undefined {
  if (resource === resourceNames.namespace) return { root, kind: 'namespace', name };
  return resource === resourceNames.crd ? { root, kind: 'crd', name } : undefined;
}

/** Returns the Namespace and the CRD without which the object cannot exist. */
export function namespaceAndCrdOf({ root, resource, namespace }: ObjectPath): CascadeTarget[] {
  const [group = '', plural] = resource.split('/');
  const containers: CascadeTarget[] = namespace === '' ? [] : [{ root, kind: 'namespace', name: namespace }];
  if (group.includes('.') && !/^api(extensions|registration)\.k8s\.io$/.test(group))
    containers.push({ root, kind: 'crd', name: `${plural}.${group}` });
  return containers;
}

export function keyDirectoryOf(key: string): string {
  return key.slice(0, key.lastIndexOf('/') + 1);
}

/** The prefix of the objects that one program is likely to create and delete. CI often has a namespace for each Pod. */
export function siblingPrefixOf({ key, resource, resourcePrefix }: ObjectPath): string {
  return resource === 'pods' ? resourcePrefix : keyDirectoryOf(key);
}

export function isEventKey(key: string): boolean {
  return defaultRegistryRoots.some((root) => key.startsWith(`${root}events/`));
}

/** Whether a healthy cluster makes this change all the time. */
export function isRoutineChange({ resource }: ObjectPath, operation: string): boolean {
  if (['events', 'masterleases', 'peerserverleases'].includes(resource)) return true;
  return operation === 'update' && (resource === 'leases' || resource === 'ranges');
}

export function invalidNameReason({ kind, name }: Omit<CascadeTarget, 'root'>): string | undefined {
  if (kind === 'namespace')
    return /^[a-z\d][a-z\d-]{0,62}$/.test(name)
      ? undefined
      : 'a name of lowercase letters, digits and hyphens';
  const isValid = name.length <= 253 && /^[a-z\d][a-z\d-]*(\.[a-z\d-]+){2,}$/.test(name);
  return isValid ? undefined : 'PLURAL.GROUP, such as certificates.cert-manager.io';
}

/** Recognizes the Secret or ConfigMap in which Helm records one version of a release, even if it is encrypted. */
export function helmReleaseAt({
  namespace,
  name,
}: ObjectPath): { readonly release: string; readonly version: number } | undefined {
  const match = /^sh\.helm\.release\.v1\.(.+)\.v(\d+)$/.exec(name);
  return match === null ? undefined : { release: `${namespace}/${match[1]}`, version: Number(match[2]) };
}

/** Whether controllers delete such objects by themselves. `isOwned` is true if an owner still exists. */
export function isRoutineDeletion({ resource }: ObjectPath, isOwned: boolean): boolean {
  return temporaryResources.includes(resource) || (isOwned && generatedResources.includes(resource));
}

const temporaryResources = ['leases', 'certificatesigningrequests', 'volumeattachments', 'ipaddresses'];
const generatedResources = ['pods', 'replicasets', 'endpointslices', 'controllerrevisions', 'jobs'];

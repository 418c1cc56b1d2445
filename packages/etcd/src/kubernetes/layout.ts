/** Where Kubernetes stores its objects: `ROOT/[GROUP/]RESOURCE/[NAMESPACE/]NAME`. Keys in this folder are latin1 strings. */

/** The prefixes to delete in order to reset a cluster. */
export const presets = {
  openshift: ['/openshift.io', '/kubernetes.io'],
  kubernetes: ['/registry/'],
} as const;

/** A root is the API server's `--etcd-prefix`, with a trailing slash. */
export const defaultRoots: readonly string[] = ['/registry/', '/kubernetes.io/'];
export const defaultPrefixes: readonly string[] = defaultRoots.flatMap(prefixesOf);

export const resources = {
  namespace: 'namespaces',
  crd: 'apiextensions.k8s.io/customresourcedefinitions',
  service: 'services/specs',
  claim: 'persistentvolumeclaims',
  volume: 'persistentvolumes',
} as const;

/** An object whose deletion takes its contents with it. */
export interface Target {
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

export function prefixesOf(root: string): string[] {
  return root === '/kubernetes.io/' ? [root, '/openshift.io/'] : [root];
}

export function overlaps(prefix: string, prefixes: readonly string[] = defaultPrefixes): boolean {
  return prefixes.some((each) => each.startsWith(prefix) || prefix.startsWith(each));
}

/** Recognizes a default root in any key, and a custom one in the keys that every cluster has. */
export function rootOf(key: string): string | undefined {
  return (
    /^(\/.*?\/)(masterleases\/[\d.:a-f]+$|leases\/kube-(system|node-lease)\/|apiextensions\.k8s\.io\/)/.exec(
      key,
    )?.[1] ?? defaultRoots.find((root) => key.startsWith(root))
  );
}

/** A group always has a dot. Services and OpenShift's OAuth resources also take two segments. */
const pathPattern = /^((?:(?:[^/.]+\.[^/]+|services|oauth)\/)?[^/]+)\/(?:([^/]+)\/)?([^/]+)$/;

export function parsePath(key: string, root: string): ObjectPath | undefined {
  const prefix = prefixesOf(root).find((each) => key.startsWith(each));
  const match = prefix && pathPattern.exec(key.slice(prefix.length));
  if (!match) return undefined;
  const [, resource = '', namespace = '', name = ''] = match;
  return { key, root, resourcePrefix: `${prefix}${resource}/`, resource, namespace, name };
}

export function targetKey({ root, kind, name }: Target): string {
  return `${root}${resources[kind]}/${name}`;
}

export function targetAt({ root, resource, name }: ObjectPath): Target | undefined {
  if (resource === resources.namespace) return { root, kind: 'namespace', name };
  return resource === resources.crd ? { root, kind: 'crd', name } : undefined;
}

/** Returns the Namespace and the CRD without which the object cannot exist. */
export function containersOf({ root, resource, namespace }: ObjectPath): Target[] {
  const [group = '', plural] = resource.split('/');
  const containers: Target[] = namespace === '' ? [] : [{ root, kind: 'namespace', name: namespace }];
  if (group.includes('.') && !/^api(extensions|registration)\.k8s\.io$/.test(group))
    containers.push({ root, kind: 'crd', name: `${plural}.${group}` });
  return containers;
}

export function directoryOf(key: string): string {
  return key.slice(0, key.lastIndexOf('/') + 1);
}

export function isEvent(key: string): boolean {
  return defaultRoots.some((root) => key.startsWith(`${root}events/`));
}

/** Whether a healthy cluster makes this change all the time. */
export function isRoutine({ resource }: ObjectPath, operation: string): boolean {
  if (resource === 'events' || resource === 'masterleases') return true;
  return operation === 'update' && (resource === 'leases' || resource === 'ranges');
}

export function invalidNameReason({ kind, name }: Omit<Target, 'root'>): string | undefined {
  if (kind === 'namespace')
    return /^[a-z\d][a-z\d-]{0,62}$/.test(name)
      ? undefined
      : 'a name of lowercase letters, digits and hyphens';
  const isValid = name.length <= 253 && /^[a-z\d][a-z\d-]*(\.[a-z\d-]+){2,}$/.test(name);
  return isValid ? undefined : 'PLURAL.GROUP, such as certificates.cert-manager.io';
}

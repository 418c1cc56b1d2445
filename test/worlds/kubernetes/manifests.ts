/** Kubernetes objects for the undo tests. */
export const password = 'correct-horse-battery';

/** @param metadata and `body` are the contents of YAML flow mappings */
export function manifest(type: string, metadata: string, body = ''): string {
  const [kind, apiVersion = 'v1'] = type.split(' ');
  return `{ apiVersion: ${apiVersion}, kind: ${kind}, metadata: { ${metadata} }, ${body} }`;
}

export function crdManifest(kind: string): string {
  const plural = `${kind.toLowerCase()}s`;
  const schema = 'schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }';
  return manifest(
    'CustomResourceDefinition apiextensions.k8s.io/v1',
    `name: ${plural}.example.com`,
    `spec: { group: example.com, scope: Namespaced, names: { kind: ${kind}, plural: ${plural} },
      versions: [{ name: v1, served: true, storage: true, ${schema} }] }`,
  );
}

export function deploymentManifest(metadata: string): string {
  return manifest('Deployment apps/v1', metadata, `spec: { ${podsOf('web')} }`);
}

export function secretManifest(metadata: string): string {
  return manifest('Secret', metadata, `stringData: { password: ${password} }`);
}

export function serviceManifest(metadata: string, nodePort?: number): string {
  const type = nodePort === undefined ? 'ClusterIP' : 'NodePort';
  return manifest(
    'Service',
    metadata,
    `spec: { type: ${type}, selector: { app: web }, ports: [{ port: 80, nodePort: ${nodePort ?? 0} }] }`,
  );
}

export function volumeManifest(name: string): string {
  const spec = `storageClassName: ${name}, accessModes: [ReadWriteOnce], capacity: { storage: 1Gi }, hostPath: { path: /data }`;
  return manifest(
    'PersistentVolume',
    `name: ${name}`,
    `spec: { ${spec}, persistentVolumeReclaimPolicy: Retain }`,
  );
}

export function claimManifest(metadata: string, volumeName: string): string {
  return manifest('PersistentVolumeClaim', metadata, volumeClaimSpec(volumeName));
}

function volumeClaimSpec(volumeName: string): string {
  return `spec: { storageClassName: ${volumeName}, accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }`;
}

export function statefulSetManifest(metadata: string, volumeName: string, whenDeleted = 'Retain'): string {
  const policy = `persistentVolumeClaimRetentionPolicy: { whenDeleted: ${whenDeleted} }`;
  const claims = `volumeClaimTemplates: [{ metadata: { name: data }, ${volumeClaimSpec(volumeName)} }]`;
  return manifest('StatefulSet apps/v1', metadata, `spec: { ${podsOf('db')}, ${claims}, ${policy} }`);
}

export function clusterRoleManifests(name: string): string[] {
  const group = 'rbac.authorization.k8s.io';
  return [
    manifest(
      `ClusterRole ${group}/v1`,
      `name: "${name}"`,
      'rules: [{ apiGroups: [""], resources: [pods], verbs: [get] }]',
    ),
    manifest(
      `ClusterRoleBinding ${group}/v1`,
      `name: "${name}"`,
      `roleRef: { apiGroup: ${group}, kind: ClusterRole, name: "${name}" }`,
    ),
  ];
}

function podsOf(app: string): string {
  return `selector: { matchLabels: { app: ${app} } },
    template: { metadata: { labels: { app: ${app} } }, spec: { containers: [{ name: main, image: pause }] } }`;
}

/** The applications that the undo tests delete. Each has its own namespace, so that a failure affects only one test. */
import type { RunningProgram } from '../../support/index.js';
import type { ControlPlane } from './control-plane.js';
import {
  claimManifest,
  clusterRoleManifests,
  crdManifest,
  deploymentManifest,
  manifest,
  secretManifest,
  serviceManifest,
  statefulSetManifest,
  volumeManifest,
} from './manifests.js';

export const teams = ['team-a', 'team-b', 'team-c', 'team-d'];
/** Helm stores a release in Secrets, which are encrypted here, or in ConfigMaps, which are not. */
export const helmDrivers = ['secret', 'configmap'];

const helmNamespaces = helmDrivers.map((driver) => `helm-${driver}`);
const namespaces = [
  'shop',
  'bank',
  'stuck',
  'blog',
  'queue',
  'edge',
  'monitoring',
  'gitops',
  'files',
  'busy',
  'ci',
  'vault',
  ...teams,
  ...helmNamespaces,
];

const shop = [
  volumeManifest('retained'),
  volumeManifest('scratch'),
  deploymentManifest('namespace: shop, name: web'),
  statefulSetManifest('namespace: shop, name: db', 'retained'),
  claimManifest('namespace: shop, name: cache', 'scratch'),
  serviceManifest('namespace: shop, name: web', 30080),
  serviceManifest('namespace: shop, name: admin', 30081),
  secretManifest('namespace: shop, name: login'),
  manifest('Widget example.com/v1', 'namespace: shop, name: blue'),
];

const monitoringCrds = [crdManifest('Alert'), crdManifest('Probe')];
const monitoring = [
  ...clusterRoleManifests('monitoring'),
  volumeManifest('metrics'),
  claimManifest('namespace: monitoring, name: metrics', 'metrics'),
  manifest('ServiceAccount', 'namespace: monitoring, name: operator'),
  secretManifest('namespace: monitoring, name: operator'),
  deploymentManifest('namespace: monitoring, name: operator'),
  serviceManifest('namespace: monitoring, name: operator'),
  manifest('Alert example.com/v1', 'namespace: monitoring, name: disk'),
];

/** Only a Pod on a Node keeps a deleted claim terminating. */
const files = [
  manifest('Node', 'name: worker'),
  volumeManifest('uploads'),
  claimManifest('namespace: files, name: uploads', 'uploads'),
  manifest(
    'Pod',
    'namespace: files, name: server',
    `spec: { nodeName: worker, tolerations: [{ operator: Exists }], containers: [{ name: main, image: pause }],
      volumes: [{ name: data, persistentVolumeClaim: { claimName: uploads } }] }`,
  ),
];

const others = [
  manifest('Database example.com/v1', 'namespace: bank, name: ledger'),
  manifest('Probe example.com/v1', 'namespace: monitoring, name: not-in-the-file'),
  manifest('ConfigMap', 'namespace: stuck, name: guarded, finalizers: [example.com/cleanup]'),
  volumeManifest('broker'),
  statefulSetManifest('namespace: queue, name: broker', 'broker', 'Delete'),
  serviceManifest('namespace: edge, name: gateway'),
  secretManifest('name: other'),
  ...clusterRoleManifests('revoked'),
  secretManifest('namespace: vault, name: guarded, finalizers: [example.com/cleanup]'),
  manifest('ConfigMap', 'namespace: vault, name: settings'),
  ...helmNamespaces.map(volumeManifest),
  ...['stuck', 'blog', 'busy', ...teams].map((name) => deploymentManifest(`namespace: ${name}, name: web`)),
  ...['default', ...teams, ...helmNamespaces].map((name) =>
    secretManifest(`namespace: ${name}, name: leaked`),
  ),
  ...Array.from({ length: 250 }, (_, at) => serviceManifest(`namespace: team-a, name: api-${at}`)),
];

const gitops = [
  manifest('ConfigMap', 'name: kept, labels: { source: git }'),
  ...[deploymentManifest, serviceManifest, secretManifest].map((of) =>
    of('name: api, labels: { source: git }'),
  ),
];

const chart = [
  ...clusterRoleManifests('{{ .Release.Namespace }}'),
  manifest('ServiceAccount', 'name: wiki'),
  manifest('ConfigMap', 'name: wiki', 'data: { version: "{{ .Release.Revision }}" }'),
  secretManifest('name: wiki'),
  claimManifest('name: wiki', '{{ .Release.Namespace }}'),
  deploymentManifest('name: wiki'),
  serviceManifest('name: wiki'),
  // Helm updates its record once more for a hook.
  manifest('Role rbac.authorization.k8s.io/v1', 'name: hook, annotations: { helm.sh/hook: pre-delete }'),
];

/** Also starts the controllers, after the CRDs, which the garbage collector would otherwise discover only after 30 s. */
export async function installApplications(plane: ControlPlane): Promise<void> {
  plane.write('monitoring.yaml', [...monitoringCrds, ...monitoring]);
  plane.write('complete.yaml', gitops);
  plane.write('truncated.yaml', gitops.slice(0, 1));
  plane.write('chart/Chart.yaml', ['{ apiVersion: v2, name: wiki, version: 1.0.0 }']);
  plane.write('chart/templates/all.yaml', chart);
  plane.write('legacy/Chart.yaml', ['{ apiVersion: v2, name: legacy, version: 1.0.0 }']);
  plane.write('legacy/templates/all.yaml', [
    manifest('ConfigMap', 'name: legacy, finalizers: [example.com/cleanup]'),
  ]);
  await plane.must('helm install legacy ./legacy -n legacy --create-namespace');
  await plane.encryptSecrets();
  await plane.create([
    crdManifest('Widget'),
    crdManifest('Database'),
    crdManifest('Handle'),
    ...monitoringCrds,
    ...namespaces.map((name) => manifest('Namespace', `name: ${name}`)),
  ]);
  await plane.eventually('kubectl get handles,widgets,databases,alerts,probes');
  plane.startControllers();
  await plane.create([...shop, ...monitoring, ...others]);
  await plane.eventually('kubectl get sa default -n files');
  const widget = await ownedBy(plane, 'Widget', 'shop', 'blue');
  const database = await ownedBy(plane, 'Database', 'bank', 'ledger');
  await plane.create([
    ...files,
    deploymentManifest(`name: blue, ${widget}`),
    secretManifest(`name: blue, ${widget}`),
    secretManifest(`name: ledger, ${database}`),
    manifest('ConfigMap', `name: ledger, ${database}`),
  ]);
  await plane.must('kubectl apply --validate=false -n gitops -f complete.yaml');
  for (const driver of helmDrivers)
    await plane.must(`export HELM_DRIVER=${driver} HELM_NAMESPACE=helm-${driver}
      helm install wiki ./chart; helm upgrade wiki ./chart`);
  await plane.eventually('[ $(kubectl get pvc -A | grep -c Bound) = 7 ]');
}

/**
 * Rolls out a Deployment and runs Jobs in the namespace `busy`, until it is killed. Without a kubelet, a Job finishes
 * only by its deadline, and a rollout completes, and prunes its old ReplicaSets, only at zero replicas.
 */
export function startRoutineWork(plane: ControlPlane): RunningProgram {
  const job = JSON.stringify({
    metadata: { generateName: 'report-' },
    spec: {
      activeDeadlineSeconds: 1,
      ttlSecondsAfterFinished: 0,
      template: { spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'pause' }] } },
    },
  });
  return plane.spawn(`n=0; while sleep 2; do
    n=$((n + 1))
    api /apis/batch/v1/namespaces/busy/jobs -o /dev/null -d '${job}' || true
    kubectl patch deploy web -n busy -p "spec: { replicas: $((n % 3)), revisionHistoryLimit: 0,
      template: { metadata: { labels: { version: v$n } } } }" || true
  done`);
}

/** Replaces a Pod and a custom resource without owners in the namespace `ci` every 2 s, like a CI system and a network plugin. */
export function startTurnover(plane: ControlPlane): RunningProgram {
  const pods = '/api/v1/namespaces/ci/pods';
  const handles = '/apis/example.com/v1/namespaces/ci/handles';
  const metadata = `"metadata":{"name":"run-'$n'"}`;
  return plane.spawn(`set +e; n=0; while sleep 2; do
    n=$((n + 1))
    api ${pods} -d '{${metadata},"spec":{"containers":[{"name":"main","image":"pause"}]}}'
    api ${handles} -d '{${metadata},"apiVersion":"example.com/v1","kind":"Handle"}'
    for path in ${pods} ${handles}; do api $path/run-$((n - 1)) -X DELETE; done
  done > /dev/null 2>&1`);
}

async function ownedBy(plane: ControlPlane, kind: string, namespace: string, name: string): Promise<string> {
  const uid = await plane.output(`kubectl get ${kind} -n ${namespace} ${name} -o jsonpath={.metadata.uid}`);
  return `namespace: ${namespace}, ownerReferences: [{ apiVersion: example.com/v1, kind: ${kind}, name: ${name}, uid: ${uid} }]`;
}

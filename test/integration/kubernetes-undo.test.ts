/** Undoes deletions under a real API server and the controller manager that carried them out. The tests run in order. */
import { beforeAll, describe, expect, test } from 'vitest';
import { expectExit, sleep } from '../support/index.js';
import { needs } from '../tools/needs.js';
import { ControlPlane } from '../worlds/kubernetes/control-plane.js';
import {
  crdManifest,
  deploymentManifest,
  manifest,
  password,
  secretManifest,
  serviceManifest,
  statefulSetManifest,
  volumeClaimSpec,
  volumeManifest,
} from '../worlds/kubernetes/manifests.js';

let plane: ControlPlane;
const before: Record<string, string[]> = {};
const columns =
  'K:.kind,N:.metadata.name,U:.metadata.uid,O:.metadata.ownerReferences[*].uid,D:.metadata.deletionTimestamp,V:.data.password';
const expireLease = `kubectl patch -n kube-system lease kube-controller-manager -p '{"spec":{"leaseDurationSeconds":1}}'`;
const output = async (script: string) => (await plane.must(script)).stdout;
const compact = () => plane.must('coordinator compact --yes');
const logOf = async (args: string) =>
  JSON.parse(await output(`coordinator data log ${args} -o json`)).changes;

async function objectsIn(namespace: string) {
  const kinds = 'deploy,rs,sts,controllerrevisions,pvc,svc,secret,cm,sa,widgets,databases';
  const listed = await output(
    `kubectl get ${kinds} -n ${namespace} --no-headers -o 'custom-columns=${columns}'`,
  );
  return listed.replace(/ +/g, ' ').trim().split('\n');
}

async function ownedBy(kind: string, namespace: string, name: string) {
  const uid = await output(`kubectl get ${kind} -n ${namespace} ${name} -o jsonpath={.metadata.uid}`);
  return `namespace: ${namespace}, ownerReferences: [{ apiVersion: example.com/v1, kind: ${kind}, name: ${name}, uid: ${uid} }]`;
}

async function pasteUndo(subject: string, prefix = '/registry/') {
  const log = await plane.must(`coordinator data log ${prefix}`);
  expect(log.stderr).toContain(`to undo the delete of ${subject}`);
  const [, command] = new RegExp(`^to undo the delete of ${subject} [^:]+: (.*)$`, 'm').exec(log.stderr)!;
  const { stdout, stderr } = await plane.must(`${command} --yes`);
  return (stderr + stdout).replace(/ +/g, ' ');
}

describe.runIf(needs('root', 'kube-apiserver', 'kube-controller-manager', 'kubectl'))('Kubernetes', () => {
  beforeAll(async () => {
    plane = new ControlPlane();
    await plane.start();
    const namespaces = ['shop', 'bank', 'stuck'].map((name) => manifest('Namespace', `name: ${name}`));
    await plane.create([crdManifest('Widget'), crdManifest('Database'), ...namespaces]);
    await plane.eventually('kubectl get widgets,databases');
    plane.startControllers();
    await plane.create([
      volumeManifest('retained'),
      volumeManifest('scratch'),
      deploymentManifest('namespace: shop, name: web'),
      statefulSetManifest('namespace: shop, name: db', 'retained'),
      manifest('PersistentVolumeClaim', 'namespace: shop, name: cache', volumeClaimSpec('scratch')),
      serviceManifest('namespace: shop, name: web', 30080),
      serviceManifest('namespace: shop, name: admin', 30081),
      secretManifest('namespace: shop, name: login'),
      manifest('Widget example.com/v1', 'namespace: shop, name: blue'),
      manifest('Database example.com/v1', 'namespace: bank, name: ledger'),
      secretManifest('name: leaked'),
      secretManifest('name: other'),
      manifest('ConfigMap', 'namespace: bank, name: obsolete'),
      manifest('ConfigMap', 'namespace: stuck, name: guarded, finalizers: [example.com/cleanup]'),
      deploymentManifest('namespace: stuck, name: web'),
    ]);
    const widget = await ownedBy('Widget', 'shop', 'blue');
    const database = await ownedBy('Database', 'bank', 'ledger');
    await plane.create([
      deploymentManifest(`name: blue, ${widget}`),
      secretManifest(`name: blue, ${widget}`),
      secretManifest(`name: ledger, ${database}`),
      manifest('ConfigMap', `name: ledger, ${database}`),
    ]);
    await plane.eventually('[ $(kubectl get pvc,pods -A | grep -cE "Bound|^[a-z]+ +pod/") = 6 ]');
    for (const namespace of ['shop', 'bank', 'stuck'])
      before[namespace] = (await objectsIn(namespace)).filter((line) => !/ (admin|obsolete) /.test(line));
  });

  test('the printed undo restores a namespace after a compaction, and says what cannot come back', async () => {
    await plane.must(`kubectl delete ns shop --wait=false; kubectl delete secret leaked
      kubectl wait --for=delete ns/shop --timeout=4m; kubectl delete pv scratch`);
    await plane.create([serviceManifest('name: squatter', 30081)]);
    const changes = await logOf('/registry/');
    const deletes = changes.filter(({ operation }: { operation: string }) => operation === 'delete');
    expect(deletes).toMatchObject([
      { key: '/registry/secrets/default/leaked' },
      { key: '/registry/namespaces/shop', cascade: { kind: 'namespace', name: 'shop' } },
      { key: '/registry/persistentvolumes/scratch' },
    ]);
    expect(JSON.stringify(changes)).not.toMatch(/\/events\/|"update","key":"\/registry\/leases/);
    expect(await logOf('/registry/leases/ --limit 1')).toMatchObject([{ operation: 'update' }]);
    await compact();

    const printed = await pasteUndo('namespace shop');
    expect(printed).toContain('restore deployment.apps 2 blue, web');
    expect(printed).toContain('restore secret 2 blue, login');
    expect(printed).toMatch(/skip pod 3 .* its controller creates it again/);
    expect(printed).toContain('service admin: default/squatter has node port 30081');
    expect(printed).toContain('cache: volume scratch was deleted');
    expect(printed).not.toMatch(new RegExp(`${password}|volume retained`));
    expect(await objectsIn('shop')).toEqual(before.shop);
  });

  test('the printed undo restores the objects of a CRD that was installed again, and their dependents', async () => {
    await plane.must(`kubectl delete crd databases.example.com; kubectl delete -n bank cm obsolete
      kubectl wait -n bank --for=delete secret/ledger cm/ledger --timeout=4m`);
    await plane.create([crdManifest('Database')]);
    await compact();
    const printed = await pasteUndo('crd databases.example.com');
    expect(printed).toMatch(/keep customresourcedefinition\S+ 1 databases.example.com created again/);
    expect(printed).toContain('3 objects restored');
    expect(await objectsIn('bank')).toEqual(before.bank);
  });

  test('--crd alone finds the latest deletion, and restores the CRD too', async () => {
    await plane.must(`kubectl delete crd databases.example.com
      kubectl wait -n bank --for=delete secret/ledger cm/ledger --timeout=4m`);
    expect(await output('coordinator data restore --crd databases.example.com --yes')).toContain(
      '4 objects restored',
    );
  });

  test.each(['history', 'archive'])(
    'an object with a finalizer returns from the %s without its deletionTimestamp',
    async (name) => {
      await plane.create([manifest('PersistentVolumeClaim', `name: ${name}`, volumeClaimSpec('none'))]);
      await plane.must(`kubectl delete pvc ${name}`);
      if (name === 'archive') await compact();
      await pasteUndo('1 key', `/registry/persistentvolumeclaims/default/${name}`);
      expect(await output(`kubectl get pvc ${name} -o yaml`)).not.toContain('deletionTimestamp');
    },
  );

  test('an undo fails until an object that was marked before a compaction is restored as advised', async () => {
    await plane.create([
      manifest('ConfigMap', 'name: pair-guarded, finalizers: [example.com/cleanup]'),
      manifest('ConfigMap', 'name: pair-plain'),
    ]);
    const prefix = '/registry/configmaps/default/pair-';
    // The advice names a whole second, which must be after the creation.
    await plane.eventually(
      `coordinator data restore ${prefix}guarded --until @$(($(date +%s) - 2)) --dry-run`,
    );
    await plane.must('kubectl delete cm pair-guarded --wait=false');
    await compact();
    await plane.must(`kubectl delete cm pair-plain
      kubectl patch cm pair-guarded -p '{"metadata":{"finalizers":null}}'`);
    const [{ revision: first }] = await logOf(`${prefix}plain --limit 1`);
    const [{ revision: last }] = await logOf(`${prefix}guarded --limit 1`);
    const undo = `coordinator data restore ${prefix} --deleted ${first}-${last} --yes`;
    const partial = await plane.run(undo);
    expectExit(partial, 1);
    expect(partial.stdout).toMatch(/1 key restored.*; 1 skipped/);
    const rerun = await plane.run(`${undo} -o json`);
    expectExit(rerun, 1);
    expect(JSON.parse(rerun.stdout)).toMatchObject({ outcome: 'incomplete', compactedObjects: 1 });
    await plane.must(`${/^ +(.*) --dry-run$/m.exec(rerun.stderr)![1]} --yes`);
    expect(await output(undo)).toContain('nothing to restore');
    expect(await output('kubectl get cm pair-guarded pair-plain -o yaml')).not.toContain('deletionTimestamp');
  });

  test('a minute later, the UIDs match, the claim is Bound, the Pods exist, and other deletions stand', async () => {
    const minute = sleep(60_000);
    expectExit(
      await plane.run('coordinator data restore --namespace shopp --yes'),
      1,
      'found no deletion of namespace shopp',
    );
    expect(await output('coordinator data restore --namespace shop --yes')).toContain('nothing to restore');
    await minute;
    for (const namespace of ['shop', 'bank']) expect(await objectsIn(namespace)).toEqual(before[namespace]);
    expect(await output('kubectl get pvc -n shop')).toMatch(/cache +Lost.*\ndata-db-0 +Bound +retained/);
    expect(await output('kubectl get pv retained; kubectl get ns shop')).toMatch(/Bound.*Active/s);
    expect((await output('kubectl get pods -n shop -o name')).trim().split('\n')).toHaveLength(3);
    expectExit(await plane.run('kubectl get secret leaked'), 1, 'NotFound');
  });

  test('the controllers work after a whole restore --until', async () => {
    await plane.must('kubectl delete secret login -n shop');
    const [{ revision }] = await logOf('/registry/secrets/shop/login --limit 1');
    await plane.must(`coordinator restore --until ${revision - 1} --yes --confirm playground`);
    await plane.eventually('kubectl scale deploy web -n shop --replicas=3');
    await plane.eventually('[ $(kubectl get pods -n shop | grep -c ^web-) = 3 ]');
    expect(await objectsIn('shop')).toEqual(before.shop);
  });

  test('a whole restore keeps the dependents of a deleted owner if the controller manager is stopped as advised', async () => {
    await plane.must(`coordinator snapshot save before.db
      kubectl delete deploy web -n shop --cascade=foreground --timeout=4m`);
    await plane.stopControllers();
    const restored = await plane.run('coordinator restore before.db --yes --confirm playground');
    expectExit(restored, 0, 'warning: stop kube-controller-manager');
    await plane.eventually('kubectl scale deploy web -n shop --replicas=4');
    await plane.eventually(expireLease);
    plane.startControllers();
    await plane.eventually('[ $(kubectl get pods -n shop | grep -c ^web-) = 4 ]');
    expect(await objectsIn('shop')).toEqual(before.shop);
  });

  test('a namespace that is stuck terminating is restored only while the controller manager is stopped', async () => {
    const command = 'coordinator data restore --namespace stuck --yes';
    await plane.must('kubectl delete ns stuck --wait=false');
    await plane.eventually('kubectl get ns stuck -o yaml | grep SomeFinalizersRemain');
    expectExit(await plane.run(command), 6, 'the Kubernetes controller manager is running');
    await plane.stopControllers();
    await plane.must(expireLease);
    expectExit(await plane.run(command), 0, 'start kube-controller-manager again');
    plane.startControllers();
    await plane.eventually('kubectl get pods -n stuck | grep ^web-');
    expect(await objectsIn('stuck')).toEqual(before.stuck);
  });
});

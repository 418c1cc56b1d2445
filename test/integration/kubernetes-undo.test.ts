/** Undoes deletions under a real API server and the controller manager that carried them out. The tests run in order. */
import { beforeAll, describe, expect, test } from 'vitest';
import { expectExit, type RunningProgram, sleep } from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import { testSampler } from '../support/test-sampler.js';
import { needs } from '../tools/needs.js';
import { waitMs } from '../worlds/history/archived-cluster.js';
import {
  helmDrivers,
  installApplications,
  startRoutineWork,
  teams,
} from '../worlds/kubernetes/applications.js';
import { ControlPlane } from '../worlds/kubernetes/control-plane.js';
import { crdManifest, manifest, password, serviceManifest } from '../worlds/kubernetes/manifests.js';

const sampledTest = testSampler(6);

/** `data log` joins deletions that are up to 5 s apart, and samples the time. */
const separationMs = 8_000;
/** The garbage collector discovers resources every 30 s. */
const discoveryMs = 35_000;
const namespacedKinds = 'deploy,rs,sts,controllerrevisions,pvc,svc,secret,cm,sa,widgets,databases';
const columns =
  'K:.kind,N:.metadata.name,U:.metadata.uid,O:.metadata.ownerReferences[*].uid,D:.metadata.deletionTimestamp,V:.data.password';
const expireLease = `kubectl patch -n kube-system lease kube-controller-manager -p '{"spec":{"leaseDurationSeconds":1}}'`;

let plane: ControlPlane;
let routineWork: RunningProgram;
let separation: Promise<unknown> | undefined;
let discovery: Promise<unknown> | undefined;
const before = new Map<string, { kinds: string; objects: string[] }>();
const output = (script: string) => plane.output(script);
const lines = async (script: string) =>
  (await output(script)).replace(/ +/g, ' ').split('\n').filter(Boolean);
const compact = () => plane.must('coordinator compact --yes');
const list = (namespace: string, kinds: string, fields = columns) =>
  lines(`kubectl get ${kinds} -n ${namespace} --no-headers -o 'custom-columns=${fields}'`);

/** Omits the Service `admin`, which loses its node port. */
async function remember(namespace: string, ...otherKinds: string[]) {
  const kinds = [namespacedKinds, ...otherKinds].join();
  const objects = (await list(namespace, kinds)).filter((line) => !line.startsWith('Service admin '));
  before.set(namespace, { kinds, objects });
}

/** Waits until the controllers have acted on every object, and then compares the UIDs, owners and passwords. */
async function expectRestored(namespace: string) {
  const unreconciled = async () => {
    const fields = 'K:.kind,N:.metadata.name,U:.metadata.uid';
    const found = await list(namespace, 'svc,endpoints,endpointslices,deploy,sts,pods', fields);
    const has = (start: string) => found.some((line) => line.startsWith(start));
    return found.filter((line) => {
      const [kind, name] = line.split(' ');
      if (kind === 'Service') return !has(`Endpoints ${name} `) || !has(`EndpointSlice ${name}-`);
      return (kind === 'Deployment' || kind === 'StatefulSet') && !has(`Pod ${name}-`);
    });
  };
  await expect.poll(unreconciled, { timeout: waitMs, interval: 1_000 }).toEqual([]);
  const { kinds, objects } = before.get(namespace)!;
  expect(await list(namespace, kinds)).toEqual(objects);
}

/** @returns a revision before the deletion */
async function deleteSeparately(script: string) {
  await separation;
  const revision = await plane.revision();
  const outcome = await plane.run(script);
  separation = sleep(separationMs);
  expectExit(outcome, 0);
  return revision;
}

/** Expects exactly one delete in `data log` after the revision, and runs its undo. */
async function pasteUndo(after: number, subject: string | RegExp, flags = '') {
  const log = await plane.must('coordinator data log /registry/');
  const rows = [...log.stdout.matchAll(/^\S* +(\d+)\S* +delete +\S+ +(.*)$/gm)].filter(
    ([, revision]) => Number(revision) > after,
  );
  expect
    .soft(
      rows.map((row) => row[2]),
      log.stdout,
    )
    .toEqual([expect.stringMatching(subject)]);
  expect(log.stdout).not.toMatch(/\/events\/|update .*\/registry\/leases/);
  const undo = new RegExp(`^to undo .* at revision ${rows[0]?.[1]}: (.*)$`, 'm');
  expect(log.stderr).toMatch(undo);
  const { stdout, stderr } = await plane.must(`${undo.exec(log.stderr)![1]} ${flags} --yes`);
  expect(stderr + stdout).not.toMatch(new RegExp(`${password}|busy/`));
  return (stderr + stdout).replace(/ +/g, ' ');
}

const untilGone = (objects: string) =>
  `while kubectl get ${objects} --ignore-not-found -o name | grep -q .; do sleep 0.5; done`;

const hasTools = needs('root', 'kube-apiserver', 'kube-controller-manager', 'kubectl', 'helm');

describe.runIf(hasTools)('Kubernetes', () => {
  beforeAll(async () => {
    plane = new ControlPlane();
    await plane.start();
    await installApplications(plane);
    routineWork = startRoutineWork(plane);
    await deleteSeparately(
      'kubectl delete secret -A --field-selector metadata.name=leaked,metadata.namespace!=default',
    );
  });

  test('the printed undo restores the objects of a CRD that was installed again, and their dependents', async () => {
    await remember('bank');
    const revision = await deleteSeparately(`kubectl delete crd databases.example.com
      ${untilGone('-n bank secret/ledger cm/ledger')}`);
    await plane.create([crdManifest('Database')]);
    const printed = await pasteUndo(revision, /^crd\/databases.example.com/);
    expect(printed).toMatch(/keep customresourcedefinition\S+ 1 databases.example.com created again/);
    expect(printed).toContain('3 objects restored');
    await expectRestored('bank');
  });

  test('one undo reverts delete -f with CRDs and cluster roles', async () => {
    await remember('monitoring', 'alerts,probes,crd,clusterroles,clusterrolebindings');
    const revision = await deleteSeparately(`kubectl delete -f monitoring.yaml --ignore-not-found
      ${untilGone('-n monitoring rs,pods')}`);
    await pasteUndo(revision, /monitoring\/operator.* and \d more/);
    await expectRestored('monitoring');
  });

  test('one undo restores several namespaces, and each of 250 Services gets endpoints', async () => {
    for (const team of teams) await remember(team);
    const revision = await deleteSeparately(`kubectl delete ns ${teams.join(' ')} --timeout=4m`);
    await pasteUndo(revision, /^namespace\/team-a, /);
    // A resumed watch skips the remaining objects of a revision.
    expect(new Set(await list('team-a', 'svc', 'V:.metadata.resourceVersion')).size).toBe(250);
    for (const team of teams) await expectRestored(team);
  });

  const owners = [
    { what: 'a Deployment', root: 'deployment.apps/blog/web', dependents: 'rs,pods' },
    {
      what: 'a StatefulSet that owns its claim',
      root: 'statefulset.apps/queue/broker',
      dependents: 'pvc,pods,controllerrevisions',
    },
    { what: 'a Service', root: 'service/edge/gateway', dependents: 'endpointslices' },
  ];
  for (const { what, root, dependents } of owners)
    sampledTest(`one undo restores ${what} with its dependents`, async () => {
      const [kind, namespace, name] = root.split('/') as [string, string, string];
      await remember(namespace);
      const revision = await deleteSeparately(`kubectl delete ${kind} ${name} -n ${namespace}
      ${untilGone(`-n ${namespace} ${dependents}`)}`);
      await pasteUndo(revision, new RegExp(`^${root} \\(\\d+ objects\\)`));
      await expectRestored(namespace);
    });

  sampledTest('one undo reverts a prune', async () => {
    await remember('gitops');
    const revision =
      await deleteSeparately(`kubectl apply --validate=false -n gitops -f truncated.yaml --prune -l source=git
      ${untilGone('-n gitops rs,pods')}`);
    await pasteUndo(revision, /gitops\/api/);
    await expectRestored('gitops');
  });

  test.each(rotatingSample(helmDrivers, 2))(
    'helm upgrade works after the undo of helm uninstall, with records in a %s',
    async (driver) => {
      const namespace = `helm-${driver}`;
      const helm = `export HELM_DRIVER=${driver}; helm -n ${namespace}`;
      await remember(namespace, 'clusterroles,clusterrolebindings');
      const history = await output(`${helm} history wiki`);
      const revision = await deleteSeparately(
        `${helm} uninstall wiki; ${untilGone(`-n ${namespace} rs,pods,pvc`)}`,
      );
      await pasteUndo(revision, new RegExp(`^helm-release/${namespace}/wiki`));
      await expectRestored(namespace);
      expect(await output(`${helm} history wiki`)).toBe(history);
      await plane.must(`${helm} upgrade wiki ./chart`);
      expect(await output(`kubectl get cm wiki -n ${namespace} -o jsonpath={.data.version}`)).toBe('3');
    },
  );

  test('one undo saves a claim and a volume that are still terminating', async () => {
    await remember('files');
    const revision = await deleteSeparately('kubectl delete -n files pvc/uploads pv/uploads --wait=false');
    await pasteUndo(revision, /^persistentvolumeclaim\/files\/uploads.*\(2 objects, terminating\)/);
    await plane.must('kubectl delete pod server -n files --force');
    await expectRestored('files');
    expect(await output('kubectl get pv uploads')).toContain(' Bound ');
  });

  test('routine changes are listed under their own prefix', async () => {
    for (const resource of ['jobs', 'replicasets', 'pods'])
      expect(await output(`coordinator data log /registry/${resource}/busy/ --limit 200`)).toContain(
        ' delete ',
      );
    expect(await output('coordinator data log /registry/leases/ --limit 1')).toContain(' update ');
  });

  // After a compaction, every `data log` also replays the archive, so these tests follow the others.
  test('the printed undo with --only restores a namespace after a compaction, and says what cannot come back', async () => {
    await remember('shop');
    const revision = await deleteSeparately('kubectl delete ns/shop secret/leaked pv/scratch --timeout=4m');
    await plane.create([serviceManifest('name: squatter', 30081)]);
    const { changes } = JSON.parse(await output('coordinator data log /registry/namespaces/shop -o json'));
    expect(changes.at(-1)).toMatchObject({
      key: '/registry/namespaces/shop',
      cascade: { kind: 'namespace', name: 'shop' },
    });
    await compact();
    const printed = await pasteUndo(revision, /^namespace\/shop\b/, '--only namespace/shop');
    discovery = sleep(discoveryMs);
    await expectRestored('shop');
    expect(printed).toContain('secret/default/leaked not selected');
    expect(printed).toContain('restore deployment.apps 2 ');
    expect(printed).toContain('admin: default/squatter has node port 30081');
    expect(printed).toContain('cache: volume scratch was deleted');
    expect(printed).not.toContain('volume retained');
  });

  sampledTest('--crd alone finds the latest deletion in the archive, and restores the CRD too', async () => {
    await plane.must('kubectl create -n bank cm obsolete');
    await deleteSeparately(`kubectl delete -n bank crd/databases.example.com cm/obsolete
      ${untilGone('-n bank secret/ledger cm/ledger')}`);
    await compact();
    expect(await output('coordinator data restore --crd databases.example.com --yes')).toContain(
      '4 objects restored',
    );
    await expectRestored('bank');
  });

  sampledTest(
    'a prefix restore fails until an object that was marked before a compaction is restored as advised',
    async () => {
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
      const first = (await plane.revision()) + 1;
      await plane.must(`kubectl delete cm pair-plain
      kubectl patch cm pair-guarded -p '{"metadata":{"finalizers":null}}'`);
      const last = await plane.revision();
      const undo = `coordinator data restore ${prefix} --deleted ${first}-${last} --yes`;
      const partial = await plane.run(undo);
      expectExit(partial, 1);
      expect(partial.stdout).toMatch(/1 key restored.*; 1 skipped/);
      const rerun = await plane.run(`${undo} -o json`);
      expectExit(rerun, 1);
      expect(JSON.parse(rerun.stdout)).toMatchObject({ outcome: 'incomplete', compactedObjects: 1 });
      await plane.must(`${/^ +(.*) --dry-run$/m.exec(rerun.stderr)![1]} --yes`);
      expect(await output(undo)).toContain('nothing to restore');
      expect(await output('kubectl get cm pair-guarded pair-plain -o yaml')).not.toContain(
        'deletionTimestamp',
      );
    },
  );

  test('later, the UIDs still match, the claims are Bound, and intended deletions stand', async () => {
    routineWork.kill('SIGKILL');
    expectExit(
      await plane.run('coordinator data restore --namespace shopp --yes'),
      1,
      'found no deletion of namespace shopp',
    );
    expect(await output('coordinator data restore --namespace shop --yes')).toContain('nothing to restore');
    await discovery;
    for (const [namespace, { kinds, objects }] of before)
      expect
        .soft((await list(namespace, kinds)).filter((line) => !line.includes('.wiki.v3 ')))
        .toEqual(objects);
    await expect
      .poll(
        async () =>
          (await lines('kubectl get pv,pvc -A --no-headers')).filter((line) => !line.includes(' Bound ')),
        { timeout: waitMs, interval: 1_000 },
      )
      .toEqual([expect.stringContaining('cache Lost')]);
    expect(await output('kubectl get secrets -A')).not.toContain('leaked');
  });

  test('the controllers work after a whole restore --until', async () => {
    const revision = await plane.revision();
    await plane.must('kubectl delete secret login -n shop');
    await plane.must(`coordinator restore --until ${revision} --yes --confirm playground`);
    await plane.eventually('kubectl scale deploy web -n shop --replicas=3');
    await plane.eventually('[ $(kubectl get pods -n shop | grep -c ^web-) = 3 ]');
    await expectRestored('shop');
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
    await expectRestored('shop');
  });

  test('a namespace that is stuck terminating is restored only while the controller manager is stopped', async () => {
    const command = 'coordinator data restore --namespace stuck --yes';
    await remember('stuck');
    await plane.must('kubectl delete ns stuck --wait=false');
    await plane.eventually('kubectl get ns stuck -o yaml | grep SomeFinalizersRemain');
    expectExit(await plane.run(command), 6, 'the Kubernetes controller manager is running');
    await plane.stopControllers();
    await plane.must(expireLease);
    expectExit(await plane.run(command), 0, 'start kube-controller-manager again');
    plane.startControllers();
    await plane.eventually('kubectl get pods -n stuck | grep ^web-');
    await expectRestored('stuck');
  });
});

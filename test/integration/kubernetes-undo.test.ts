/** Undoes deletions under a real API server and the controller manager that carried them out. The tests run in order. */
import { beforeAll, describe, expect, test } from 'vitest';
import { expectExit, type RunningProgram, sleep } from '../support/index.js';
import { ManualPage } from '../support/manual/page.js';
import { needs } from '../tools/needs.js';
import { waitMs } from '../worlds/history/archived-cluster.js';
import {
  helmDrivers,
  installApplications,
  startRoutineWork,
  startTurnover,
  teams,
} from '../worlds/kubernetes/applications.js';
import { kubeadmBinary, kubernetesVersion } from '../worlds/kubernetes/binary.js';
import { ControlPlane } from '../worlds/kubernetes/control-plane.js';
import { crdManifest, manifest, password, serviceManifest } from '../worlds/kubernetes/manifests.js';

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
let turnover: RunningProgram;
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

/** Expects exactly one delete in `data log` after the revision, apart from the turnover, and runs its undo. */
async function pasteUndo(
  after: number,
  subject: string | RegExp,
  edit = (command: string) => command,
  code = 0,
) {
  const log = await plane.must('coordinator data log /registry/');
  const rows = [...log.stdout.matchAll(/^\S* +(\d+)\S* +delete +\S+ +(.*)$/gm)].filter(
    ([, revision, roots]) => Number(revision) > after && !/^[\w.]+\/ci\//.test(roots!),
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
  const outcome = await plane.run(`${edit(undo.exec(log.stderr)![1]!)} --yes`);
  expectExit(outcome, code);
  const { stdout, stderr } = outcome;
  expect(stderr + stdout).not.toMatch(new RegExp(`${password}|busy/`));
  expect(stderr + stdout).not.toMatch(/^restore .* ci\//m);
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
    turnover = startTurnover(plane);
    await deleteSeparately(
      'kubectl delete secret -A --field-selector metadata.name=leaked,metadata.namespace!=default',
    );
  });

  test("a Deployment's undo restores neither a revoked binding nor the turnover since then", async () => {
    await plane.eventually(`kubectl get handles -n ci | grep -E 'run-([6-9]|[0-9]{2})'`);
    await remember('blog');
    await deleteSeparately('kubectl delete clusterrolebinding revoked');
    const revision = await deleteSeparately(
      `kubectl delete deploy web -n blog; ${untilGone('-n blog rs,pods')}`,
    );
    expect(await pasteUndo(revision, /^deployment.apps\/blog\/web \(/)).toContain('\n2 objects restored');
    await expectRestored('blog');
    expect(await output('kubectl get clusterrolebindings')).not.toContain('revoked');
    // A later test undoes this.
    await remember('edge');
    await deleteSeparately('kubectl delete svc gateway -n edge');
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

  test('one undo reverts delete -f with CRDs and cluster roles, and binds a retained volume again', async () => {
    await remember('monitoring', 'alerts,probes,crd,clusterroles,clusterrolebindings');
    const revision = await deleteSeparately(`kubectl delete -f monitoring.yaml --ignore-not-found
      ${untilGone('-n monitoring rs,pods')}`);
    await pasteUndo(revision, /monitoring\/operator.* and \d+ more/);
    await expectRestored('monitoring');
    await plane.eventually('[ $(kubectl get -n monitoring pv/metrics pvc/metrics | grep -c Bound) = 2 ]');
  });

  test('one undo restores several namespaces, and each of 250 Services gets endpoints', async () => {
    for (const team of teams) await remember(team);
    const revision = await deleteSeparately(`kubectl delete ns ${teams.join(' ')} --timeout=4m`);
    await pasteUndo(revision, /^namespace\/team-a, /);
    // A resumed watch skips the remaining objects of a revision.
    expect(new Set(await list('team-a', 'svc', 'V:.metadata.resourceVersion')).size).toBe(250);
    for (const team of teams) await expectRestored(team);
  });

  test('turnover does not displace the undo of an earlier deletion', async () => {
    const { stdout, stderr } = await plane.must('coordinator data log /registry/ --limit 5');
    expect(stdout).toContain('service/edge/gateway');
    expect(stderr).toContain('to undo the delete of service/edge/gateway at');
  });

  test('one undo restores a StatefulSet with the claim that it owns', { tags: 'extended' }, async () => {
    await remember('queue');
    const revision = await deleteSeparately(`kubectl delete sts broker -n queue
      ${untilGone('-n queue pvc,pods,controllerrevisions')}`);
    await pasteUndo(revision, /^statefulset.apps\/queue\/broker \(/);
    await expectRestored('queue');
  });

  test('one undo reverts a prune', { tags: 'extended' }, async () => {
    await remember('gitops');
    const revision =
      await deleteSeparately(`kubectl apply --validate=false -n gitops -f truncated.yaml --prune -l source=git
      ${untilGone('-n gitops rs,pods')}`);
    await pasteUndo(revision, /gitops\/api/);
    await expectRestored('gitops');
  });

  for (const driver of helmDrivers)
    test(`helm upgrade works after the undo of helm uninstall, with records in a ${driver}`, {
      tags: driver === 'secret' ? [] : 'extended',
    }, async () => {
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
    });

  test('a release from before encryption returns as deployed after a long uninstall, also by name', async () => {
    await remember('legacy');
    const uninstall = (seconds: number) => `helm uninstall legacy -n legacy --wait &
      until kubectl get cm legacy -n legacy -o yaml | grep -q deletionTimestamp; do sleep 0.5; done
      sleep ${seconds}; kubectl patch cm legacy -n legacy -p '{"metadata":{"finalizers":null}}'; wait $!`;
    const revision = await deleteSeparately(uninstall(10));
    await pasteUndo(
      revision,
      /^helm-release\/legacy\/legacy, configmap/,
      (undo) => `${undo} --confirm playground`,
    );
    expect(await output('helm status legacy -n legacy')).toContain('STATUS: deployed');
    await deleteSeparately(uninstall(0));
    await plane.must(
      'coordinator data restore --objects --only helm-release/legacy/legacy --yes --confirm playground',
    );
    expect(await output('helm status legacy -n legacy')).toContain('STATUS: deployed');
    await expectRestored('legacy');
  });

  test('an undo warns of an encrypted Secret that is still terminating, and its advice saves it', async () => {
    await remember('vault');
    const revision = await deleteSeparately(
      'kubectl delete -n vault secret/guarded cm/settings --wait=false',
    );
    const printed = await pasteUndo(revision, /^configmap\/vault\/settings \(/);
    await plane.must(
      `${/secret\/vault\/guarded .* may be terminating.*: (.*)/.exec(printed)![1]} --yes --confirm playground`,
    );
    await expectRestored('vault');
  });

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
    const printed = await pasteUndo(
      revision,
      /^namespace\/shop\b/,
      (undo) => undo.replace(/ --only (?!namespace)\S+/g, ''),
      3,
    );
    discovery = sleep(discoveryMs);
    await expectRestored('shop');
    expect(printed).toContain('secret/default/leaked not selected');
    expect(printed).toContain('restore deployment.apps 2 ');
    expect(printed).toContain('admin: default/squatter has node port 30081');
    expect(printed).toContain('cache: volume scratch was deleted');
    expect(printed).not.toContain('volume retained');
  });

  test('the command by name restores an object from the archive, after a typo and although it exists again', async () => {
    const log = await plane.must('coordinator data log /registry/ --limit 1');
    const byName = /by name: (.*) KIND\S+$/m.exec(log.stderr)![1];
    const typo = await plane.run(`${byName} servce/edge/gateway --yes`);
    expectExit(typo, 1, '--only service/edge/gateway --dry-run');
    await plane.create([serviceManifest('namespace: edge, name: gateway')]);
    const kept = await plane.must(`${byName} Services/edge/gateway --yes`);
    await plane.must('kubectl delete svc gateway -n edge');
    await plane.must(`${/delete it, and then run: (.*)/.exec(kept.stderr)![1]} --yes`);
    await expectRestored('edge');
  });

  test('--crd alone finds the latest deletion in the archive, and restores the CRD too', {
    tags: 'extended',
  }, async () => {
    await plane.must('kubectl create -n bank cm obsolete');
    await deleteSeparately(`kubectl delete -n bank crd/databases.example.com cm/obsolete
      ${untilGone('-n bank secret/ledger cm/ledger')}`);
    await compact();
    expect(await output('coordinator data restore --crd databases.example.com --yes')).toContain(
      '4 objects restored',
    );
    await expectRestored('bank');
  });

  test('a prefix restore fails until an object that was marked before a compaction is restored as advised', {
    tags: 'extended',
  }, async () => {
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
    expect(await output('kubectl get cm pair-guarded pair-plain -o yaml')).not.toContain('deletionTimestamp');
  });

  test('later, the UIDs still match, the claims are Bound, and intended deletions stand', async () => {
    routineWork.kill('SIGKILL');
    turnover.kill('SIGKILL');
    expect((await lines('kubectl get pods,handles -n ci -o name')).length).toBeOneOf([2, 3, 4]);
    expectExit(
      await plane.run('coordinator data restore --namespace shopp --yes'),
      1,
      'found no deletion of namespace shopp',
    );
    // The Service `admin` still cannot get its node port.
    const repeated = await plane.run('coordinator data restore --namespace shop --yes');
    expectExit(repeated, 3, 'service/shop/admin');
    expect(repeated.stdout).toContain('nothing to restore');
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

  test('adopt inspect states first that a stacked etcd cannot be adopted, without any agent', async () => {
    const variables = await output('coordinator env');
    const inspect = () =>
      plane.run(`${variables}\ncoordinator --state none adopt inspect --write stacked.yaml --force`);
    const spec = 'spec: { containers: [{ name: main, image: pause }] }';
    await plane.create([manifest('Pod', 'namespace: kube-system, name: etcd-etcd0', spec)]);
    expect((await inspect()).stderr).toContain('install --package');
    await plane.create([manifest('Pod', 'namespace: kube-system, name: kube-apiserver-etcd0', spec)]);
    const { stdout, stderr } = await inspect();
    expect(stdout).toMatch(/^kubeadm's stacked etcd cannot be adopted/);
    expect(stderr + (await output('cat stacked.yaml'))).not.toMatch(/install --package|run adopt take/);
  });

  test.runIf(needs('kubeadm'))("the guide's kubeadm phases switch to an external etcd", async () => {
    const type = 'apiVersion: kubeadm.k8s.io/v1beta4';
    const endpoint = 'https://127.0.0.1:12379';
    plane.write('node/kubeadm.yaml', [
      `${type}\nkind: InitConfiguration\nlocalAPIEndpoint: { advertiseAddress: 192.0.2.1 }`,
      `${type}\nkind: ClusterConfiguration\nkubernetesVersion: v${kubernetesVersion}
etcd: { external: { endpoints: ["${endpoint}"], caFile: /tls/ca.pem, certFile: /tls/k8s.pem, keyFile: /tls/key.pem } }`,
    ]);
    const phases = new ManualPage('docs/guides/migrate.md')
      .steps('kubeadm')
      .flatMap(({ commands }) => commands)
      .filter((command) => command.startsWith('kubeadm init '));
    // kubeadm refuses to advertise a loopback address, so the network namespace gets another.
    await plane.must(`ip address add 192.0.2.1/32 dev lo; mkdir -p node/etc/kubernetes
      for name in admin super-admin; do cp kubeconfig node/etc/kubernetes/$name.conf; done
      kubeadm() { "${kubeadmBinary}" --rootfs "$PWD/node" "$@"; }
      ${phases.join('\n')}`);
    const pod = await output('cat node/etc/kubernetes/manifests/kube-apiserver.yaml');
    expect(pod).toContain(`--etcd-servers=${endpoint}`);
    expect(pod).toContain('mountPath: /tls');
    expect(await output('kubectl get cm kubeadm-config -n kube-system -o yaml')).toContain(endpoint);
  });

  test('controllers that kept running work after a whole restore --until --force', async () => {
    // `remember` omits this Service, which remains if the earlier tests are skipped.
    await plane.must('kubectl delete svc admin -n shop --ignore-not-found');
    await remember('shop');
    const revision = await plane.revision();
    await plane.must('kubectl delete secret login -n shop');
    await plane.must(`coordinator restore --until ${revision} --force --yes --confirm playground`);
    await plane.eventually('kubectl scale deploy web -n shop --replicas=3');
    await plane.eventually('[ $(kubectl get pods -n shop | grep -c ^web-) = 3 ]');
    await expectRestored('shop');
  });

  test('a whole restore is refused until the controller manager is stopped, and keeps the dependents of a deleted owner', async () => {
    await plane.must(`coordinator snapshot save before.db
      kubectl delete deploy web -n shop --cascade=foreground --timeout=4m`);
    const command = 'coordinator restore before.db --yes --confirm playground';
    expectExit(await plane.run(command), 6, 'the Kubernetes controller manager is running');
    await plane.stopControllers();
    const restored = await plane.run(command);
    expectExit(restored, 0, 'warning: stop kube-controller-manager');
    await plane.eventually('kubectl scale deploy web -n shop --replicas=4');
    await plane.eventually(expireLease);
    plane.startControllers();
    await plane.eventually('[ $(kubectl get pods -n shop | grep -c ^web-) = 4 ]');
    await expectRestored('shop');
    const undo = await plane.run('coordinator restore undo --yes --confirm playground');
    expectExit(undo, 6, 'the Kubernetes controller manager is running');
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

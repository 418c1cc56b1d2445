/** An API server and a controller manager, without a kubelet, on an etcd that archives its log. */
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type RunningProgram, waitFor } from '../../support/index.js';
import { continuousBackupYaml, waitMs } from '../history/archived-cluster.js';
import { controllerManager } from './binary.js';
import { KubernetesWorld } from './kubernetes-world.js';

const kubeconfig = `
clusters: [{ name: test, cluster: { server: "https://127.0.0.1:6443", insecure-skip-tls-verify: true } }]
users: [{ name: test, user: { token: test } }]
contexts: [{ name: test, context: { cluster: test, user: test } }]
current-context: test`;

const encryption = `
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [secrets]
    providers: [{ aesgcm: { keys: [{ name: key1, secret: "${randomBytes(32).toString('base64')}" }] } }, { identity: {} }]`;

export class ControlPlane extends KubernetesWorld {
  private controllers: RunningProgram | undefined;
  private apiServerFlags: string[] = [];

  override async start(): Promise<void> {
    const { dir } = this;
    await super.start(1);
    const { stdout: topology } = await this.must('coordinator topology');
    writeFileSync(
      join(dir, 'cluster.yaml'),
      topology.replace(/^snapshots:.*\n( .*\n)*/m, '') + continuousBackupYaml,
    );
    writeFileSync(join(dir, 'kubeconfig'), kubeconfig);
    writeFileSync(join(dir, 'encryption.yaml'), encryption);
    await this.must('coordinator apply -f cluster.yaml --yes');
    const issued = await this.must('coordinator certs client k8s --for kube-apiserver');
    const [, from, to] = /copy the files in (\S+) to (\S+)/.exec(issued.stderr)!;
    cpSync(from!, join(dir, to!), { recursive: true });
    this.apiServerFlags = [
      ...issued.stdout.replaceAll('=/etc/', `=${dir}/etc/`).trim().split('\n'),
      '--etcd-compaction-interval=0',
      '--service-cluster-ip-range=10.0.0.0/16',
    ];
    await this.startApiServer(this.apiServerFlags);
    await this.eventually('api /readyz');
    await this.eventually('coordinator events | grep "a test replay of"');
  }

  /** Existing Secrets stay unencrypted until they are written again. */
  async encryptSecrets(): Promise<void> {
    await this.startApiServer([...this.apiServerFlags, '--encryption-provider-config=encryption.yaml']);
    await this.eventually('api /readyz');
  }

  /** A long renewal deadline lets the same process, with its caches, outlast a restore of etcd. */
  startControllers(): void {
    const flags = [
      `--kubeconfig=${this.dir}/kubeconfig --secure-port=0 --service-account-private-key-file=accounts.pem`,
      '--leader-elect-lease-duration=120s --leader-elect-renew-deadline=110s',
      '--kube-api-qps=100 --kube-api-burst=100',
    ];
    this.controllers = this.spawn(`exec "${controllerManager}" ${flags.join(' ')}`);
  }

  async stopControllers(): Promise<void> {
    this.controllers!.kill('SIGKILL');
    await this.controllers!.ended;
  }

  write(file: string, manifests: readonly string[]): void {
    const path = join(this.dir, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, manifests.map((each) => `---\n${each}\n`).join(''));
  }

  async output(script: string): Promise<string> {
    return (await this.must(script)).stdout;
  }

  async revision(): Promise<number> {
    return Number(JSON.parse(await this.output('api /api/v1/podtemplates')).metadata.resourceVersion);
  }

  async create(manifests: readonly string[]): Promise<void> {
    this.write('objects.yaml', manifests);
    await this.must('kubectl create --validate=false -f objects.yaml');
  }

  async eventually(script: string): Promise<void> {
    await waitFor(script, async () => (await this.run(script)).code === 0, waitMs, 1_500);
  }
}

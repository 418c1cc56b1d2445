import { expect } from 'vitest';
import {
  createWorkspace,
  defaultEtcdVersion,
  etcdBinaries,
  etcdctlTimeouts,
  expectExit,
  type ProgramOutcome,
  programPaths,
  type RunningProgram,
  startProgram,
  waitFor,
} from '../../support/index.js';
import { helm, kubeApiserver, kubectl } from './binary.js';

export const lifetimeMsMax = 1_800_000;
const waitMsMax = 240_000;
const configMaps = '/api/v1/namespaces/default/configmaps';
const functions = `
coordinator() { "$NODE" "$COORDINATOR" "$@"; }
etcdctl() { "$ETCDCTL" "$@"; }
kubectl() { "$KUBECTL" --kubeconfig=kubeconfig --cache-dir=cache "$@"; }
helm() { HOME="$PWD" "$HELM" --kubeconfig=kubeconfig "$@"; }
api() { curl -fsSk -m 15 -H 'Authorization: Bearer test' -H 'Content-Type: application/json' "https://127.0.0.1:6443$@"; }`;

export class KubernetesWorld {
  readonly dir = createWorkspace('kubernetes');
  /** Keeps the namespace alive. Every process names `dir`, so closing the workspace stops it. */
  private readonly namespace = startProgram(
    'unshare',
    ['--net', 'sh', '-ec', 'ip link set lo up; echo up; while sleep 1; do :; done', this.dir],
    { timeoutMs: lifetimeMsMax },
  );
  private server: RunningProgram | undefined;
  private writer: RunningProgram | undefined;

  async start(nodes = 3): Promise<void> {
    await waitFor('the network namespace', () => this.namespace.stdout() !== '');
    await this.must(`coordinator playground up --dir playground --etcd "$ETCD" --nodes ${nodes} --detach
      openssl ecparam -name prime256v1 -genkey -noout -out accounts.pem
      echo test,admin,admin,system:masters > tokens.csv`);
  }

  run(script: string): Promise<ProgramOutcome> {
    return this.spawn(script).ended;
  }

  async must(script: string): Promise<ProgramOutcome> {
    const outcome = await this.run(script);
    expectExit(outcome, 0);
    return outcome;
  }

  async startApiServer(ownFlags: readonly string[]): Promise<void> {
    await this.killApiServer();
    const flags = [
      ...ownFlags,
      `--cert-dir=${this.dir}/serving --token-auth-file=tokens.csv`,
      '--bind-address=127.0.0.1 --advertise-address=127.0.0.1 --endpoint-reconciler-type=none',
      '--service-account-issuer=test --service-account-key-file=accounts.pem --service-account-signing-key-file=accounts.pem',
    ];
    this.server = this.spawn(`exec "$KUBE_APISERVER" ${flags.join(' ')}`);
  }

  async killApiServer(): Promise<void> {
    this.server?.kill('SIGKILL');
    await this.server?.ended;
  }

  /** The first call also starts a client that creates ConfigMaps until the end of the test. */
  async restartApiServer(etcdFlags: readonly string[]): Promise<void> {
    await this.startApiServer([...etcdFlags, '--etcd-compaction-interval=1s']);
    this.writer ??= this.spawn(`n=0; while sleep 0.5; do
      n=$((n + 1))
      if api ${configMaps} -o /dev/null -d '{"metadata":{"name":"write-'$n'"}}'; then echo write-$n; fi
    done`);
    await this.expectWritesAndCompaction();
  }

  /** Waits for new writes and for a compaction beyond the current revision, and checks that no acknowledged write is lost. */
  async expectWritesAndCompaction(): Promise<void> {
    const written = () => this.writer!.stdout().split('\n').slice(0, -1);
    const { stdout: variables } = await this.must('coordinator env');
    const get = (flags: string) => `${variables}\netcdctl get key ${flags}`;
    const before = written().length;
    await this.until('writes', () => written().length > before + 1);
    const { revision } = JSON.parse((await this.must(get('-w json'))).stdout).header;
    await this.until('a compaction', async () =>
      (await this.run(get(`--rev=${revision}`))).stderr.includes('has been compacted'),
    );
    const acknowledged = written();
    const { stdout } = await this.must(`api ${configMaps} --retry 5`);
    expect(acknowledged.filter((name) => !stdout.includes(`"${name}"`))).toEqual([]);
  }

  private async until(what: string, check: () => boolean | Promise<boolean>): Promise<void> {
    await waitFor(`${what} by kube-apiserver`, check, waitMsMax, 500).catch(({ message }: Error) => {
      throw new Error(`${message}\n${this.server!.stderr().slice(-4_000)}`);
    });
  }

  spawn(script: string): RunningProgram {
    const { etcd, etcdctl } = etcdBinaries(defaultEtcdVersion);
    const args = [
      '--target',
      String(this.namespace.pid),
      '--net',
      'sh',
      '-ec',
      `${functions}\n${script}`,
      this.dir,
    ];
    return startProgram('nsenter', args, {
      cwd: this.dir,
      timeoutMs: lifetimeMsMax,
      env: {
        ...etcdctlTimeouts,
        NODE: process.execPath,
        COORDINATOR: programPaths.coordinator,
        COORDINATOR_STATE: `${this.dir}/playground/coordinator`,
        ETCD: etcd,
        HELM: helm,
        KUBECTL: kubectl,
        ETCDCTL: etcdctl,
        KUBE_APISERVER: kubeApiserver,
      },
    });
  }
}

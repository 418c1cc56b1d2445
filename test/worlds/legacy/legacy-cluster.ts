/** An etcd 3.2 cluster in the style of CentOS 7 runbooks: one shared cfssl certificate and a plaintext localhost port. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  createWorkspace,
  freePorts,
  type RunningProgram,
  startProgram,
  waitFor,
} from '../../support/index.js';
import { cfssl, legacyEtcd } from './binary.js';

const lifetimeMsMax = 1_800_000;

export const base64 = (bytes: string | Uint8Array) => Buffer.from(bytes).toString('base64');

export class LegacyCluster {
  private constructor(
    readonly dir: string,
    readonly tlsURLs: readonly string[],
    readonly plainURL: string,
    readonly members: readonly RunningProgram[],
  ) {}

  /** Starts the members on loopback. They are stopped when the test file ends. */
  static async start(members: number, rsaBits: number): Promise<LegacyCluster> {
    const dir = createWorkspace('legacy');
    createCertificates(dir, rsaBits);
    const ports = await freePorts(members * 3);
    const urls = Array.from({ length: members }, (_, at) => ({
      name: `etcd${at}`,
      peer: `https://127.0.0.1:${ports[at * 3]}`,
      tls: `https://127.0.0.1:${ports[at * 3 + 1]}`,
      plain: `http://127.0.0.1:${ports[at * 3 + 2]}`,
    }));
    const security = ['', 'peer-'].flatMap((prefix) => [
      `--${prefix}cert-file=${dir}/etcd.pem`,
      `--${prefix}key-file=${dir}/etcd-key.pem`,
      `--${prefix}trusted-ca-file=${dir}/etcd-root-ca.pem`,
      `--${prefix}client-cert-auth`,
    ]);
    const running = urls.map(({ name, peer, tls, plain }) => {
      const flags = [
        `--name=${name}`,
        `--data-dir=${dir}/${name}`,
        `--listen-peer-urls=${peer}`,
        `--initial-advertise-peer-urls=${peer}`,
        `--listen-client-urls=${tls},${plain}`,
        `--advertise-client-urls=${tls}`,
        `--initial-cluster=${urls.map((each) => `${each.name}=${each.peer}`).join(',')}`,
      ];
      return startProgram(legacyEtcd, [...flags, ...security], { timeoutMs: lifetimeMsMax });
    });
    const cluster = new LegacyCluster(
      dir,
      urls.map(({ tls }) => tls),
      urls[0]!.plain,
      running,
    );
    const isUp = () =>
      cluster.call('kv/range', { key: base64('health') }).then(
        () => true,
        () => false,
      );
    await waitFor('etcd 3.2', isUp, 120_000);
    return cluster;
  }

  /** etcdctl's options for the shared certificate. */
  get tlsOptions(): string[] {
    const { dir } = this;
    return [
      '--cacert',
      `${dir}/etcd-root-ca.pem`,
      '--cert',
      `${dir}/etcd.pem`,
      '--key',
      `${dir}/etcd-key.pem`,
    ];
  }

  /** Calls the v3 API through the JSON gateway, which is independent of the client under test. */
  async call(method: string, request: object): Promise<Record<string, unknown>> {
    const response = await fetch(`${this.plainURL}/v3alpha/${method}`, {
      method: 'POST',
      body: JSON.stringify(request),
    });
    if (!response.ok) throw new Error(`${method}: ${await response.text()}`);
    return (await response.json()) as Record<string, unknown>;
  }

  async put(key: string | Uint8Array, value: string | Uint8Array, lease = 0): Promise<void> {
    await this.call('kv/put', { key: base64(key), value: base64(value), lease });
  }

  /** Returns the revision, every key with its metadata, the members and the v2 store. */
  async contents() {
    const { header, kvs } = await this.call('kv/range', { key: base64('\0'), range_end: base64('\0') });
    const { members } = await this.call('cluster/member/list', {});
    const v2: unknown = await (await fetch(`${this.plainURL}/v2/keys/?recursive=true`)).json();
    return {
      revision: (header as { revision: string }).revision,
      kvs: kvs as { key: string }[],
      members,
      v2,
    };
  }
}

function createCertificates(dir: string, size: number): void {
  const write = (name: string, value: object) => writeFileSync(join(dir, name), JSON.stringify(value));
  const gencert = (name: string, ...args: string[]) => {
    const output = execFileSync(cfssl, ['gencert', ...args], { cwd: dir, encoding: 'utf8', stdio: 'pipe' });
    const { cert, key } = JSON.parse(output) as { cert: string; key: string };
    writeFileSync(join(dir, `${name}.pem`), cert);
    writeFileSync(join(dir, `${name}-key.pem`), key, { mode: 0o600 });
  };
  const names = [{ O: 'etcd', OU: 'etcd Security', L: 'Beijing', ST: 'Beijing', C: 'CN' }];
  const key = { algo: 'rsa', size };
  const usages = ['signing', 'key encipherment', 'server auth', 'client auth'];
  write('etcd-root-ca-csr.json', { key, names, CN: 'etcd-root-ca' });
  write('etcd-csr.json', { key, names, CN: 'etcd', hosts: ['127.0.0.1', 'localhost'] });
  write('etcd-gencert.json', { signing: { default: { usages, expiry: '87600h' } } });
  gencert('etcd-root-ca', '--initca=true', 'etcd-root-ca-csr.json');
  const ca = ['--ca', 'etcd-root-ca.pem', '--ca-key', 'etcd-root-ca-key.pem'];
  gencert('etcd', ...ca, '--config', 'etcd-gencert.json', 'etcd-csr.json');
}

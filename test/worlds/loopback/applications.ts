/** Sends requests as an application does: with etcdctl over gRPC, or through the JSON gateway like Patroni. */
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { etcdctlTimeouts, type ProgramOutcome, runProgram, type TestCluster } from '../../support/index.js';

export class TestApplication {
  readonly directory: string;
  /** The last password that `issue` has printed. */
  password: string | undefined;

  constructor(
    private readonly cluster: TestCluster,
    readonly name: string,
  ) {
    this.directory = join(cluster.dir, name);
  }

  async issue(...flags: string[]): Promise<ProgramOutcome> {
    const outcome = await this.cluster.coordinator([
      'certs',
      'client',
      this.name,
      '--out',
      this.directory,
      ...flags,
    ]);
    this.password = /^ {2}password: (\w+)$/m.exec(outcome.stdout)?.[1] ?? this.password;
    return outcome;
  }

  etcdctl(...args: string[]): Promise<ProgramOutcome> {
    const env = {
      ...etcdctlTimeouts,
      ETCDCTL_API: '3',
      ETCDCTL_ENDPOINTS: this.cluster.nodes[0]!.clientURL,
      ETCDCTL_CACERT: join(this.directory, 'ca.pem'),
      ETCDCTL_CERT: join(this.directory, 'client.pem'),
      ETCDCTL_KEY: join(this.directory, 'client-key.pem'),
      ...(this.password !== undefined && { ETCDCTL_USER: `${this.name}:${this.password}` }),
    };
    return runProgram(this.cluster.binaries.etcdctl, args, { env });
  }

  /** Returns the keys that the application can write. */
  async writable(...keys: string[]): Promise<string[]> {
    const outcomes = await Promise.all(keys.map((key) => this.etcdctl('put', key, this.name)));
    return keys.filter((_, at) => outcomes[at]!.code === 0);
  }

  /** Like Patroni, sends no Accept header, so that etcd uses the member's own name for a request without a token. */
  gateway(path: string, body: object, token?: string): Promise<string> {
    const [ca, cert, key] = ['ca.pem', 'client.pem', 'client-key.pem'].map((file) =>
      readFileSync(join(this.directory, file)),
    );
    const options = {
      method: 'POST',
      ca,
      cert,
      key,
      agent: false,
      headers: token ? { authorization: token } : {},
    };
    return new Promise((resolve, reject) => {
      request(`${this.cluster.nodes[0]!.clientURL}/v3/${path}`, options, (response) =>
        resolve(text(response)),
      )
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  }

  async token(): Promise<string | undefined> {
    return JSON.parse(await this.gateway('auth/authenticate', { name: this.name, password: this.password }))
      .token;
  }
}

/** Writes the keys of a running Patroni member, and returns its lease. */
export async function registerPatroni(cluster: TestCluster, scope: string, version: string): Promise<string> {
  const lease = (await cluster.etcdctl(['lease', 'grant', '3600'])).stdout.split(' ')[1]!;
  const member = JSON.stringify({
    conn_url: 'postgres://pg/postgres',
    api_url: 'http://pg/patroni',
    version,
  });
  await cluster.etcdctl(['put', `/service/${scope}/members/pg1`, member, `--lease=${lease}`]);
  return lease;
}

export async function pausePatroni(cluster: TestCluster, scope: string, pause: boolean): Promise<void> {
  await cluster.etcdctl(['put', `/service/${scope}/config`, JSON.stringify({ pause })]);
}

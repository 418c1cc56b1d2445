/** The client applications of a cluster. Each keeps its original TLS files, even if newer ones are issued. */
import { cpSync } from 'node:fs';
import { basename, join } from 'node:path';
import { sleep } from '../../../support/index.js';
import type { ClusterInspector, ServingMember } from '../inspector.js';
import type { TestSite } from '../site.js';
import {
  type ClientTool,
  type ConnectionAttempt,
  clientTools,
  type DeployedClient,
  gatewayUser,
} from './connect.js';

const pauseMs = 300;
const attemptsMax = 10;
const toolNames = Object.keys(clientTools) as ClientTool[];

export class TlsClients {
  /** Must be able to connect at any moment. */
  valid: DeployedClient[] = [];
  /** Revoked, or issued by a CA that is no longer trusted. */
  readonly denied: DeployedClient[] = [];
  /** Successful connections. */
  connections = 0;
  private serial = 0;

  constructor(
    private readonly site: TestSite,
    private readonly inspector: ClusterInspector,
  ) {}

  /** Copies the output of `certs client`. */
  deploy(name: string, caFile?: string): DeployedClient {
    const dir = join(this.site.cluster.dir, 'deployed', `${name}-${this.serial++}`);
    cpSync(join(this.site.cluster.dir, name), dir, { recursive: true });
    const client = { name, dir, caFile: caFile ?? join(dir, 'ca.pem') };
    this.site.log(
      `deployed ${basename(dir)}${caFile === undefined ? '' : ', which trusts only the company root'}`,
    );
    this.valid.push(client);
    return client;
  }

  /** A leaked copy of the operator's files. */
  async copyOperator(): Promise<DeployedClient> {
    const { cluster } = this.site;
    const variables = await cluster.etcdctlVariables();
    for (const [variable, file] of Object.entries({
      CACERT: 'ca.pem',
      CERT: 'client.pem',
      KEY: 'client-key.pem',
    }))
      cpSync(variables[`ETCDCTL_${variable}`]!, join(cluster.dir, 'root', file));
    const client = this.deploy('root');
    await this.expectAccepted([client]);
    return client;
  }

  /** Stops checking these clients. */
  release(clients: readonly DeployedClient[]): void {
    this.valid = this.valid.filter((client) => !clients.includes(client));
  }

  /** A member may be unavailable during `act`, because it restarts, but it must never reject a valid client. */
  async whileConnecting<T>(act: () => Promise<T>): Promise<T> {
    const pairs = this.pairs(this.valid);
    const rejections: string[] = [];
    let isRunning = pairs.length > 0;
    const loops = toolNames.map(async (tool) => {
      for (let iteration = this.serial; isRunning; iteration++) {
        const [client, member] = pairs[iteration % pairs.length]!;
        const { result, output } = await this.connect(tool, client, member, 2);
        if (result === 'rejected') rejections.push(output);
        if (isRunning) await sleep(pauseMs);
      }
    });
    let result: T;
    try {
      result = await act();
    } finally {
      isRunning = false;
      await Promise.all(loops);
    }
    if (rejections.length > 0)
      throw new Error(
        `${rejections.length} connections were rejected during the command, first ${rejections[0]}`,
      );
    return result;
  }

  /** Tries each client with each tool on each member. */
  async expectAccepted(clients = this.valid): Promise<void> {
    for (const [client, member] of this.pairs(clients))
      for (const tool of toolNames)
        for (let attempts = 1; ; attempts++) {
          const { result, output } = await this.connect(tool, client, member, 5);
          if (result === 'written' || result === 'connected') break;
          if (result === 'rejected' || attempts === attemptsMax)
            throw new Error(`a valid client is locked out: ${output}`);
          await sleep(1_000);
        }
  }

  /** The clients get the current CA file, so that only the member can refuse the connection. etcdctl would retry until its timeout. */
  async expectDenied(): Promise<void> {
    if (this.denied.length === 0) return;
    const caFile = (await this.site.cluster.etcdctlVariables()).ETCDCTL_CACERT!;
    for (const [client, member] of this.pairs(this.denied)) {
      const { result, output } = await this.connect('curl', { ...client, caFile }, member, 5);
      if (result === 'written' || result === 'connected')
        throw new Error(`a revoked or distrusted client is accepted: ${output}`);
    }
  }

  /** A certificate without a common name can write without a password only while authentication is off. */
  async expectAuthentication(isOn: boolean): Promise<void> {
    const client = this.valid.find(({ name }) => name === gatewayUser)!;
    const { result, output } = await this.connect('etcdctl', client, this.inspector.members[0]!, 30);
    if (result === (isOn ? 'written' : 'connected'))
      throw new Error(`authentication should be ${isOn ? 'on' : 'off'}: ${output}`);
  }

  private pairs(clients: readonly DeployedClient[]): [DeployedClient, ServingMember][] {
    return clients.flatMap((client) =>
      this.inspector.members.map((member): [DeployedClient, ServingMember] => [client, member]),
    );
  }

  private async connect(
    tool: ClientTool,
    client: DeployedClient,
    member: ServingMember,
    seconds: number,
  ): Promise<ConnectionAttempt> {
    const key = `w/${tool}/${this.serial++}`;
    const { etcdctl } = this.site.cluster.binaries;
    const { result, output } = await clientTools[tool]({ client, member, etcdctl, key, seconds });
    if (result === 'written') this.inspector.acknowledged.push(key);
    if (result === 'written' || result === 'connected') this.connections += 1;
    return { result, output: `${tool} as ${basename(client.dir)} on ${member.node.name}: ${output}` };
  }
}

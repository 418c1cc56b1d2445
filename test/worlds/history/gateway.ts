/** A client for etcd's JSON gateway, which reports every field of a key and shares no code with the product. */
import { once } from 'node:events';
import { Agent, request } from 'node:https';
import { json } from 'node:stream/consumers';
import type { EtcdCredentials } from '../loopback/etcd-access.js';

// biome-ignore lint/suspicious/noExplicitAny: the tests compare etcd's replies as they are
type Reply = any;

export const base64 = (text: string): string => Buffer.from(text).toString('base64');

export class EtcdGatewayClient {
  private readonly agent: Agent;

  constructor(
    private readonly url: string,
    credentials: EtcdCredentials,
  ) {
    this.agent = new Agent({ ...credentials, keepAlive: true });
  }

  async call(path: string, body: object = {}): Promise<Reply> {
    const sent = request(`${this.url}/v3/${path}`, {
      method: 'POST',
      agent: this.agent,
      signal: AbortSignal.timeout(30_000),
    });
    const [response] = await once(sent.on('error', () => {}).end(JSON.stringify(body)), 'response');
    const reply = await json(response);
    if (response.statusCode !== 200) throw new Error(`${path}: ${JSON.stringify(reply)}`);
    return reply;
  }

  /** Every key with its value, revisions, version and lease, and the current users and roles. */
  async state(revision: string): Promise<object> {
    const { kvs } = await this.call('kv/range', { key: 'AA==', range_end: 'AA==', revision });
    const { users = [] } = await this.call('auth/user/list');
    const { roles = [] } = await this.call('auth/role/list');
    return {
      kvs,
      users: await Promise.all(
        users.map(async (name: string) => [name, (await this.call('auth/user/get', { name })).roles]),
      ),
      roles: await Promise.all(
        roles.map(async (role: string) => [role, (await this.call('auth/role/get', { role })).perm]),
      ),
    };
  }

  close(): void {
    this.agent.destroy();
  }
}

/** Sends puts, transactions, deletes and short leases until `signal` is aborted. Failed requests are part of the mix. */
export async function sendMixedTraffic(
  gateway: EtcdGatewayClient,
  random: () => number,
  signal: AbortSignal,
): Promise<void> {
  const pick = (count: number) => Math.floor(random() * count);
  const key = () => base64(`/mixed/${pick(8)}/${pick(30)}`);
  const put = () => ({ key: key(), value: base64(String(random()).repeat(pick(20))) });
  const requests = [
    ...Array.from({ length: 6 }, () => () => gateway.call('kv/put', put())),
    () => gateway.call('kv/put', { ...put(), lease: 1 }),
    () => gateway.call('kv/deleterange', { key: key() }),
    (group = pick(40)) =>
      gateway.call('kv/deleterange', {
        key: base64(`/mixed/${group}/`),
        range_end: base64(`/mixed/${group}0`),
      }),
    () =>
      gateway.call('kv/txn', {
        compare: [{ key: key(), target: 'VERSION', result: 'GREATER', version: pick(3) }],
        success: [{ request_put: put() }, { request_put: put() }],
        failure: [{ request_delete_range: { key: key() } }],
      }),
    async () =>
      gateway.call('kv/put', {
        ...put(),
        lease: (await gateway.call('lease/grant', { TTL: 2 + pick(20) })).ID,
      }),
  ];
  while (!signal.aborted) {
    await requests[pick(requests.length)]!().catch(() => {});
    await new Promise((resolve) => setTimeout(resolve, 30));
  }
}

/** Seeded clients that write as kube-apiserver and Patroni do. No lease expires during a run. */

import type { SimChance } from '../../simulated/chance.js';
import type { GatewayEtcd } from '../gateway-etcd.js';
import { objectValue } from '../workload.js';

export interface Client {
  /** Sends one request, or a few related ones. */
  write(): Promise<unknown>;
}

const ttlSeconds = 86_400;

/** Guards each write with the revision that it last saw. Most objects rarely change. */
class KubernetesClient implements Client {
  private readonly revisions = new Map<string, string>();
  private readonly leases: unknown[] = [];

  constructor(
    private readonly etcd: GatewayEtcd,
    private readonly chance: SimChance,
  ) {}

  async write(): Promise<void> {
    const { chance, etcd } = this;
    if (this.leases.length === 0 || chance.happens(0.05)) return this.rotateLeases();
    const number = chance.int(0, chance.happens(0.5) ? 30 : 600);
    const isEvent = number % 5 === 0;
    const key = btoa(`/registry/${isEvent ? 'events' : 'pods'}/default/${number}`);
    const known = this.revisions.get(key) ?? '0';
    const isDeletion = known !== '0' && chance.happens(0.15);
    const value = chance.happens(0.04) ? largeValue(chance) : objectValue(chance);
    const put = { key, value, lease: isEvent ? this.leases.at(-1) : 0 };
    const response = (await etcd.call('kv/txn', {
      compare: [{ key, target: 'MOD', mod_revision: known }],
      success: [isDeletion ? { request_delete_range: { key } } : { request_put: put }],
      failure: [{ request_range: { key, keys_only: true } }],
    })) as {
      header: { revision: string };
      succeeded?: boolean;
      responses: { response_range?: { kvs?: { mod_revision: string }[] } }[];
    };
    // With a stale cache, the next transaction on this key fails.
    if (chance.happens(0.1)) return;
    const current = response.responses[0]?.response_range?.kvs?.[0]?.mod_revision ?? '0';
    this.revisions.set(key, response.succeeded && !isDeletion ? response.header.revision : current);
  }

  private async rotateLeases(): Promise<void> {
    this.leases.push((await this.etcd.call('lease/grant', { TTL: ttlSeconds })).ID);
    if (this.leases.length > 35) await this.etcd.call('kv/lease/revoke', { ID: this.leases.shift() });
  }
}

/** Writes a few small keys without guards, often with a value that they had before, and competes for a lock. */
class PatroniClient implements Client {
  private readonly leases = new Map<string, unknown>();
  private position = 0;

  constructor(
    private readonly etcd: GatewayEtcd,
    private readonly chance: SimChance,
  ) {}

  async write(): Promise<unknown> {
    const { chance, etcd, leases } = this;
    const scope = `/service/pg${chance.int(1, 12)}`;
    const name = `node${chance.int(1, 3)}`;
    const member = `${scope}/members/${name}`;
    if (!leases.has(member)) leases.set(member, (await etcd.call('lease/grant', { TTL: ttlSeconds })).ID);
    const lease = leases.get(member);
    if (chance.happens(0.05)) this.position += chance.int(1, 100_000);
    if (chance.happens(0.04)) {
      leases.delete(member);
      return etcd.call('kv/lease/revoke', { ID: lease });
    }
    if (chance.happens(0.005))
      return etcd.call('kv/deleterange', { key: btoa(`${scope}/`), range_end: btoa(`${scope}0`) });
    if (chance.happens(0.15)) return this.create(`${scope}/leader`, name, lease);
    if (chance.happens(0.05)) return this.create(`${scope}/config`, '{"ttl":30,"loop_wait":10}', 0);
    if (chance.happens(0.05)) return this.release(btoa(`${scope}/leader`), name);
    if (chance.happens(0.3))
      return etcd.call('kv/put', {
        key: btoa(`${scope}/status`),
        value: btoa(`{"optime":${this.position}}`),
      });
    const state = {
      conn_url: `postgres://${name}:5432/postgres`,
      api_url: `http://${name}:8008/patroni`,
      state: 'running',
      xlog_location: this.position,
    };
    return etcd.call('kv/put', { key: btoa(member), value: btoa(JSON.stringify(state)), lease });
  }

  private create(name: string, value: string, lease: unknown): Promise<unknown> {
    const key = btoa(name);
    return this.etcd.call('kv/txn', {
      compare: [{ key, target: 'CREATE', create_revision: 0 }],
      success: [{ request_put: { key, value: btoa(value), lease } }],
    });
  }

  private release(key: string, owner: string): Promise<unknown> {
    return this.etcd.call('kv/txn', {
      compare: [{ key, target: 'VALUE', value: btoa(owner) }],
      success: [{ request_delete_range: { key } }],
    });
  }
}

/** Has the size of a custom resource definition or a Helm release. */
function largeValue(chance: SimChance): string {
  return Buffer.alloc(chance.int(20_000, 60_000), String(chance.fraction())).toString('base64');
}

export const clients = { kubernetes: KubernetesClient, patroni: PatroniClient };

/** Seeded writes with the sizes of Kubernetes objects, and a recording of the database versions that they produce. */

import { lastTransaction } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import { sleep } from '../../support/wait.js';
import type { SimChance } from '../simulated/chance.js';
import type { GatewayEtcd } from './gateway-etcd.js';

const keyCount = 600;
/** Most values are small, like leases and events. The larger ones span several pages. */
const valueSizes = [300, 300, 300, 600, 600, 600, 3_000, 3_000, 3_000, 12_000];
const leaseCount = 150;

/** Fills a new database. The leases do not fit into their bucket's header, so they get a page. */
export async function fillDatabase(etcd: GatewayEtcd, chance: SimChance): Promise<void> {
  await Promise.all(
    Array.from({ length: leaseCount }, (_, at) => etcd.call('lease/grant', { ID: at + 1, TTL: 86_400 })),
  );
  for (let batch = 0; batch < 15; batch++) await writeKeys(etcd, chance, 50);
}

/** Writes or deletes `count` keys in one revision. */
export async function writeKeys(etcd: GatewayEtcd, chance: SimChance, count: number): Promise<void> {
  const first = chance.int(0, keyCount);
  const success = Array.from({ length: count }, (_, at) => {
    const key = btoa(`/registry/objects/${(first + at) % keyCount}`);
    if (chance.happens(0.1)) return { request_delete_range: { key } };
    const value = objectValue(chance);
    return { request_put: { key, value, lease: chance.happens(0.1) ? chance.int(1, leaseCount) : 0 } };
  });
  await etcd.call('kv/txn', { success });
}

/** Returns a unique value in base64. */
export function objectValue(chance: SimChance): string {
  const bytes = Math.round(chance.pick(valueSizes) * chance.between(0.4, 1));
  return Buffer.alloc(bytes, String(chance.fraction())).toString('base64');
}

/** Writes until it has `count` versions of the database, oldest first. A compaction begins after `compactAt` versions. */
export async function recordVersions(
  etcd: GatewayEtcd,
  chance: SimChance,
  count: number,
  compactAt?: number,
  write: () => Promise<unknown> = () => writeKeys(etcd, chance, 1),
): Promise<Buffer[]> {
  const versions: Buffer[] = [];
  const transaction = (): Promise<string> => withFileReader(etcd.database, lastTransaction);
  while (versions.length < count) {
    const before = await transaction();
    if (versions.length === compactAt)
      await etcd.call('kv/compaction', { revision: (await etcd.revision()) - 3 });
    while ((await transaction()) === before) {
      await write();
      await sleep(chance.int(0, 20));
    }
    versions.push(await etcd.copyDatabase());
  }
  return versions;
}

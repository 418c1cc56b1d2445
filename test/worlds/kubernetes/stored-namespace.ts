/** Writes and deletes a namespace of ConfigMaps directly in etcd, with the keys, encoding and requests of an API server. */
import { connectKeyClient, encodeMessage, type KeyClient, keyAfter, prefixRange } from '@etcd-agent/etcd';
import type { TestCluster } from '../../support/index.js';
import { etcdCredentials } from '../loopback/etcd-access.js';

const concurrentKeys = 100;

export class StoredNamespace {
  readonly prefix: string;

  private constructor(
    readonly client: KeyClient,
    private readonly root: string,
    private readonly objects: number,
  ) {
    this.prefix = `${root}configmaps/shop/`;
  }

  /** Creates the namespace `shop`. The caller closes `client`. */
  static async create(cluster: TestCluster, root: string, objects: number): Promise<StoredNamespace> {
    const limits = { deadlineMs: 120_000, responseBytesMax: 64e6 };
    const client = await connectKeyClient({
      endpoint: cluster.nodes[0]!.clientURL,
      ...(await etcdCredentials(cluster)),
      ...limits,
    });
    const created = new StoredNamespace(client, root, objects);
    for (const name of ['kube-system', 'shop'])
      await created.put(`namespaces/${name}`, encodeObject('Namespace', name));
    for (const keys of created.batches())
      await client.putIfUnchanged(
        keys.map((key) => ({ key, value: encodeObject('ConfigMap', String(key)), modRevision: '0' })),
      );
    return created;
  }

  async put(path: string, value: Uint8Array): Promise<void> {
    const key = Buffer.from(this.root + path);
    await this.client.putIfUnchanged([
      { key, value, modRevision: (await this.client.read(key))?.modRevision ?? '0' },
    ]);
  }

  count(): ReturnType<KeyClient['count']> {
    return this.client.count(prefixRange(Buffer.from(this.prefix)), '0');
  }

  /** @param otherPaths more objects of the namespace */
  async delete(...otherPaths: string[]): Promise<void> {
    const remove = (key: Uint8Array): Promise<unknown> =>
      this.client.deleteRange({ from: key, end: keyAfter(key) });
    await this.put('namespaces/shop', encodeObject('Namespace', 'shop', new Date()));
    for (const keys of this.batches()) await Promise.all(keys.map(remove));
    for (const path of [...otherPaths, 'namespaces/shop']) await remove(Buffer.from(this.root + path));
  }

  private *batches(): Generator<Buffer[]> {
    for (let first = 0; first < this.objects; first += concurrentKeys)
      yield Array.from({ length: Math.min(concurrentKeys, this.objects - first) }, (_, at) =>
        Buffer.from(`${this.prefix}item-${first + at}`),
      );
  }
}

/** Returns about 1 KB of protobuf. */
export function encodeObject(kind: string, uid: string, markedAt?: Date): Uint8Array {
  const deletionTimestamp = markedAt && encodeMessage(BigInt(markedAt.getTime()) / 1_000n);
  const metadata = encodeMessage('', '', '', '', uid, '', 1n, '', deletionTimestamp);
  const object = encodeMessage(metadata, encodeMessage('data', 'x'.repeat(900)));
  return Buffer.concat([Buffer.from('k8s\0'), encodeMessage(encodeMessage('v1', kind), object)]);
}

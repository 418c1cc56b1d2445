import { readFileSync } from 'node:fs';
import { openGrpcClient } from '@etcd-agent/platform';
import { sleep, type TestCluster } from '../../support/index.js';

export const writersPerMember = 16;
const value = Buffer.alloc(100, 'v');
const retryMs = 100;

/** Writes through every member as fast as etcd confirms. After a failed write, `count` throws its error, unless `retries` is set. */
export async function startLoad(
  cluster: TestCluster,
  { retries = false } = {},
): Promise<{ count(): number; stop(): Promise<void> }> {
  const variables = await cluster.etcdctlVariables();
  const pem = (name: string) => readFileSync(variables[`ETCDCTL_${name}`]!, 'utf8');
  const tls = { ca: pem('CACERT'), cert: pem('CERT'), key: pem('KEY') };
  const clients = cluster.nodes.map(({ clientURL }) => openGrpcClient({ endpoint: clientURL, ...tls }));
  let count = 0;
  let isRunning = true;
  let failure: unknown;
  const writers = clients.flatMap((client, member) =>
    Array.from({ length: writersPerMember }, async (_, writer) => {
      const key = Buffer.from(`/bench/${member}/${writer}`);
      // A PutRequest. The key and the value are shorter than 128 bytes, so each length takes one byte.
      const request = Uint8Array.of((1 << 3) | 2, key.length, ...key, (2 << 3) | 2, value.length, ...value);
      while (isRunning && failure === undefined) {
        try {
          await client.call('/etcdserverpb.KV/Put', request, 30_000);
          count += 1;
        } catch (error) {
          if (retries) await sleep(retryMs);
          else failure = error;
        }
      }
    }),
  );
  return {
    count() {
      if (failure !== undefined) throw failure;
      return count;
    },
    async stop() {
      isRunning = false;
      await Promise.all(writers);
      for (const client of clients) client.close();
    },
  };
}

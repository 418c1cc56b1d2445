/** Measures the key prefixes that fill the local member's database. */
import {
  connectKeyClient,
  type EtcdConnection,
  type LargestPrefixes,
  largestPrefixes,
  prefixResponseBytesMax,
} from '@etcd-agent/etcd';

const scanMsMax = 20_000;

export async function scanLargestPrefixes(connection: EtcdConnection): Promise<LargestPrefixes> {
  const client = await connectKeyClient({ ...connection, responseBytesMax: prefixResponseBytesMax });
  try {
    const endMs = performance.now() + scanMsMax;
    return await largestPrefixes(client, () => performance.now() > endMs);
  } finally {
    client.close();
  }
}

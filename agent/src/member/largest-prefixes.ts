/** Describes the key prefixes that fill the local member's database, for events and `heal status`. */
import { connectKeys, type EtcdConnection, largestPrefixes, prefixAnswerBytesMax } from '@etcd-agent/etcd';
import { sizeText } from '@etcd-agent/protocol';

const scanMsMax = 20_000;
const textLengthMax = 600;

export async function describeLargestPrefixes(connection: EtcdConnection): Promise<string> {
  const client = await connectKeys({ ...connection, answerBytesMax: prefixAnswerBytesMax });
  try {
    const endMs = performance.now() + scanMsMax;
    const { prefixes, complete } = await largestPrefixes(client, () => performance.now() > endMs);
    const lines = prefixes.map(
      ({ prefix, keys, bytes, estimated }) =>
        `${prefix} ${estimated ? 'about ' : ''}${sizeText(bytes)} (${keys} ${keys === 1 ? 'key' : 'keys'})`,
    );
    return `${complete ? '' : '(incomplete scan) '}${lines.join(', ') || 'none'}`.slice(0, textLengthMax);
  } finally {
    client.close();
  }
}

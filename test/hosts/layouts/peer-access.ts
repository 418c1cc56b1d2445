import { runCommand } from '../lab/commands.js';
import type { Lab } from '../lab/lab.js';
import { networkNamespaceOf } from '../lab/paths.js';
import type { EtcdClientConfig } from './layout.js';

/**
 * Returns, for each host, whether its peer port serves a client with this certificate. The request comes from the
 * host's own address, because etcd also compares the source address with the certificate.
 */
export function acceptedAsPeer(lab: Lab, { tls }: EtcdClientConfig): Promise<boolean[]> {
  return lab.onAll(async ({ name, address }) => {
    const client = ['openssl', 's_client', '-quiet', '-connect', `${address}:2380`];
    const identity = ['-cert', tls!.cert, '-key', tls!.key];
    const { stdout } = await runCommand(
      'ip',
      ['netns', 'exec', networkNamespaceOf(name), ...client, ...identity],
      {
        input: 'GET /version HTTP/1.0\r\n\r\n',
      },
    );
    return stdout.includes('etcdserver');
  });
}

/** Lists the connections to the client listeners of the running etcd. */
import { parseEnvFile } from '@etcd-agent/etcd';
import { establishedSockets, readStartupConfig, socketsOf, type TcpSocket } from '@etcd-agent/platform';
import { type PlaintextConnections, plaintextConnectionsMax } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { urlHostname } from './addresses.js';

export async function clientConnections(
  { files, paths, services, store }: Pick<AgentHost, 'files' | 'paths' | 'services' | 'store'>,
  listeners: 'plaintext' | 'all',
): Promise<PlaintextConnections> {
  const [running, service] = await Promise.all([
    readStartupConfig(files, paths.startedWith),
    services.observe(),
  ]);
  const urls =
    parseEnvFile(running?.settings ?? '')
      .values.get('ETCD_LISTEN_CLIENT_URLS')
      ?.split(',') ??
    (await store.spec())?.etcd.listenClientURLs ??
    [];
  const sockets = await establishedSockets();
  const ofEtcd = 'pid' in service && service.pid !== undefined ? await socketsOf(service.pid) : undefined;
  const ofAgent = await socketsOf(process.pid);
  return {
    incoming: incomingConnections(urls, sockets, ofEtcd, listeners).slice(0, plaintextConnectionsMax),
    own: sockets
      .filter(({ inode }) => ofAgent?.has(inode))
      .map(({ local }) => local)
      .slice(0, plaintextConnectionsMax),
  };
}

/**
 * etcd's JSON gateway connects to each of etcd's own listeners. Those connections are recognized by the inodes in
 * `ofEtcd`. If the inodes are unknown, both ends of the connection must belong to the same user other than root.
 */
export function incomingConnections(
  listenClientURLs: readonly string[],
  sockets: readonly TcpSocket[],
  ofEtcd: ReadonlySet<string> | undefined,
  listeners: 'plaintext' | 'all' = 'plaintext',
): PlaintextConnections['incoming'] {
  const text = ({ address, port }: TcpSocket['local']) => `${address} ${port}`;
  const byEndpoints = new Map(sockets.map((each) => [`${text(each.local)} ${text(each.remote)}`, each]));
  const isGateway = ({ local, remote, uid }: TcpSocket) => {
    const client = byEndpoints.get(`${text(remote)} ${text(local)}`);
    return client !== undefined && (ofEtcd?.has(client.inode) ?? (uid !== 0 && client.uid === uid));
  };
  return listenClientURLs
    .filter((url) => listeners === 'all' || url.startsWith('http:'))
    .flatMap((url) => {
      const isShared = ['http', 'https'].every((scheme) =>
        listenClientURLs.includes(url.replace(/^\w+/, scheme)),
      );
      const hosts = ['0.0.0.0', '::'].includes(urlHostname(url)) ? undefined : [urlHostname(url)];
      return sockets
        .filter(({ local }) => url.endsWith(`:${local.port}`) && (hosts?.includes(local.address) ?? true))
        .filter((socket) => !isGateway(socket))
        .map(({ local, remote }) => ({ local, remote, isShared }));
    });
}

/**
 * Finds the client endpoint that the local etcd is currently listening on. This can differ from the address in the
 * member spec, because an address change takes effect only when etcd restarts.
 */
import { parseEnvFile } from '@etcd-agent/etcd';
import { readStartupConfig } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { memoizeByText } from '../host/memoize-by-text.js';
import { isDnsName, urlHostname } from './addresses.js';

const clientURLsIn = memoizeByText((settings) => {
  const { values } = parseEnvFile(settings);
  return {
    advertiseClientURLs: values.get('ETCD_ADVERTISE_CLIENT_URLS')?.split(',') ?? [],
    listenClientURLs: values.get('ETCD_LISTEN_CLIENT_URLS')?.split(',') ?? [],
  };
});

/**
 * Returns the https client URL that the local etcd was started with. Falls back to the URL in the member spec if etcd's
 * startup settings were not recorded.
 */
export async function localEndpoint(
  { files, paths }: Pick<AgentHost, 'files' | 'paths'>,
  { etcd, node, agents }: Pick<MemberSpec, 'etcd' | 'node' | 'agents'>,
): Promise<string> {
  const running = await readStartupConfig(files, paths.startedWith);
  const known = () => agents.find(({ name }) => name === node)?.clientURLs ?? [];
  return httpsEndpoint(clientURLsIn(running?.settings ?? ''), known) ?? httpsEndpoint(etcd, known)!;
}

/**
 * A member that advertises only http is reached at its first https listener. If that listener is a wildcard or the node
 * has a DNS name, the host comes from the URLs that the other agents use (`known`), which the certificate covers.
 */
function httpsEndpoint(
  urls: Pick<MemberSpec['etcd'], 'advertiseClientURLs' | 'listenClientURLs'>,
  known: () => readonly string[],
): string | undefined {
  const isHttps = (url: string) => url.startsWith('https:');
  const advertised = urls.advertiseClientURLs.find(isHttps);
  const listener = urls.listenClientURLs.find(isHttps);
  if (advertised !== undefined || listener === undefined) return advertised;
  const [current] = known();
  const isWildcard = ['0.0.0.0', '::'].includes(urlHostname(listener));
  if (current === undefined || !(isWildcard || isDnsName(urlHostname(current)))) return listener;
  const port = listener.slice(listener.lastIndexOf(':'));
  return known().find((url) => url.endsWith(port)) ?? current.replace(/:\d+$/, port);
}

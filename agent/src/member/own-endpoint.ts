/**
 * Finds the client endpoint that the local etcd is currently listening on. This can differ from the address in the
 * member spec, because an address change takes effect only when etcd restarts.
 */
import { parseEnvFile } from '@etcd-agent/etcd';
import { readStartedWith } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { memoizeByText } from '../host/memoize-by-text.js';

const endpointIn = memoizeByText(
  (settings) => parseEnvFile(settings).values.get('ETCD_ADVERTISE_CLIENT_URLS')?.split(',')[0],
);

/**
 * Returns the client URL that the local etcd was started with. Falls back to the URL in the member spec if etcd's
 * startup settings were not recorded.
 */
export async function ownEndpoint(
  { files, paths }: Pick<AgentHost, 'files' | 'paths'>,
  { etcd }: Pick<MemberSpec, 'etcd'>,
): Promise<string> {
  const running = await readStartedWith(files, paths.startedWith);
  return endpointIn(running?.settings ?? '') ?? etcd.advertiseClientURLs[0]!;
}

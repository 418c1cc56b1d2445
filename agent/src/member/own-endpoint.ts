/**
 * Finds the client endpoint that the local etcd was started with. A newer spec may have a different address, which
 * applies only after a restart.
 */
import { parseEnvFile } from '@etcd-agent/etcd';
import { readStartedWith } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { memoizeByText } from '../host/memoize-by-text.js';

const endpointIn = memoizeByText(
  (settings) => parseEnvFile(settings).values.get('ETCD_ADVERTISE_CLIENT_URLS')?.split(',')[0],
);

/** Returns the client URL that the local etcd was started with, or the URL in the spec if no start was recorded. */
export async function ownEndpoint(
  { files, paths }: Pick<AgentHost, 'files' | 'paths'>,
  { etcd }: Pick<MemberSpec, 'etcd'>,
): Promise<string> {
  const running = await readStartedWith(files, paths.startedWith);
  return endpointIn(running?.settings ?? '') ?? etcd.advertiseClientURLs[0]!;
}

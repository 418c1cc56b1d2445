/** The RPC client for one agent. It chooses the default timeouts, and distinguishes a slow agent from an absent one. */
import type { LinkChannel } from '@etcd-agent/platform';
import { type AgentMethods, agentMethods, LinkError, type RpcClient, rpcClient } from '@etcd-agent/protocol';
import { SlowCall } from './dial-error.js';

/**
 * These methods read WAL segments or the database, which is slow on a busy host. If the agent is absent, missed pings
 * close the link long before this timeout.
 */
const longReads: ReadonlySet<keyof AgentMethods> = new Set([
  'operation.look',
  'disk.report',
  'etcd.storedMembers',
  'etcd.upgradeFacts',
  'adopt.check',
  'rehearsal.checkHost',
  'preflight.wal',
] as const);
const longReadMsMax = 2 * 60_000;

export function agentClient(channel: LinkChannel): RpcClient<AgentMethods> {
  const client = rpcClient<AgentMethods>(channel, agentMethods);
  return {
    async call(method, params, timeoutMs = longReads.has(method) ? longReadMsMax : undefined) {
      const pongs = channel.pongs();
      try {
        return await client.call(method, params, timeoutMs);
      } catch (error) {
        const isSlow = error instanceof LinkError && error.kind === 'timeout' && channel.pongs() > pongs;
        throw isSlow ? new SlowCall('timeout', error.message) : error;
      }
    },
  };
}

/**
 * RPC handlers that test a change before it is applied. They do not modify the real etcd member, so they do not need
 * the reconciler's mutex.
 */
import type { AgentMethods, RpcHandlers } from '@etcd-agent/protocol';
import { checkHost } from '../../checks/rehearsal/check-host.js';
import { rehearse } from '../../checks/rehearsal/rehearse.js';
import { etcdBinaryPath } from '../../member/binary/etcd-binary.js';
import { resolveBinarySelector } from '../../member/install/activate-binary.js';
import type { RpcCallContext } from '../call-context.js';

/** Long enough for the resolver to time out on the first DNS server and ask the second. */
const lookupMsMax = 7_000;

export const rehearsalHandlers: RpcHandlers<
  Pick<AgentMethods, 'dns.resolve' | 'rehearsal.checkHost' | 'rehearsal.run'>,
  RpcCallContext
> = {
  'dns.resolve': async ({ names }, { host: { machine } }) => ({
    lookups: await Promise.all(
      names.map(async (name) => ({ name, ...(await machine.resolve(name, lookupMsMax)) })),
    ),
    local: [...machine.addresses()],
  }),

  'rehearsal.checkHost': ({ settings, nonce }, { host, preflight }) =>
    checkHost(host, settings, (endpoint) => preflight.listen(endpoint, nonce, false)),

  async 'rehearsal.run'({ settings, program }, { host, caller }) {
    const binary =
      program === undefined ? await etcdBinaryPath(host) : (await resolveBinarySelector(host, program)).path;
    const disconnected = new Promise<void>((resolve) => caller.channel.onClose(() => resolve()));
    return rehearse(host, binary, settings, disconnected);
  },
};

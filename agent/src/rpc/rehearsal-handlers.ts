/**
 * RPC handlers that test a change before it is applied. They do not modify the real etcd member, so they do not need
 * the reconciler's mutex.
 */
import type { AgentMethods, Handlers } from '@etcd-agent/protocol';
import { resolveEtcdChoice } from '../install/use-etcd.js';
import { etcdProgram } from '../member/etcd-program.js';
import { checkHost } from '../rehearsal/check-host.js';
import { rehearse } from '../rehearsal/rehearse.js';
import type { CallContext } from './call-context.js';

export const rehearsalHandlers: Handlers<
  Pick<AgentMethods, 'rehearsal.checkHost' | 'rehearsal.run'>,
  CallContext
> = {
  'rehearsal.checkHost': ({ settings, nonce }, { host, preflight }) =>
    checkHost(host, settings, (endpoint) => preflight.listen(endpoint, nonce, false)),

  async 'rehearsal.run'({ settings, program }, { host, caller }) {
    const binary =
      program === undefined ? await etcdProgram(host) : (await resolveEtcdChoice(host, program)).path;
    const disconnected = new Promise<void>((resolve) => caller.channel.onClose(() => resolve()));
    return rehearse(host, binary, settings, disconnected);
  },
};

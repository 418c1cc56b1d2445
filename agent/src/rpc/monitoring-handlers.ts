/** RPC handlers that support the metrics. */
import { type AgentMethods, Fault, type Handlers } from '@etcd-agent/protocol';
import type { CallContext } from './call-context.js';

export const monitoringHandlers: Pick<
  Handlers<AgentMethods, CallContext>,
  'peer.monitoring' | 'change.announce'
> = {
  async 'peer.monitoring'(_params, { host, metrics }) {
    const revoked = await metrics.revoked();
    if (revoked === undefined) throw new Fault('failed', 'the revocation list is unreadable');
    return { now: host.clock.now().toISOString(), revoked: [...revoked] };
  },

  async 'change.announce'({ id, forMs }, { plannedChanges }) {
    plannedChanges.announce(id, forMs);
    return {};
  },
};

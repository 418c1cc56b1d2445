/** RPC handlers for `etcd-agent drain`. The caller's certificate says whose drain a request concerns. */
import { type AgentMethods, Fault, type RpcHandlers } from '@etcd-agent/protocol';
import { disconnectSignal, type RpcCallContext } from '../call-context.js';

type DrainMethods = Pick<
  AgentMethods,
  'peer.drain' | 'peer.claimDrain' | 'peer.endDrain' | 'peer.requestDrain'
>;

export const drainHandlers: RpcHandlers<DrainMethods, RpcCallContext> = {
  async 'peer.drain'(_params, { reconciler }) {
    const drain = reconciler.healer.drain.current();
    if (drain === undefined) return { drain: null, blocksChanges: false };
    const cluster = reconciler.healer.lastAssessment()?.observed.cluster;
    const blocksChanges =
      cluster?.kind === 'known' &&
      cluster.alarms.length === 0 &&
      cluster.healthy.length === cluster.members.length;
    return { drain: { node: drain.node, remainingMs: drain.remainingMs }, blocksChanges };
  },

  'peer.claimDrain': async ({ forMs }, { drains, caller }) => ({
    refusal: (await drains.grant(caller.name, forMs)) ?? null,
  }),

  'peer.endDrain': async (_params, { drains, caller, self }) => ({
    wasDrained: await (caller.name === self.node ? drains.endOwn() : drains.endCopy(caller.name)),
  }),

  async 'peer.requestDrain'(request, context) {
    if (context.caller.name !== context.self.node)
      throw new Fault('unauthorised', 'a node can be drained only on its own host');
    return context.drains.request(request, disconnectSignal(context));
  },
};

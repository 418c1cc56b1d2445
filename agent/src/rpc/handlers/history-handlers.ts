/** RPC handlers for the key history and for salvage. They take no lock that healing needs. */
import type { AgentMethods, RpcHandlers } from '@etcd-agent/protocol';
import { disconnectSignal, type RpcCallContext } from '../call-context.js';

type HistoryMethods = Pick<
  AgentMethods,
  Extract<keyof AgentMethods, `${'history' | 'salvage'}.${string}` | 'peer.archive'>
>;

export const historyHandlers: RpcHandlers<HistoryMethods, RpcCallContext> = {
  'peer.archive': async (_params, { keyHistory }) => ({ archive: keyHistory.archiver.status() }),
  'history.ranges': async (_params, context) => ({
    ranges: await context.keyHistory.ranges(disconnectSignal(context)),
  }),
  'history.resolve': (params, context) => context.keyHistory.resolve(params, disconnectSignal(context)),
  'history.countDated': (params, context) => context.keyHistory.countDated(params, disconnectSignal(context)),
  'history.changes': (params, context) => context.keyHistory.changes(params, disconnectSignal(context)),
  'history.deletedObjects': (params, context) =>
    context.keyHistory.deletedObjects(params, disconnectSignal(context)),
  'history.findDeleted': (params, context) =>
    context.keyHistory.findDeleted(params, disconnectSignal(context)),
  'history.replayAndKeep': (params, context) =>
    context.keyHistory.replays.keep(params, disconnectSignal(context)),
  'salvage.survey': (params, context) => context.salvage.survey(params, disconnectSignal(context)),
  'salvage.exportLog': (params, context) => context.salvage.exportLog(params, disconnectSignal(context)),
  'salvage.run': (params, context) => context.salvage.run(params, disconnectSignal(context)),
};

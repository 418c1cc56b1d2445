/** RPC handlers for the copy of the coordinator's state. */
import { type AgentMethods, Fault, type RpcHandlers } from '@etcd-agent/protocol';
import {
  readStateCopy,
  stateCopyMutex,
  stateCopyVersion,
  writeStateCopy,
} from '../../host/state/state-copy.js';
import type { RpcCallContext } from '../call-context.js';

export const stateCopyHandlers: Pick<
  RpcHandlers<AgentMethods, RpcCallContext>,
  'stateCopy.describe' | 'stateCopy.read' | 'stateCopy.write'
> = {
  'stateCopy.describe': async (_params, { host }) => ({
    version: (await stateCopyVersion(host)) ?? null,
    path: host.paths.stateCopy,
  }),

  'stateCopy.read': async (_params, { host }) => ({ text: (await readStateCopy(host)) ?? null }),

  'stateCopy.write': ({ text, version, replaces }, { host }) =>
    stateCopyMutex.run(async () => {
      if ((await host.store.retirement()) !== undefined) throw new Fault('refused', 'the node is retired');
      await writeStateCopy(host, text, version, replaces ?? undefined);
      return {};
    }),
};

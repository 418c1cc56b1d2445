/** RPC handlers for `coordinator data top`. They take no lock, so healing continues while they run. */
import {
  type AgentMethods,
  Fault,
  type RpcHandlers,
  readLoadSchema,
  writeLoadSchema,
} from '@etcd-agent/protocol';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { walPathOf } from '../../member/data/wal-links.js';
import { runLoadJob } from '../../report/load/job.js';
import { disconnectSignal, type RpcCallContext } from '../call-context.js';

export const workloadHandlers: Pick<
  RpcHandlers<AgentMethods, RpcCallContext>,
  'load.writes' | 'load.reads'
> = {
  async 'load.writes'(params, context) {
    const walDir = walPathOf((await etcdSettings(context)).dataDir);
    return runLoadJob({ kind: 'writes', walDir, ...params }, writeLoadSchema, disconnectSignal(context));
  },

  async 'load.reads'(params, context) {
    const logLevel = (await etcdSettings(context)).options?.ETCD_LOG_LEVEL ?? 'info';
    const { name, logFile } = context.host.services.describe();
    const log = logFile === undefined ? { unit: name } : { file: logFile };
    return runLoadJob({ kind: 'reads', log, logLevel, ...params }, readLoadSchema, disconnectSignal(context));
  },
};

async function etcdSettings({ host }: RpcCallContext) {
  const spec = await effectiveSpec(host);
  if (spec === undefined) throw new Fault('failed', 'this node has no etcd member yet');
  return spec.etcd;
}

/**
 * RPC handlers for the steps of a cluster-wide operation, such as a restore. Each step holds the agent's mutex, and is
 * rejected unless its operation ID matches the one in the member spec.
 */

import { clearAuthTokens } from '@etcd-agent/etcd';
import { type AgentMethods, Fault, type RpcHandlers } from '@etcd-agent/protocol';
import { installRestoredData, stageRestoredData } from '../../backup/restore/install-restored-data.js';
import { requireOperationSpec } from '../../backup/restore/operation-spec.js';
import { observeOperation, quarantineForOperation } from '../../backup/restore/quarantine.js';
import { restoreQuarantinedData } from '../../backup/restore/restore-quarantined-data.js';
import { startForOperation } from '../../backup/restore/start.js';
import { startReasonOf } from '../../heal/execute/data-gate.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Mutex } from '../../host/mutex.js';
import { activateEtcdBinary, resolveBinarySelector } from '../../member/install/activate-binary.js';
import type { RpcCallContext } from '../call-context.js';

type OperationMethods = Pick<AgentMethods, Extract<keyof AgentMethods, `operation.${string}`>>;

/**
 * Tracks restores in progress. If the coordinator retries after a crash or a lost connection, it gets the result of the
 * original call instead of starting a second restore.
 */
const restoresInProgress = new WeakMap<
  AgentHost,
  { readonly operation: string; readonly end: ReturnType<typeof install> }
>();

const stepMutexes = new WeakMap<AgentHost, Mutex>();

export const operationHandlers: RpcHandlers<OperationMethods, RpcCallContext> = {
  'operation.look': ({ operation }, { host }) => observeOperation(host, operation),

  'operation.stage': ({ operation }, context) =>
    serialize(context, async () => {
      const { host, reconciler, snapshots } = context;
      const end = await stageRestoredData({ host, snapshots, mutex: reconciler.mutex }, operation);
      await recordStep(context, 'stage', operation, end);
      return end;
    }),

  'operation.quarantine': ({ operation }, context) =>
    step(context, 'quarantine', operation, () => quarantineForOperation(context.host, operation)),

  async 'operation.place'({ operation }, context) {
    const { host } = context;
    const running = restoresInProgress.get(host);
    if (running?.operation === operation) return running.end;
    if (running !== undefined)
      throw new Fault('busy', `this agent is restoring a data directory for operation ${running.operation}`);
    const end = install(context, operation);
    restoresInProgress.set(host, { operation, end });
    try {
      return await end;
    } finally {
      restoresInProgress.delete(host);
    }
  },

  'operation.putBack': ({ operation }, context) =>
    step(context, 'putBack', operation, () => restoreQuarantinedData(context.host, operation)),

  'operation.useEtcd': ({ operation, program }, context) =>
    step(context, 'useEtcd', operation, async () => {
      const { host } = context;
      const spec = await requireOperationSpec(host, operation, 'restore', 'undo');
      const { version } = await resolveBinarySelector(host, program);
      await activateEtcdBinary(host, spec, program);
      return { version };
    }),

  'operation.start': ({ operation }, context) =>
    step(context, 'start', operation, async () => {
      const { host, reconciler } = context;
      clearAuthTokens();
      const end = await startForOperation(host, operation, (spec) =>
        reconciler.healer.gate.permitStart(startReasonOf(spec), spec),
      );
      reconciler.onStart();
      return end;
    }),
};

async function install(context: RpcCallContext, operation: string) {
  const { host, reconciler, snapshots } = context;
  const end = await installRestoredData({ host, snapshots, mutex: reconciler.mutex }, operation);
  await recordStep(context, 'place', operation, end);
  return end;
}

function step<T extends object>(
  context: RpcCallContext,
  name: string,
  operation: string,
  act: () => Promise<T>,
): Promise<T> {
  return serialize(context, () =>
    context.reconciler.mutex.run(async () => {
      const end = await act();
      await recordStep(context, name, operation, end);
      return end;
    }),
  );
}

/**
 * Runs steps one at a time. Staging is too slow to hold the agent's mutex, and continues if its coordinator is killed,
 * but no other step may move the data directory while it writes there.
 */
function serialize<T>({ host }: RpcCallContext, act: () => Promise<T>): Promise<T> {
  return stepMutexes.getOrInsert(host, new Mutex()).run(act);
}

async function recordStep(
  { host, reconciler }: RpcCallContext,
  name: string,
  operation: string,
  end: object,
): Promise<void> {
  host.log.info({ operation, ...end }, `operation: ${name}`);
  const evidence = Object.fromEntries(
    Object.entries(end).map(([key, value]) => [
      key,
      typeof value === 'boolean' ? value : String(value).slice(0, 500),
    ]),
  );
  await reconciler.healer.events.record(
    'operator',
    'operation',
    `completed step "${name}" of operation ${operation}`,
    evidence,
  );
}

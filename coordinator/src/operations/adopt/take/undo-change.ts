/** Implements `coordinator adopt undo`. */
import { systemClock } from '@etcd-agent/platform';
import { coordinator, rerunCommand } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { combineNodeFailures } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { observeMembers } from '../../../cluster/members/observe-members.js';
import {
  type Cluster,
  nodeAddressOf,
  openCluster,
  readClusterRecord,
} from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { createDependentUnitGate } from '../../rolling/await-dependents.js';
import { runRollingChange } from '../../rolling/rolling-change.js';
import type { Change, ResourceScope } from '../../runner/change.js';
import type { ForeignConnection } from '../connect/connection.js';
import { AdoptionState } from './adoption-state.js';
import { observeAdoptionAgents } from './observe-agents.js';
import { OriginalClusterAccess } from './original-cluster-access.js';
import { adoptedNodes, refuseUnfinishedTakeover } from './plan/adopted-nodes.js';
import {
  type AdoptionUndoFacts,
  type AdoptionUndoPlan,
  type AdoptionUndoRequest,
  planAdoptionUndo,
} from './plan/plan-undo.js';
import { rollBackNodeTakeover } from './take-node.js';

interface UndoOptions extends AdoptionUndoRequest {
  readonly connection: ForeignConnection;
}

interface Observed extends AdoptionUndoFacts {
  readonly cluster: Cluster;
  readonly record: ClusterRecord;
  readonly links: readonly NodeLink[];
  readonly access: OriginalClusterAccess;
}

/** The observation is undefined if no adoption has begun. */
export function undoAdoptionChange(
  context: CommandContext,
  order: UndoOptions,
): Change<Observed | undefined, AdoptionUndoPlan, void> {
  const { progress, cancellation } = context;
  return {
    action: 'adopt undo',
    interruptsMembers: true,
    patroniCheck: 'sigterm',
    excludesMaintenance: true,
    duringAdoption: 'allowed',
    observe: (scope) => observe(context.stateDir, order, scope),
    plan: (observed) =>
      observed ? planAdoptionUndo(order, observed) : { unchecked: [], rolling: [], completes: false },
    outline({ unchecked, rolling, completes }, observed) {
      const nodes = [...unchecked, ...rolling];
      const restore = 'restore the previous configuration of';
      const steps = [
        ...(nodes.length > 0 && observed?.record.adoption?.stage === 'taken'
          ? ['stop healing on all nodes']
          : []),
        ...(unchecked.length > 0 ? [`${restore} ${unchecked.join(', ')} without health checks`] : []),
        ...(rolling.length > 0 ? [`${restore} ${rolling.join(', ')}, one at a time, the leader last`] : []),
        ...(completes ? ['return the state directory to its state before the adoption'] : []),
      ];
      const question = `Undo the adoption of ${nodes.join(', ')} in cluster ${observed?.cluster.topology.name}?`;
      return {
        steps,
        nodes,
        resume: rerunCommand(),
        confirmation: nodes.length > 0 ? { question } : undefined,
      };
    },
    async execute({ unchecked, rolling, completes }, observed, operation) {
      const { cluster, record, links, access, taken } = observed!;
      const adoption = new AdoptionState(cluster, record, links);
      const release = (node: string, waits: boolean) => {
        const link = links.find(({ nodeAddress }) => nodeAddress.name === node)!;
        return cancellation.protect(`${node} is being restored`, () =>
          progress.phase(`Restore the previous configuration of ${node}`, () =>
            rollBackNodeTakeover({ cluster, adoption, access, link }, waits),
          ),
        );
      };
      await operation.step('stop healing', () => adoption.publish({ stage: 'taking', taken: [...taken] }));
      // Members that are down may need each other for quorum, so only the last one is awaited.
      for (const node of unchecked)
        await operation.step(`undo ${node}`, () => release(node, node === unchecked.at(-1)));
      if (rolling.length > 0)
        await runRollingChange({
          ...{ nodes: rolling, operation, cancellation, observe: access.observe, connect: access.connect },
          clock: systemClock,
          dependents: await createDependentUnitGate(context, links),
          verb: 'undo',
          moreBlockers: () => [],
          resume: () => rerunCommand(),
          changeMember: ({ node }) => release(node, true),
        });
      if (completes)
        await operation.step('reset the state directory', () => adoption.abandon(order.connection));
    },
  };
}

async function observe(
  stateDir: string,
  { node, connection }: UndoOptions,
  scope: ResourceScope,
): Promise<Observed | undefined> {
  const cluster = await openCluster(stateDir);
  if (node !== undefined) nodeAddressOf(cluster, node, 'adopt undo');
  const record = await readClusterRecord(cluster.state);
  if (record === undefined) return undefined;
  if (record.adoption === undefined)
    throw new Failure({
      exit: 'refused',
      what: `cluster ${cluster.topology.name} has no unfinished adoption to undo`,
      next: `${coordinator()} status`,
    });
  const connections = await scope.agents(cluster, cluster.nodeAddresses);
  const { statuses, silent } = await observeAdoptionAgents(connections);
  refuseUnfinishedTakeover(statuses);
  const taken = adoptedNodes(record, statuses);
  // While healing is on, every agent has to stop it first. Afterward, only the restored nodes are needed.
  const needed = taken.filter((each) => record.adoption?.stage === 'taken' || (node ?? each) === each);
  const missing = silent.filter(({ nodeAddress }) => needed.includes(nodeAddress.name));
  if (missing.length > 0) throw combineNodeFailures(missing);
  const idOf = (name: string) => record.members.find((each) => each.name === name)!.memberId;
  const access = new OriginalClusterAccess(
    connection,
    record.adoption.endpoints.map((each) => ({ ...each, memberId: idOf(each.node) })),
  );
  const addresses = cluster.nodeAddresses.filter(({ name }) => taken.includes(name));
  const [state, own] = await Promise.all([
    access.observe(),
    observeMembers(addresses, await readAdminCredentials(cluster.state)),
  ]);
  const serving = own.members.filter(({ healthy }) => healthy).map((each) => each.node);
  return { cluster, record, links: connections.links, access, taken, statuses, state, serving };
}

/** Implements `coordinator adopt finish`. */

import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { FailedAgent } from '../../../cluster/agents/query-agents.js';
import { type AgentConnections, runOnAllAgents } from '../../../cluster/link/connect.js';
import { type Cluster, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { areSpecsPublished, publishSpecs } from '../../../cluster/specs/publish-specs.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Change } from '../../runner/change.js';
import { AdoptionState } from './adoption-state.js';
import { observeAdoptionAgents } from './observe-agents.js';
import type { AdoptionStatuses } from './plan/adopted-nodes.js';

interface Observed {
  readonly cluster: Cluster;
  readonly record: ClusterRecord | undefined;
  readonly connections: AgentConnections;
  readonly statuses: AdoptionStatuses;
  readonly silent: readonly FailedAgent[];
}

interface Backups {
  readonly node: string;
  readonly directory: string;
}

/**
 * The plan is whether there is an adoption to finish. Neither a healthy cluster nor every agent is required, because the
 * commands that recover a cluster or replace a host are refused until the adoption is finished.
 */
export function finishAdoptionChange({
  stateDir,
}: CommandContext): Change<Observed, boolean, readonly Backups[]> {
  return {
    action: 'adopt finish',
    interruptsMembers: true,
    patroniCheck: 'notNeeded',
    affectsDependents: false,
    excludesMaintenance: true,
    duringAdoption: 'allowed',
    async observe(scope) {
      const cluster = await openCluster(stateDir);
      const record = await readClusterRecord(cluster.state);
      const connections = await scope.agents(
        cluster,
        record?.adoption === undefined ? [] : cluster.nodeAddresses,
      );
      return { cluster, record, connections, ...(await observeAdoptionAgents(connections)) };
    },
    plan({ cluster, record, statuses }) {
      if (record !== undefined && record.adoption === undefined) return false;
      const remaining = cluster.nodeAddresses
        .map(({ name }) => name)
        .filter(
          (name) =>
            !record?.adoption?.taken.includes(name) ||
            !/^(taken|finished)$/.test(statuses.get(name)?.stage ?? 'taken'),
        );
      if (remaining.length === 0 && record?.adoption?.stage === 'taken') return true;
      throw new Failure({
        exit: 'refused',
        what:
          remaining.length === 0
            ? 'adopt take was interrupted'
            : `these nodes are not taken yet: ${remaining.join(', ')}`,
        ...refusalAdvice.takeRemaining(),
      });
    },
    outline(isOpen, { cluster, silent }) {
      if (!isOpen) return { steps: [] };
      return {
        steps: [
          'keep the previous units and static pods from starting etcd, and keep their backups on the hosts',
          ...silent.map(({ nodeAddress }) => `skip ${nodeAddress.name}, whose agent is unreachable`),
          'allow all commands; adopt undo is no longer possible',
        ],
        nodes: cluster.nodeAddresses.map(({ name }) => name),
        resume: `${coordinator()} adopt finish`,
        confirmation: {
          question: `Finish the adoption of cluster ${cluster.topology.name}? It cannot be undone.`,
        },
      };
    },
    async execute(_isOpen, { cluster, record: stored, connections, statuses }, operation) {
      const links = connections.links.filter(({ nodeAddress }) => statuses.has(nodeAddress.name));
      // An interrupted take may not have turned healing on everywhere.
      const { record } = (await areSpecsPublished(cluster, stored!, connections))
        ? { record: stored! }
        : await operation.step('update the agents', () => publishSpecs(cluster, stored!, connections));
      const backups = await operation.step('finish on the hosts', () =>
        runOnAllAgents(links, async ({ nodeAddress, call }) => ({
          node: nodeAddress.name,
          directory: (await call('adopt.finish', {}, 90_000)).backups,
        })),
      );
      await operation.step('record the end of the adoption', () =>
        new AdoptionState(cluster, record, links).finish(),
      );
      return backups;
    },
  };
}

/**
 * Resumes an interrupted `restore`, `restore undo` or `recover`. If the operation has already finished, updates any
 * agents that were unreachable at the time.
 */
import type { CommandContext } from '../../../base/context.js';
import type { SnapshotCopy } from '../../../cluster/agents/distribute.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { combineNodeFailures } from '../../../cluster/link/connect.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import type { PublishSpecsResult } from '../../../cluster/specs/publish-specs.js';
import { publishSpecs } from '../../../cluster/specs/publish-specs.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Change } from '../../runner/change.js';
import { linksForNodes } from './observe.js';
import { readBootstrappedRecord } from './pipeline/record.js';
import type { ClusterOperationResult } from './pipeline/run-operation.js';
import { operationAuditDetails } from './pipeline/run-operation.js';
import { runClusterOperation } from './pipeline/stages.js';

interface Observed {
  readonly cluster: Cluster;
  readonly record: ClusterRecord;
  readonly connections: AgentConnections;
}

type Resumed = ClusterOperationResult | PublishSpecsResult;

export function resumeRestoreChange(
  { stateDir, progress, cancellation }: CommandContext,
  action: string,
  timeoutMs: number,
  original?: SnapshotCopy,
): Change<Observed, ClusterRecord['underWay'], Resumed> {
  return {
    action,
    interruptsMembers: true,
    patroniCheck: 'own',
    excludesMaintenance: true,
    duringAdoption: 'refused',
    async observe(scope) {
      const cluster = await openCluster(stateDir);
      const record = await readBootstrappedRecord(cluster.state);
      const connections = await scope.agents(cluster, cluster.nodeAddresses);
      if (record.underWay === undefined && connections.links.length === 0)
        throw combineNodeFailures(connections.failures);
      return { cluster, record, connections };
    },
    plan: ({ record }) => record.underWay,
    outline(inProgress) {
      if (inProgress === undefined) return { steps: ['update the agents that were unreachable'] };
      const { id, nodes, command } = inProgress;
      return { id, nodes, resume: command, steps: [`resume operation ${id}`] };
    },
    async execute(inProgress, { cluster, record, connections }, audited) {
      if (inProgress !== undefined)
        return runClusterOperation(
          { cluster, connections, progress, cancellation, audited, timeoutMs, isResumed: true, original },
          record,
        );
      const published = await audited.step('update the agents', () =>
        publishSpecs(cluster, record, connections),
      );
      const behind = linksForNodes(connections, published.updated).filter(
        ({ hello }) => hello.generation < record.generation,
      );
      return { ...published, updated: behind.map(({ nodeAddress }) => nodeAddress.name) };
    },
    audit: operationAuditDetails,
  };
}

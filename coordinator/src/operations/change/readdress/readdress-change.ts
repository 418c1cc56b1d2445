/**
 * Changes the member addresses in a cluster that has lost quorum. The member list cannot be updated without quorum, so
 * this operation stops all members, takes a snapshot and restores the cluster with the new addresses.
 */

import { parseEtcdVersion } from '@etcd-agent/etcd';
import type { CommandContext } from '../../../base/context.js';
import { installedEtcdVersions } from '../../../cluster/agents/etcd-versions.js';
import { oldestVersion } from '../../../cluster/agents/plan/versions.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import { desiredNodes, requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import {
  describeUnfinishedOperation,
  resumeRecoverCommand,
} from '../../../cluster/record/unfinished-restore.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { addressMovesOf, withOldAndNewAddresses } from '../../../store/topology/changes/address-moves.js';
import { diffTopologies, diffTopologiesByNodeName } from '../../../store/topology/changes/differences.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import type { ParsedTopology, Topology } from '../../../store/topology/read.js';
import { linksForNodes, observeForRestore } from '../../recovery/from-snapshot/observe.js';
import { reviewLossless } from '../../recovery/from-snapshot/pipeline/review.js';
import type { ClusterOperationResult } from '../../recovery/from-snapshot/pipeline/run-operation.js';
import { operationAuditDetails } from '../../recovery/from-snapshot/pipeline/run-operation.js';
import { installData } from '../../recovery/from-snapshot/pipeline/stages.js';
import { observeForRecovery } from '../../recovery/lost-quorum/observe.js';
import { rehearseTopology } from '../../rehearsal/rehearse.js';
import { connectedClientNotes } from '../../rolling/connected-clients.js';
import type { Change, ResourceScope } from '../../runner/change.js';
import { rehearseAndInstallCertificates } from '../../security/certificates/install-certificates.js';
import { issueCertificatesForNodes } from '../../security/certificates/issue-node-certificates.js';
import { monitoringNotes } from '../apply/monitoring-notes.js';
import type { ReaddressPlan } from './plan/plan-readdress.js';
import { planReaddress } from './plan/plan-readdress.js';

/**
 * How long to wait for the members to start at their new addresses. The timeout is long because etcd reads its whole
 * database at startup.
 */
export const readdressMsMax = 5 * 60_000;

export interface ReaddressRequest {
  readonly reading: ParsedTopology;
  /** The command line for retrying this operation. */
  readonly resume: string;
  readonly timeoutMs: number;
}

type Observed = Awaited<ReturnType<typeof observe>>;

export function readdressChange(
  context: CommandContext,
  { reading, resume, timeoutMs }: ReaddressRequest,
): Change<Observed, ReaddressPlan, ClusterOperationResult> {
  const { stateDir, progress } = context;
  const { topology } = reading;
  const { name } = topology;
  return {
    action: loggedActions.apply,
    interruptsMembers: true,
    patroniCheck: 'notNeeded',
    excludesMaintenance: true,
    duringAdoption: 'refused',
    observe: (scope) =>
      progress.phase('Inspect the data on every node', () => observe(scope, stateDir, topology)),
    plan: planReaddress,
    outline: ({ nodes, steps }, { record: { clusterId, generation } }) => ({
      nodes,
      steps,
      resume,
      before: { clusterId, generation },
      confirmation: {
        name,
        question: `${name} has no quorum. This stops all members and restarts the cluster at the new addresses.`,
      },
    }),
    // Set `replacesData` to skip the quota check: without quorum, a full database cannot be compacted to fit the quota.
    rehearse: ({ nodes }, { connections }) =>
      rehearseTopology(context, { connections, nodes, topology, replacesData: true }),
    async execute(
      { nodes, sources, quorum },
      { cluster, record, connections, moves, restore, etcd },
      audited,
    ) {
      // Issue certificates that cover both the old and new addresses, so that the old cluster remains usable if the
      // command is interrupted after this step.
      const moving = moves.flatMap((move) =>
        linksForNodes(connections, [move.after.name]).map((link) => ({
          ...link,
          nodeAddress: withOldAndNewAddresses(move),
        })),
      );
      const title = 'Issue certificates for the new addresses';
      await audited.step(title, () =>
        progress.phase(title, async (report) =>
          rehearseAndInstallCertificates(
            cluster,
            await issueCertificatesForNodes(cluster, moving, report),
            moving,
          ),
        ),
      );
      const readdressing = { topology: reading.sources.get('cluster.yaml')!, sources: [...sources], quorum };
      return installData(
        { cluster, connections, progress, cancellation: context.cancellation, audited, timeoutMs },
        {
          before: record,
          etcdVersion: etcd.text,
          revisions: restore.revisions,
          reviewed: reviewLossless({ kind: 'stoppedMembers', readdressing }),
          command: resumeRecoverCommand,
          nodes,
          bumpRevision: 0,
        },
      );
    },
    audit: operationAuditDetails,
  };
}

/** Whether an interrupted address change was targeting exactly this topology. */
export async function isReaddressingTo(stateDir: string, topology: Topology): Promise<boolean> {
  const { state, topology: stored } = await openCluster(stateDir);
  const operation = await describeUnfinishedOperation(state, await readClusterRecord(state));
  return operation?.kind === 'readdress' && diffTopologies(stored, topology).length === 0;
}

async function observe(scope: ResourceScope, stateDir: string, topology: Topology) {
  const stored = await openCluster(stateDir);
  const record = await requireBootstrappedRecord(stored);
  const cluster = { ...stored, topology, nodeAddresses: nodeAddressesOf(topology) };
  const desired = desiredNodes(cluster.nodeAddresses, record);
  const connections = await scope.agents(cluster, desired);
  const installed = await installedEtcdVersions(connections);
  const etcd = oldestVersion([...installed.values()]) ?? parseEtcdVersion(record.etcdVersion)!;
  const [disks, restore, stores] = await Promise.all([
    observeForRecovery(cluster, record, desired, connections),
    observeForRestore(cluster, record, connections, etcd),
    queryAgents(connections, (link) => link.call('snapshot.available', {})),
  ]);
  return {
    cluster,
    record,
    connections,
    etcd,
    installed,
    restore,
    snapshotDirs: stores.responded.map(({ nodeAddress, value }) => ({ node: nodeAddress.name, ...value })),
    clientNotes: [
      ...connectedClientNotes([], desired),
      'to give Patroni its hosts, restart it; a reload is not enough (see docs/guides/patroni.md#change-etcds-endpoints)',
      ...(await monitoringNotes(stored, cluster.nodeAddresses)),
    ],
    changes: diffTopologiesByNodeName(stored.topology, topology),
    moves: addressMovesOf(stored.nodeAddresses, desired),
    disks: { ...disks, givenUp: [], from: undefined },
  };
}

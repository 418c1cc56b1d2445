/** Implements `coordinator certs revoke node/NODE`. After an interruption, the next run replaces the keys again. */

import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { type FailedAgent, ignoreRemovedNodeFailures } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { desiredNodes, requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { type Cluster, nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { scheduleRevocationRestart } from '../../../cluster/revocation/open-connections.js';
import { type RemainingAccess, remainingAccess } from '../../../cluster/revocation/remaining-access.js';
import { enforceRevocations } from '../../../cluster/revocation/revocation.js';
import { describeRevocationRestart } from '../../../cluster/specs/plan/pending-restart.js';
import { publishSpecs } from '../../../cluster/specs/publish-specs.js';
import { readAdoptedCertificates } from '../../../store/ca/adopted.js';
import { readLedger } from '../../../store/ca/ledger/ledger.js';
import { readRotation } from '../../../store/ca/rotation-record.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Change } from '../../runner/change.js';
import { installCertificatesSequentially } from '../certificates/install-certificates.js';
import {
  type IssuedNodeCertificates,
  issueCertificatesForNodes,
} from '../certificates/issue-node-certificates.js';
import { requireCertificatesAccepted } from '../certificates/rehearse-chains.js';
import { restrictToNodes } from '../certificates/renew-nodes.js';
import { replaceAgentKey, revokeReplacedKeys } from '../certificates/replace-keys.js';
import { type NodeRevocationFacts, planNodeRevocation } from './plan/plan-revoke-node.js';

interface Observed extends NodeRevocationFacts {
  readonly cluster: Cluster;
  readonly record: ClusterRecord;
  readonly connections: AgentConnections;
  readonly members: readonly string[];
}

interface RevokedNode extends RemainingAccess {
  /** The nodes that still accept the previous keys. */
  readonly missed: readonly FailedAgent[];
}

export function revokeNodeChange(
  { stateDir, progress }: CommandContext,
  node: string,
): Change<Observed, readonly string[], RevokedNode> {
  let issued: readonly IssuedNodeCertificates[] = [];
  return {
    action: 'certs revoke',
    interruptsMembers: false,
    excludesMaintenance: true,
    duringAdoption: 'refused',
    // A compromised node must not be able to prevent a revocation.
    dispensableAgents: 'all',
    async observe(scope) {
      const cluster = await openCluster(stateDir);
      const { state, nodeAddresses } = cluster;
      nodeAddressOf(cluster, node, 'certs revoke node/');
      const record = await requireBootstrappedRecord(cluster);
      const connections = ignoreRemovedNodeFailures(await scope.agents(cluster, nodeAddresses), record);
      return {
        cluster,
        record,
        connections,
        isReachable: connections.links.some(({ nodeAddress }) => nodeAddress.name === node),
        rotation: await readRotation(state),
        ledger: await readLedger(state),
        members: desiredNodes(nodeAddresses, record).map(({ name }) => name),
        adopted: await readAdoptedCertificates(cluster, node),
      };
    },
    plan: (observed) => planNodeRevocation(node, observed),
    outline: (serials, { members }) => ({
      steps: [
        `install new server, peer and etcd client keys on ${node}`,
        ...serials.map((serial) => `revoke certificate ${serial} issued to ${node} (irreversible)`),
        'update the revocation lists on all nodes',
        `replace the agent's key on ${node}`,
        ...describeRevocationRestart(members),
      ],
      nodes: [node],
      before: { which: `node/${node}`, serials },
      resume: `${coordinator()} certs revoke node/${node}`,
      confirmation: { question: `Replace the keys of ${node} and revoke its certificates?` },
    }),
    rehearse: (_, { cluster, connections }) =>
      progress.phase('Issue and test the certificates', async (report) => {
        const { links } = restrictToNodes(connections, [node]);
        issued = await issueCertificatesForNodes(cluster, links, report, { newKeys: true });
        return requireCertificatesAccepted(cluster, issued, links, { running: true });
      }),
    async execute(_, observed, operation) {
      const { cluster, record, connections, members, adopted } = observed;
      const { state } = cluster;
      const step = <T>(title: string, run: () => Promise<T>) =>
        operation.step(title, () => progress.phase(title, run));
      await step('Replace the etcd keys', () =>
        installCertificatesSequentially(state, issued, connections.links),
      );
      const skipped = await step('Record the revocation', async () => {
        await scheduleRevocationRestart(state, members);
        return revokeReplacedKeys(state, [node], issued);
      });
      const withoutLists = await step('Update the revocation lists', () =>
        enforceRevocations(state, connections.links),
      );
      const { missed: withoutSpec } = await step("Replace the agent's key", async () => {
        await replaceAgentKey(cluster, restrictToNodes(connections, [node]).links[0]!);
        return publishSpecs(cluster, record, connections);
      });
      const missed = new Map([...withoutLists, ...withoutSpec].map((each) => [each.nodeAddress.name, each]));
      return { missed: [...missed.values()], ...remainingAccess(node, adopted, skipped) };
    },
    audit: ({ missed }) => ({ after: { missed: missed.map(({ nodeAddress }) => nodeAddress.name) } }),
  };
}

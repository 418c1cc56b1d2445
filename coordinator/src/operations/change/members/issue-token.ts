/** Issues a one-time join token. If the host was reinstalled, also marks its old member for replacement. */
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { createJoinToken } from '../../../cluster/link/join-tokens.js';
import { readNodeRecord } from '../../../cluster/link/node-records.js';
import { findMemberEntry } from '../../../cluster/members/plan/member-states.js';
import { refuseApparentQuorumLoss } from '../../../cluster/members/plan/tls-failure.js';
import { memberConnectivity, probeCluster } from '../../../cluster/members/probe-members.js';
import { desiredNodes, requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { saveClusterRecord } from '../../../cluster/record/cluster-record.js';
import { type Cluster, nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Change } from '../../runner/change.js';

export interface JoinTokenRequest {
  readonly lifeMs: number;
  readonly replace: boolean;
}

export interface ReplacedMember {
  readonly memberId: string;
  readonly isListed: boolean;
  readonly answers: boolean;
}

interface Observed {
  readonly cluster: Cluster;
  readonly agentCa: string;
  readonly enrolledAt: string | undefined;
  readonly replaced: (ReplacedMember & { readonly record: ClusterRecord }) | undefined;
}

interface IssuedToken {
  readonly text: string;
  readonly tokenId: string;
  readonly expiresAt: string;
  readonly replaces?: string;
}

const recordStep = 'record the member to replace';
const issueStep = 'issue a join token';

/**
 * Builds the operation that issues a join token. If `replace` is set, the operation also updates the cluster record to
 * mark the old member for replacement. The next bootstrap sends this change to the agents.
 */
export function joinTokenChange(
  { stateDir }: CommandContext,
  node: string,
  { lifeMs, replace }: JoinTokenRequest,
): Change<Observed, ClusterRecord | undefined, IssuedToken> {
  return {
    action: 'token',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    async observe() {
      const cluster = await openCluster(stateDir);
      nodeAddressOf(cluster, node, 'token');
      return {
        cluster,
        agentCa: (await readAuthority(cluster.state, 'agent', new Date())).certificate,
        enrolledAt: (await readNodeRecord(cluster.state, node))?.enrolledAt,
        replaced: replace ? await observeReplaced(cluster, node) : undefined,
      };
    },
    plan({ replaced }) {
      if (replaced === undefined) return undefined;
      const { record, memberId } = replaced;
      return {
        ...record,
        unwanted: record.unwanted.filter((name) => name !== node),
        replaces: [...record.replaces.filter((each) => each.node !== node), { node, memberId }],
      };
    },
    outline: (record) => ({
      nodes: [node],
      steps: record === undefined ? [issueStep] : [recordStep, issueStep],
    }),
    async execute(record, { cluster: { state, topology }, agentCa, replaced }, operation) {
      if (record !== undefined)
        await operation.step(recordStep, () => saveClusterRecord(state, record, 'next'));
      const { text, token } = await operation.step(issueStep, () =>
        createJoinToken(state, topology.name, node, agentCa, lifeMs),
      );
      return {
        text,
        tokenId: token.id,
        expiresAt: token.expiresAt,
        ...(replaced && { replaces: replaced.memberId }),
      };
    },
    audit: ({ tokenId, expiresAt, replaces }) => ({ after: { tokenId, expiresAt, replaces } }),
  };
}

async function observeReplaced(cluster: Cluster, node: string): Promise<Observed['replaced']> {
  const { state, nodeAddresses } = cluster;
  const record = await requireBootstrappedRecord(cluster);
  const nodeAddress = nodeAddressOf(cluster, node, 'token');
  const others = desiredNodes(nodeAddresses, record).filter(({ name }) => name !== node);
  const { members, endpoints } = await probeCluster(
    [...others, nodeAddress],
    await readAdminCredentials(state),
  );
  if (members === undefined) {
    refuseApparentQuorumLoss(memberConnectivity(endpoints));
    throw new Failure({
      exit: 'unreachable',
      what: `cannot determine the previous member ID of ${node}: no member returned the member list`,
      where: others.map(({ name, clientURL }) => `${name} ${clientURL}`),
      cause: 'etcd is not responding, and a member cannot be replaced without a quorum',
      next: `${coordinator()} status; if quorum is permanently lost: ${coordinator()} recover --without ${node}, then rerun this command`,
    });
  }
  const entry = findMemberEntry(nodeAddress, members);
  // If the old member is not in etcd's member list, it has already been removed, and the agent only needs to add the
  // new member.
  const memberId = entry?.id ?? record.members.find(({ name }) => name === node)!.memberId;
  const responds = endpoints.some(({ name, status }) => name === node && status !== undefined);
  return { record, memberId, isListed: entry !== undefined, answers: responds };
}

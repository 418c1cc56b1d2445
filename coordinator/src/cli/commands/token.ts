/** `coordinator token NODE`: a one-time join token on stdout; with `--replace`, for a host that was reinstalled. */
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { keepRecord } from '../../cluster/core/cluster-record.js';
import { entryOf } from '../../cluster/core/entry-of.js';
import { finishedRecord, wantedNodes } from '../../cluster/core/finished-record.js';
import { type Cluster, nodeAddressOf, openCluster } from '../../cluster/core/open-cluster.js';
import { viewCluster } from '../../cluster/core/probe-members.js';
import { makeToken } from '../../cluster/link/join-tokens.js';
import { readNode } from '../../cluster/link/node-records.js';
import { audit } from '../../store/audit/audit.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import { readAuthority } from '../../store/ca/signing-authority.js';

export interface TokenFlags {
  readonly lifeMs: number;
  readonly replace: boolean;
}

export async function token(
  { stateDir }: CommandContext,
  node: string,
  { lifeMs, replace }: TokenFlags,
): Promise<View> {
  const cluster = await openCluster(stateDir);
  const { state, topology } = cluster;
  nodeAddressOf(cluster, node, 'token');
  const { certificate: agentCa } = await readAuthority(state, 'agent', new Date());
  return state.whileLocked('coordinator token', async () => {
    const enrolled = await readNode(state, node);
    const replaced = replace ? await replaceMemberOf(cluster, node) : undefined;
    const made = await makeToken(state, topology.name, node, agentCa, lifeMs);
    await audit(state, {
      action: 'token',
      node,
      outcome: 'ok',
      detail: {
        tokenId: made.token.id,
        expiresAt: made.token.expiresAt,
        ...(replaced === undefined ? {} : { replaces: replaced.memberId }),
      },
    });
    return {
      document: {
        kind: 'JoinToken',
        node,
        token: made.text,
        expiresAt: made.token.expiresAt,
        ...(replaced === undefined ? {} : { replaces: replaced.memberId }),
      },
      table: made.text,
      notes: [
        ...(enrolled === undefined
          ? []
          : [
              `note: ${node} is enrolled since ${enrolled.enrolledAt}; this token replaces its identity when it is used`,
            ]),
        ...(replaced?.notes ?? []),
        `one use, for ${node} only, until ${made.token.expiresAt}; earlier tokens of ${node} are void. It is a secret.`,
        `next: copy it to ${node} and there: etcd-agent enrol --token-file FILE${replace ? `; then here: ${coordinator()} bootstrap` : ''}`,
      ],
    };
  });
}

/**
 * Writes down whose place the node takes: the bootstrap that enrols it tells its agent. A node that was removed on purpose is
 * wanted again by this.
 */
async function replaceMemberOf(
  cluster: Cluster,
  node: string,
): Promise<{ memberId: string; notes: readonly string[] }> {
  const { state, nodeAddresses } = cluster;
  const record = await finishedRecord(cluster);
  const nodeAddress = nodeAddressOf(cluster, node, 'token');
  const others = wantedNodes(nodeAddresses, record).filter(({ name }) => name !== node);
  const { members, endpoints } = await viewCluster(
    [...others, nodeAddress],
    await readAdminCredentials(state),
  );
  if (members === undefined) {
    throw new Failure({
      exit: 'unreachable',
      what: `no member tells which member ${node} was`,
      where: others.map(({ name, clientURL }) => `${name} ${clientURL}`),
      ...refusals.formerMemberUnknown({ node }),
    });
  }
  const entry = entryOf(nodeAddress, members);
  // Not in the list: removed already. The place is free, and the agent only adds.
  const memberId = entry?.id ?? record.members.find(({ name }) => name === node)!.memberId;
  await keepRecord(
    state,
    {
      ...record,
      unwanted: record.unwanted.filter((name) => name !== node),
      replaces: [...record.replaces.filter((each) => each.node !== node), { node, memberId }],
    },
    'next',
  );
  const answers = endpoints.some(({ name, status }) => name === node && status !== undefined);
  return {
    memberId,
    notes: [
      entry === undefined
        ? `note: ${node} has no entry in the member list any more: it only joins`
        : `note: ${node} takes the place of member ${memberId}, once that has been silent for a while`,
      ...(answers
        ? [
            `warning: etcd of ${node} still answers: while it does, its place is not free, and nothing happens`,
          ]
        : []),
    ],
  };
}

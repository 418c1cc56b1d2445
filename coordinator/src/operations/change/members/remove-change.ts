/** Implements `coordinator member remove`. */

import { observeUntil } from '@etcd-agent/platform';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { system } from '../../../base/system.js';
import type { FailedAgent } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { probeCluster } from '../../../cluster/members/probe-members.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import { nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import {
  recordInstalledCertificates,
  revokeNodeCertificates,
} from '../../../cluster/revocation/node-ledger.js';
import {
  nodesWithRevokedConnections,
  recordClosedConnections,
  scheduleRevocationRestart,
} from '../../../cluster/revocation/open-connections.js';
import {
  type RemainingAccess,
  remainingAccessOfRemoved,
} from '../../../cluster/revocation/remaining-access.js';
import { enforceRevocations } from '../../../cluster/revocation/revocation.js';
import { describeRevocationRestart } from '../../../cluster/specs/plan/pending-restart.js';
import type { AuditedOperation } from '../../../store/audit/operation.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { observeEndpointUsers } from '../../rolling/client-endpoints.js';
import type { ConnectedClient } from '../../rolling/connected-clients.js';
import { listConnectedClients } from '../../rolling/connected-clients.js';
import { type EndpointUsers, guardClosingEndpoints } from '../../rolling/plan/closing-endpoints.js';
import type { Change } from '../../runner/change.js';
import { waitForVoter } from './pick-voter.js';
import type { MemberRemovalContext, MemberRemovalFacts, MemberRemovalOutcome } from './remove-member.js';
import { observeRemoval, removeMember } from './remove-member.js';

export interface RemovalObservation {
  readonly removal: MemberRemovalContext;
  readonly connections: AgentConnections;
  readonly facts: MemberRemovalFacts;
  readonly clients: readonly ConnectedClient[];
  readonly users: EndpointUsers;
  readonly staying: readonly NodeAddress[];
  /** A lost host has no open connections, so only the removal of a serving member restarts the others. */
  readonly isServing: boolean;
  /** The remaining members that an earlier revocation, or an interrupted run, has yet to restart. */
  readonly pendingRestarts: readonly string[];
}

export interface RemovalRevocation extends RemainingAccess {
  /** The remaining members that still accept the node's certificates. */
  readonly missed: readonly FailedAgent[];
}

type RemovalResult = MemberRemovalOutcome & { readonly revocation?: RemovalRevocation };

export function removeMemberChange(
  context: CommandContext,
  node: string,
  disconnectClients = false,
): Change<RemovalObservation, MemberRemovalFacts, RemovalResult> {
  /**
   * The member shown in the confirmation prompt. Used to detect whether a repair changed the member ID while the prompt
   * was open.
   */
  let shown: MemberRemovalFacts | undefined;
  return {
    action: 'member remove',
    interruptsMembers: true,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    // A host must not be able to prevent its removal.
    dispensableAgents: [node],
    async observe(scope) {
      nodeAddressOf(await openCluster(context.stateDir), node, 'member remove');
      const removal = await openRemoval(context, node);
      const { cluster, record } = removal;
      const connections = await scope.agents(cluster, cluster.nodeAddresses);
      const allClients = await listConnectedClients(connections.links, cluster.nodeAddresses);
      const clients = allClients.filter((client) => client.node === node);
      // A second probe would wait for a lost host again.
      const view = await removal.observe();
      const facts = await observeRemoval({ ...removal, observe: async () => view }, connections);
      const members = view.endpoints.map(({ name, health }) => ({
        node: name,
        healthy: health.kind === 'healthy',
      }));
      const users = await observeEndpointUsers(cluster, allClients, members);
      const isServing = members.some((member) => member.node === node && member.healthy);
      shown ??= facts;
      const staying = desiredNodes(cluster.nodeAddresses, record).filter(({ name }) => name !== node);
      const pending = await nodesWithRevokedConnections(cluster.state);
      return {
        removal,
        connections,
        facts: { ...facts, memberId: shown.memberId },
        clients,
        users,
        staying,
        isServing,
        pendingRestarts: pending.filter((name) => name !== node),
      };
    },
    plan({ facts, users, staying }) {
      if (facts.guards.every(({ ok }) => ok)) guardClosingEndpoints(users, staying, disconnectClients);
      return facts;
    },
    outline({ node: _, ...before }, observed) {
      const { cluster } = observed.removal;
      const refusal = before.guards.find(({ ok }) => !ok)?.reason;
      return {
        steps:
          refusal === undefined
            ? [
                `remove ${node} from the cluster (irreversible)`,
                `revoke the certificates of ${node} (irreversible)`,
                ...describeRemovalRestart(observed),
              ]
            : [],
        refusal,
        nodes: [node],
        removed: [node],
        before,
        resume: `${coordinator()} member remove ${node}`,
        confirmation: {
          question: `Remove ${node} (member ${before.memberId ?? 'already removed'}) from ${cluster.topology.name}, and revoke its certificates?`,
        },
      };
    },
    async execute(facts, observed, operation) {
      const { removal, staying, isServing, pendingRestarts } = observed;
      const { state } = removal.cluster;
      const scheduled = staying.map(({ name }) => name).filter((name) => !pendingRestarts.includes(name));
      if (isServing)
        await operation.step('schedule the restart of the remaining members', () =>
          scheduleRevocationRestart(state, scheduled),
        );
      const outcome = await removeMember(removal, observed.connections, facts, operation);
      // Nothing was revoked, and a later removal schedules the restart again.
      if (outcome.kind === 'changed' || outcome.kind === 'stillThere')
        await recordClosedConnections(state, scheduled);
      // A member that is still listed needs its peer certificate to vote.
      if (outcome.kind !== 'removed') return outcome;
      const revocation = await operation.step(`revoke the certificates of ${node}`, () => revoke(observed));
      return { ...outcome, revocation };
    },
    audit: ({ kind, facts: { node: _, ...after } }) => ({
      outcome: kind === 'removed' ? 'ok' : kind === 'unknown' ? 'failed' : 'refused',
      after: { ...after, outcome: kind },
    }),
  };
}

export function describeRemovalRestart({
  removal,
  isServing,
  pendingRestarts,
}: RemovalObservation): string[] {
  if (isServing) return describeRevocationRestart(['the remaining members']);
  // Only a resumed removal finishes a pending restart. That of a lost host must not wait for an earlier command's.
  const isResumed = removal.record.unwanted.includes(removal.node);
  return describeRevocationRestart(isResumed ? pendingRestarts : []);
}

/** Needs no signer. */
async function revoke({
  removal: { cluster, node },
  connections,
  staying,
}: RemovalObservation): Promise<RemovalRevocation> {
  await recordInstalledCertificates(cluster.state, connections.links);
  await revokeNodeCertificates(cluster.state, node);
  const stays = ({ nodeAddress }: { readonly nodeAddress: NodeAddress }) =>
    staying.some(({ name }) => name === nodeAddress.name);
  const missed = await enforceRevocations(cluster.state, connections.links.filter(stays));
  return {
    missed: [...connections.failures.filter(stays), ...missed],
    ...(await remainingAccessOfRemoved(cluster, [node])),
  };
}

/** Removes members as part of a larger change. Throws Failure as soon as a removal fails. */
export async function removeMembers(
  context: CommandContext,
  nodes: readonly string[],
  connections: AgentConnections,
  operation: Pick<AuditedOperation, 'step'>,
): Promise<void> {
  for (const node of nodes) {
    const removal = await openRemoval(context, node);
    const allowed = ({ guards }: MemberRemovalFacts) => guards.every(({ ok }) => ok);
    // Retry the safety checks briefly, because the agents may not have seen the previous membership change yet.
    const before = await observeUntil(() => observeRemoval(removal, connections), allowed, {
      clock: system.clock,
      everyMs: 500,
      untilMs: system.clock.monotonicMs() + 10_000,
    });
    const { kind, facts } = allowed(before)
      ? await removeMember(removal, connections, before, operation)
      : { kind: 'refused', facts: before };
    if (kind !== 'removed')
      throw new Failure({
        exit: kind === 'unknown' ? 'failed' : 'refused',
        what: `the removal of ${node} did not complete`,
        where: facts.guards.filter(({ ok }) => !ok).map(({ guard, reason }) => `${guard}: ${reason}`),
        ...refusalAdvice.onlyWhenHealthy(),
      });
  }
}

async function openRemoval(
  { stateDir, progress }: CommandContext,
  node: string,
): Promise<MemberRemovalContext> {
  const { cluster, record, credentials } = await openMaintenanceContext(stateDir);
  const { nodeAddresses } = cluster;
  const observe = () =>
    progress.phase('Check the members', ({ note }) =>
      waitForVoter({
        observe: () => probeCluster(nodeAddresses, credentials),
        nodeAddresses,
        except: node,
        note,
        clock: system.clock,
      }),
    );
  return { cluster, node, record, observe };
}

/** Implements `coordinator certs revoke`. */

import { readCertificate, serialsOf } from '@etcd-agent/pki';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { collectAnswers } from '../../../cluster/agents/optional-query.js';
import { type FailedAgent, ignoreRemovedNodeFailures } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { probeCluster } from '../../../cluster/members/probe-members.js';
import { type Cluster, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import {
  nodesWithRevokedConnections,
  scheduleRevocationRestart,
  serialsWithScheduledRestart,
} from '../../../cluster/revocation/open-connections.js';
import {
  enforceRevocations,
  runsWithoutCrls,
  syncRevocations,
} from '../../../cluster/revocation/revocation.js';
import { describeRevocationRestart } from '../../../cluster/specs/plan/pending-restart.js';
import { readApplicationUsers } from '../../../store/ca/application-users.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { readIssuedCertificates } from '../../../store/ca/ledger/issued-certificates.js';
import {
  addRevocations,
  assertNotRevoked,
  clusterSerials,
  readLedger,
  recordCertificates,
  revokeCertificate,
  revokePreviousOperatorKeys,
} from '../../../store/ca/ledger/ledger.js';
import { readMonitorCertificates } from '../../../store/ca/monitor.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { AuditedSteps, Change, ResourceScope } from '../../runner/change.js';
import { rehearseCredentialsOnMembers } from '../certificates/rehearse-chains.js';
import { replaceOperatorKey } from '../certificates/renew-local.js';
import { revokeUser } from '../clients/application-users.js';
import { planRevoke, type RevokeFacts, type RevokePlan, type RevokeTarget } from './plan/plan-revoke.js';

interface Observed extends RevokeFacts {
  readonly cluster: Cluster;
  readonly connections: AgentConnections;
}

interface Revoked {
  /** Why the application's user could not be deleted, so that its password still works. */
  readonly userBlocker: string | undefined;
  /** The members that still accept the revoked certificates. */
  readonly missed: readonly FailedAgent[];
  /** For a monitor certificate: the members that have a pending restart because they started without lists. */
  readonly pending: readonly string[];
}

export function revokeCertificatesChange(
  { stateDir }: CommandContext,
  target: RevokeTarget,
): Change<Observed, RevokePlan, Revoked> {
  const which = target.kind === 'operator' ? '--operator' : shellQuote(target.which);
  return {
    action: 'certs revoke',
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    // A compromised node must not be able to prevent a revocation.
    dispensableAgents: 'all',
    observe: async (scope) => observe(scope, await openCluster(stateDir), target),
    plan: (observed) =>
      planRevoke(target, {
        ...observed,
        areIgnored: observed.cluster.topology.etcd.clientCertificates === 'ignore',
      }),
    outline: ({ name, serials, removesUser, restarts }, { nodes }) => ({
      steps: [
        ...(target.kind === 'operator' ? ['issue a new key and certificate for the operator'] : []),
        ...serials.map((serial) => `revoke certificate ${serial} issued to ${name} (irreversible)`),
        ...(removesUser ? [`delete the etcd user ${name}, unless it was created by hand`] : []),
        `update the revocation lists on ${nodes.join(', ')}`,
        ...describeRevocationRestart(restarts),
      ],
      nodes,
      before: { which, serials },
      resume: `${coordinator()} certs revoke ${which}`,
      confirmation: {
        question: `Revoke ${serials.length === 1 ? 'this certificate' : 'these certificates'} issued to ${name}?`,
      },
    }),
    async execute({ name, serials, isMonitor, removesUser, restarts }, { cluster, connections }, operation) {
      const { state } = cluster;
      if (target.kind === 'operator') await revokeOperator(cluster, restarts, operation);
      else
        await operation.step('record the revocation', async () => {
          await scheduleRevocationRestart(state, restarts, serials);
          await addRevocations(state, { etcd: [...serials] });
        });
      const missed = await operation.step('update the revocation lists', () =>
        (isMonitor ? syncRevocations : enforceRevocations)(state, connections.links),
      );
      const userBlocker =
        removesUser && (await operation.step('delete the etcd user', () => revokeUser(cluster, name)));
      const responded = await collectAnswers(
        connections.links,
        'whether etcd uses the revocation lists',
        async (link) => isMonitor === true && runsWithoutCrls(link),
      );
      return {
        userBlocker,
        missed: [...connections.failures, ...missed],
        pending: responded.filter(({ value }) => value === true).map(({ nodeAddress }) => nodeAddress.name),
      };
    },
    audit: ({ missed }) => ({ after: { missed: missed.map(({ nodeAddress }) => nodeAddress.name) } }),
  };
}

async function observe(scope: ResourceScope, cluster: Cluster, target: RevokeTarget): Promise<Observed> {
  const { state, nodeAddresses } = cluster;
  const record = (await readClusterRecord(state)) ?? { unwanted: [] as string[] };
  // Also send the revocation lists to removed nodes, because `member replace` can add them back to the cluster.
  const connections = ignoreRemovedNodeFailures(await scope.agents(cluster, nodeAddresses), record);
  const nodes = nodeAddresses.map(({ name }) => name).filter((name) => !record.unwanted.includes(name));
  return {
    cluster,
    connections,
    nodes,
    users: (await readApplicationUsers(state)).flatMap(({ username, password, isRevoked }) =>
      password !== undefined || isRevoked ? [username] : [],
    ),
    scheduled: {
      nodes: await nodesWithRevokedConnections(state),
      serials: await serialsWithScheduledRestart(state),
    },
    applications: [
      ...(await observeApplications(state)),
      ...(await readMonitorCertificates(state, new Date())).map(({ label: name, serial, isRevoked }) => ({
        name,
        serial,
        chain: [],
        isRevoked,
        isMonitor: true,
      })),
    ],
    ...(await ownSerials(state, target)),
  };
}

async function observeApplications(state: StateDir): Promise<RevokeFacts['applications']> {
  const issued = (await readIssuedCertificates(state)).map(({ name, certificate, revokedAt }) => {
    const [serial, ...chain] = serialsOf(certificate);
    const key = readCertificate(certificate).publicKeySha256;
    return { name, serial: serial!, chain, key, isRevoked: revokedAt !== undefined };
  });
  return issued.map(({ key, ...each }, at) => ({
    ...each,
    isRenewed: issued
      .slice(at + 1)
      .some((later) => later.name === each.name && later.key === key && !later.isRevoked),
  }));
}

async function ownSerials(
  state: StateDir,
  { kind }: RevokeTarget,
): Promise<Pick<RevokeFacts, 'operator' | 'needed'>> {
  if (kind !== 'operator') return { operator: [], needed: (await clusterSerials(state)).etcd };
  const { certificates, revoked } = await readLedger(state);
  const [current, ...chain] = serialsOf((await readAdminCredentials(state)).cert);
  const valid = certificates.filter(({ list, serial }) => list === 'etcd' && !revoked.etcd.includes(serial));
  return {
    operator: [
      ...new Set([...valid.flatMap(({ node, serial }) => (node === null ? [serial] : [])), current!]),
    ],
    needed: [
      ...chain,
      ...valid.flatMap((entry) => (entry.node === null ? [] : [entry.serial, ...entry.chain])),
    ],
  };
}

/**
 * Replaces the operator's key and revokes the certificates issued for all previous keys. Both changes are written to
 * the state directory atomically.
 */
async function revokeOperator(
  cluster: Cluster,
  restarts: readonly string[],
  operation: AuditedSteps,
): Promise<void> {
  const draft = cluster.state.draft();
  const previous = await readAdminCredentials(draft);
  await recordCertificates(draft, 'operator', [{ list: 'etcd', pem: previous.cert }]);
  await replaceOperatorKey({ ...cluster, state: draft });
  const next = await readAdminCredentials(draft);
  await recordCertificates(draft, 'operator', [{ list: 'etcd', pem: next.cert }]);
  await revokePreviousOperatorKeys(draft);
  // Always revoke the previous certificate. If the CA reused its serial number, this also revokes the new certificate,
  // so check for that on the next line.
  await revokeCertificate(draft, 'etcd', previous.cert);
  await assertNotRevoked(draft, 'etcd', next.cert, 'the operator');

  await rehearseCredentialsOnMembers(cluster.nodeAddresses, next);
  const [before, after] = await Promise.all(
    [previous, next].map(async (credentials) => {
      const { endpoints } = await probeCluster(cluster.nodeAddresses, credentials);
      return endpoints.filter(({ status }) => status !== undefined).map(({ name }) => name);
    }),
  );
  const rejecting = before!.filter((node) => !after!.includes(node));
  if (rejecting.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `etcd on ${rejecting.join(', ')} does not accept the operator's new certificate`,
      cause: 'the member does not trust the signing CA yet, or the CA issued an unusable certificate',
      next: `${coordinator()} status`,
    });
  await operation.step('save the new operator key and record the revocation', async () => {
    await scheduleRevocationRestart(cluster.state, restarts);
    await draft.commit();
  });
}

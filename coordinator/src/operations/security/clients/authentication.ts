/** Reads etcd's authentication settings, and enables or disables authentication. */
import { clientCertificateName } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import { confirmAuth, readAuthRecord } from '../../../cluster/auth/auth-drift.js';
import { readAuthState, withAuthClient } from '../../../cluster/auth/auth-state.js';
import { ensureEtcdLogin } from '../../../cluster/auth/etcd-login.js';
import { combineNodeFailures } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { observePatroni } from '../../../cluster/patroni/observe-patroni.js';
import { type MaintenanceContext, openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { readIssuedCertificates, validCertificates } from '../../../store/ca/ledger/issued-certificates.js';
import { listConnectedClients } from '../../rolling/connected-clients.js';
import type { Change, ResourceScope } from '../../runner/change.js';
import { applicationsNeedingUsers } from './plan/access.js';
import {
  type AuthFacts,
  type AuthPlan,
  type AuthStep,
  authStepDescriptions,
  planAuthDisable,
  planAuthEnable,
} from './plan/plan-auth.js';

interface ObservedAuth extends AuthFacts {
  readonly maintenance: MaintenanceContext;
  readonly links?: readonly NodeLink[];
}

export function authChange(
  stateDir: string,
  enabled: boolean,
  disconnectClients = false,
): Change<ObservedAuth, AuthPlan, void> {
  return {
    action: enabled ? loggedActions.authEnable : loggedActions.authDisable,
    interruptsMembers: false,
    excludesMaintenance: true,
    duringAdoption: 'refused',
    async observe(scope) {
      const observed = await observeAuth(stateDir);
      if (observed.access.enabled === enabled) return observed;
      const patroni = await observePatroni(observed.maintenance.cluster, observed.members.members);
      if (!enabled) return { ...observed, patroni };
      const { links, ...agents } = await observeAgents(scope, observed.maintenance);
      return { ...observed, patroni, agents, links };
    },
    plan: (observed) => (enabled ? planAuthEnable(observed, disconnectClients) : planAuthDisable(observed)),
    outline({ steps }, { maintenance, access }) {
      const { name } = maintenance.cluster.topology;
      const question = enabled
        ? `Enable authentication on ${name}?`
        : `Allow every client with a certificate for ${name} to read and write all keys?`;
      return {
        steps: steps.map((step) => authStepDescriptions[step]),
        confirmation: access.enabled === enabled ? undefined : { question },
      };
    },
    rehearse: ({ warnings }) => (warnings.length === 0 ? undefined : Promise.resolve(warnings)),
    async execute({ steps }, { maintenance, links = [] }, operation) {
      const { state, topology } = maintenance.cluster;
      const actions: Record<AuthStep, () => Promise<void>> = {
        async addRoot() {
          await withAuthClient(maintenance, (access) => access.addRoot());
          await ensureEtcdLogin(state, topology, links);
        },
        // Read the credentials again, because the previous step may have added the login.
        enable: async () => enableOrRollBack(await openMaintenanceContext(stateDir)),
        disable: () => withAuthClient(maintenance, (access) => access.disable()),
        confirm: () => confirmAuth(state, enabled),
      };
      for (const step of steps) await operation.step(authStepDescriptions[step], actions[step]);
    },
  };
}

export async function observeAuth(stateDir: string): Promise<ObservedAuth> {
  const maintenance = await openMaintenanceContext(stateDir);
  const { state, topology } = maintenance.cluster;
  const members = await maintenance.observe();
  return {
    maintenance,
    topology,
    members,
    access: await withAuthClient({ ...maintenance, observe: async () => members }, readAuthState),
    applications: applicationsNeedingUsers(
      validCertificates(await readIssuedCertificates(state), new Date()),
      topology.etcd.clientCertificates,
    ),
    unconfirmed: (await readAuthRecord(state))?.unconfirmed === true,
  };
}

async function observeAgents(scope: ResourceScope, { cluster, nodeAddresses }: MaintenanceContext) {
  const connections = await scope.agents(cluster, nodeAddresses);
  const { responded, unreachable } = await queryAgents(connections, (link) =>
    link.call('node.observe', { etcd: 'leave' }),
  );
  const clients = await listConnectedClients(connections.links, nodeAddresses);
  return {
    links: connections.links,
    failure: unreachable.length === 0 ? undefined : combineNodeFailures(unreachable),
    withoutCertificate: responded
      .filter(({ value }) => !value.certificates.some(({ name }) => name === clientCertificateName))
      .map(({ nodeAddress }) => nodeAddress.name),
    clientHosts: [...new Set(clients.map(({ address }) => address))],
  };
}

function enableOrRollBack(maintenance: MaintenanceContext): Promise<void> {
  return withAuthClient(maintenance, async (access) => {
    await access.enable();
    const failing = (await maintenance.observe()).members.filter(({ healthy }) => !healthy);
    if (failing.length === 0) return;
    await access.disable();
    throw new Failure({
      exit: 'failed',
      what: 'some members rejected the operator certificate, so authentication was disabled again',
      where: failing.map(({ node, why }) => `${node}: ${why}`),
      next: `${coordinator()} status`,
    });
  });
}

/** Reads etcd's authentication settings, and enables or disables authentication. */
import { clientCertificateName } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { queryAgents } from '../../../cluster/agents/query-agents.js';
import { confirmAuth, readAuthRecord } from '../../../cluster/auth/auth-drift.js';
import { readAuthState, withAuthClient } from '../../../cluster/auth/auth-state.js';
import { ensureEtcdLogin } from '../../../cluster/auth/etcd-login.js';
import { readGrant, readMemberNames } from '../../../cluster/auth/managed-users.js';
import { ownerOf, prefixesOf } from '../../../cluster/auth/plan/users.js';
import { combineNodeFailures } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { observeMembers } from '../../../cluster/members/observe-members.js';
import { observePatroni } from '../../../cluster/patroni/observe-patroni.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { type MaintenanceContext, openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { applicationUserPath, readApplicationUsers } from '../../../store/ca/application-users.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { withAuthentication } from '../../../store/topology/changes/edit.js';
import { listConnectedClients } from '../../rolling/connected-clients.js';
import type { Change, ResourceScope } from '../../runner/change.js';
import { readClientApplications, syncManagedUsers, syncUsers } from './application-users.js';
import {
  type AuthFacts,
  type AuthPlan,
  type AuthStep,
  describeAuthPlan,
  describeAuthStep,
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
    outline(plan, { maintenance, access }) {
      const question = authQuestion(plan, enabled, maintenance.cluster.topology.name);
      return {
        steps: describeAuthPlan(plan),
        confirmation: access.enabled === enabled ? undefined : { question },
      };
    },
    rehearse: ({ warnings }) => (warnings.length === 0 ? undefined : Promise.resolve(warnings)),
    async execute({ users, steps }, { maintenance, links = [], unconfirmed }, operation) {
      const { state, topology } = maintenance.cluster;
      const actions: Record<AuthStep, () => Promise<void>> = {
        async addRoot() {
          await withAuthClient(maintenance, (access) => access.addRoot());
          await ensureEtcdLogin(state, topology, links);
        },
        // Read the credentials again, because the previous step may have added the login.
        enable: async () => enableOrRollBack(await openMaintenanceContext(stateDir)),
        disable: () => withAuthClient(maintenance, (access) => access.disable()),
        confirm: () => recordSetting(maintenance.cluster, enabled),
      };
      if (users !== undefined)
        await operation.step("update the applications' users", () =>
          withAuthClient(maintenance, (access) => syncUsers(access, state, users, unconfirmed)),
        );
      for (const step of steps) await operation.step(describeAuthStep(step), actions[step]);
    },
  };
}

function authQuestion({ hostSteps }: AuthPlan, enabled: boolean, name: string): string {
  if (!enabled) return `Allow every client with a certificate for ${name} to read and write all keys?`;
  return hostSteps === undefined ? `Enable authentication on ${name}?` : `Create these users on ${name}?`;
}

export const passwordsPendingText =
  'the users exist, but authentication stays disabled until the applications have their passwords';

/** For 0.6.0: it rejects the key, so a topology that lacks it does not get it. */
async function recordSetting({ state, topology }: Cluster, enabled: boolean): Promise<void> {
  await confirmAuth(state, enabled);
  if (topology.authentication === !enabled)
    await state.write(withAuthentication((await state.text('cluster.yaml'))!, enabled), 'cluster.yaml');
}

export async function observeAuth(stateDir: string): Promise<ObservedAuth> {
  const maintenance = await openMaintenanceContext(stateDir);
  const { state, topology } = maintenance.cluster;
  const members = await maintenance.observe();
  const access = await withAuthClient({ ...maintenance, observe: async () => members }, readAuthState);
  const recorded = await readAuthRecord(state);
  return {
    maintenance,
    topology,
    members,
    access,
    applications: await readClientApplications(maintenance.cluster),
    memberNames: await readMemberNames(maintenance.cluster),
    unconfirmed: recorded?.unconfirmed === true,
    isUnrecorded: [recorded?.enabled ?? false, topology.authentication].includes(!access.enabled),
    userFile: (name) => state.file(applicationUserPath(name)),
  };
}

/** Returns the prefixes that etcd grants each managed user, and the revoked applications whose users still exist. */
export async function observeGrants({
  maintenance,
  members,
  access,
}: ObservedAuth): Promise<{ grants: ReadonlyMap<string, readonly string[]>; revoked: string[] }> {
  const managed = access.users.filter(({ name }) => ownerOf(name, access) === 'coordinator');
  const grants = await withAuthClient({ ...maintenance, observe: async () => members }, (client) =>
    Promise.all(
      managed.map(
        async ({ name }) => [name, prefixesOf((await readGrant(client, access, name)) ?? [])] as const,
      ),
    ),
  );
  const recorded = await readApplicationUsers(maintenance.cluster.state);
  const revoked = recorded.filter(
    ({ username, isRevoked }) => isRevoked && managed.some(({ name }) => name === username),
  );
  return { grants: new Map(grants), revoked: revoked.map(({ username }) => username) };
}

/** The last part of a bootstrap. It has no guards and no rollback, because no application can use the cluster yet. */
export async function enableFirstAuthentication(cluster: Cluster, record: ClusterRecord): Promise<void> {
  const credentials = await readAdminCredentials(cluster.state);
  const observe = () => observeMembers(desiredNodes(cluster.nodeAddresses, record), credentials, Infinity);
  await withAuthClient({ observe, credentials, record }, async (access) => {
    await access.addRoot();
    await access.enable();
    // A reset has discarded them.
    await syncManagedUsers(access, cluster);
  });
  await confirmAuth(cluster.state, true);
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

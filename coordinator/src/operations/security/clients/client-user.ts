/** Observes and changes the etcd user for `certs client`. */
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { coordinator, rerunCommand, rerunCommandWithFlag } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { readAuthRecord } from '../../../cluster/auth/auth-drift.js';
import { readAuthState, tryWithAuthClient, withAuthClient } from '../../../cluster/auth/auth-state.js';
import { ensureUser, loginOf, readGrant, readMemberNames } from '../../../cluster/auth/managed-users.js';
import { searchPatroni } from '../../../cluster/patroni/observe-patroni.js';
import { etcdSetupOf } from '../../../cluster/patroni/plan/facts.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import {
  type ApplicationUser,
  generatePassword,
  readApplicationUsers,
  saveApplicationUser,
} from '../../../store/ca/application-users.js';
import type { IssuedCertificate } from '../../../store/ca/ledger/issued-certificates.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { AuditedSteps } from '../../runner/change.js';
import { type ClientApplication, logsInWithPassword, redirectionOf } from './plan/access.js';
import type { ManagedUserPlan, UserFacts, UserPlan } from './plan/plan-user.js';

export interface UserResult {
  /** Set if the application must be configured with it. */
  readonly password?: string | undefined;
  /** What etcd still lacks, and the command that completes it. */
  readonly unmet?: { readonly what: string; readonly next: string };
}

export async function observeUser(
  cluster: Cluster,
  record: ClusterRecord | undefined,
  name: string,
  last: IssuedCertificate | undefined,
): Promise<UserFacts> {
  const { state, topology } = cluster;
  const isBootstrapped = record?.completedAt !== undefined;
  const { access, granted } =
    (await tryWithAuthClient(cluster, record, async (client) => {
      const current = await readAuthState(client);
      return { access: current, granted: await readGrant(client, current, name) };
    })) ?? {};
  const recorded = isBootstrapped ? await readAuthRecord(state) : undefined;
  const users = await readApplicationUsers(state);
  // An adoption records no setting.
  const isExpected =
    recorded?.enabled ?? topology.authentication ?? users.some(({ password }) => password !== undefined);
  const versions = [parseEtcdVersion(record?.etcdVersion ?? '') ?? []].flat();
  const etcd = etcdSetupOf(topology, { versions, authentication: 'enabled' });
  return {
    access,
    granted,
    isExpected,
    isBootstrapped,
    users,
    isRenewal: last !== undefined && last.revokedAt === undefined,
    memberNames: (access?.enabled ?? isExpected) ? await readMemberNames(cluster) : [],
    patroni: access?.enabled === true ? { search: await searchPatroni(cluster), etcd } : undefined,
  };
}

export async function applyUserPlan(
  application: ClientApplication,
  plan: UserPlan,
  observed: { readonly cluster: Cluster; readonly user: UserFacts },
  operation: AuditedSteps,
): Promise<UserResult> {
  const { state } = observed.cluster;
  const { name: username } = application;
  const recorded = observed.user.users.find((user) => user.username === username);
  const save = (user: ApplicationUser) =>
    operation.step('record the user', () => saveApplicationUser(state, user));
  const kept = recorded && { ...recorded, isRevoked: undefined };
  const printed = (password?: string) => (logsInWithPassword(application) ? password : undefined);
  if (plan.kind === 'manual') {
    // The operator has replaced our user, so its password must never be printed again.
    if (kept !== undefined) await save({ ...kept, password: undefined });
    return {};
  }
  if (plan.kind !== 'managed') {
    // The repeated command changes the grant of an existing user, with its guards.
    const isDeferred = plan.kind === 'unreachable' && recorded?.password !== undefined;
    if (plan.grant !== undefined && !isDeferred)
      await save({ username, password: recorded?.password, grant: plan.grant, isDefault: plan.isDefault });
    if (plan.kind === 'disabled') return {};
    const what =
      recorded?.password === undefined
        ? `etcd is unreachable, so ${username} has a certificate but may still lack its user, its role and any password`
        : `etcd is unreachable, so the user ${username} was neither checked nor changed`;
    return { password: printed(recorded?.password), unmet: { what, next: repeatAdvice(application) } };
  }
  const password = plan.update.setsPassword ? generatePassword() : recorded?.password;
  const user = { username, password, grant: plan.grant, isDefault: plan.isDefault };
  // An existing user's record changes after etcd. An interrupted command then still withdraws the previous grant when it
  // is repeated, and a restore never installs a password that was not delivered.
  const isNew = observed.user.granted === undefined;
  if (isNew) await save(user);
  const outcome = await operation.step('create or update the etcd user', () =>
    updateEtcd(user, plan, observed),
  );
  if (outcome instanceof Failure) {
    const what = `${username} has a certificate, but its user and role may be incomplete: ${outcome.parts.what}`;
    return {
      password: printed(isNew ? password : recorded?.password),
      unmet: { what, next: repeatAdvice(application) },
    };
  }
  if (!isNew && (plan.update.revokesOtherPrefixes || plan.update.setsPassword)) await save(user);
  if (outcome.isPasswordValid || !logsInWithPassword(application)) return { password: printed(password) };
  // Resetting a password that was changed by hand, or whose record is lost, would lock the application out.
  const what = `the state directory does not have the current password of ${username}; keep it in the application's configuration, or replace it`;
  return { unmet: { what, next: `${rerunCommandWithFlag('--new-password')}${redirectionOf(application)}` } };
}

async function updateEtcd(
  { username, password, grant }: ApplicationUser,
  { update }: ManagedUserPlan,
  { cluster, user: { access } }: { readonly cluster: Cluster; readonly user: UserFacts },
): Promise<{ readonly isPasswordValid: boolean } | Failure> {
  // Without a password, the plan only updates an existing user.
  const user = { username, password: password ?? '', grant };
  try {
    return await withAuthClient(await openMaintenanceContext(cluster.state.path), async (client) => {
      await ensureUser(client, access!, user, update);
      return { isPasswordValid: password !== undefined && (await client.acceptsLogin(loginOf(user))) };
    });
  } catch (error) {
    if (!(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
    return error;
  }
}

function repeatAdvice(application: ClientApplication): string {
  return `${rerunCommand()}${redirectionOf(application)}   # once etcd serves again; see ${coordinator()} status`;
}

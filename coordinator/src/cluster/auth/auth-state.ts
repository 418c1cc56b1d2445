/** A client for etcd's authentication API that is safe to use while members run different versions. */
import { type AuthSettings, type EtcdAuthClient, EtcdError } from '@etcd-agent/etcd';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { oldestRunningVersion } from '../agents/plan/versions.js';
import { etcdFailure } from '../members/etcd-failure.js';
import { etcdNetwork } from '../members/etcd-network.js';
import { observeMembers } from '../members/observe-members.js';
import { desiredNodes } from '../record/bootstrapped-record.js';
import type { Cluster } from '../record/open-cluster.js';
import { type MaintenanceContext, pickHealthyMember } from '../record/open-maintenance.js';

const callMsMax = 10_000;

export interface EtcdAuthState extends AuthSettings {
  /** Whether every user must have a password, as etcd 3.3 requires. */
  readonly needsPasswords: boolean;
  readonly roles: readonly string[];
}

export async function withAuthClient<T>(
  { observe, credentials, record }: Pick<MaintenanceContext, 'observe' | 'credentials' | 'record'>,
  act: (access: EtcdAuthClient) => Promise<T>,
): Promise<T> {
  const state = await observe();
  const access = await etcdNetwork.connectAuthClient(
    { endpoint: pickHealthyMember(state).endpoint, ...credentials, deadlineMs: callMsMax },
    oldestRunningVersion(state.members, record.etcdVersion),
  );
  try {
    return await act(access);
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    throw etcdFailure(error, 'cannot read or change the authentication settings', {
      next: `${coordinator()} status`,
    });
  } finally {
    access.close();
  }
}

export async function readAuthState(access: EtcdAuthClient): Promise<EtcdAuthState> {
  return {
    enabled: await access.isOn(),
    users: await access.users(),
    roles: await access.roles(),
    needsPasswords: access.needsPasswords(),
  };
}

/**
 * Reads the authentication settings, or returns undefined if they are unavailable. Used by commands that must also work
 * while the cluster is down.
 */
export function tryReadAuthState(
  cluster: Cluster,
  record: ClusterRecord | undefined,
): Promise<EtcdAuthState | undefined> {
  return tryWithAuthClient(cluster, record, readAuthState);
}

/** Returns undefined if `read` fails, or if the cluster is not in service. */
export async function tryWithAuthClient<T>(
  { state, nodeAddresses }: Cluster,
  record: ClusterRecord | undefined,
  read: (access: EtcdAuthClient) => Promise<T>,
): Promise<T | undefined> {
  if (record?.completedAt === undefined || record.underWay !== undefined) return undefined;
  try {
    const credentials = await readAdminCredentials(state);
    const observe = () => observeMembers(desiredNodes(nodeAddresses, record), credentials, Infinity);
    return await withAuthClient({ observe, credentials, record }, read);
  } catch (error) {
    if (error instanceof Failure) return undefined;
    throw error;
  }
}

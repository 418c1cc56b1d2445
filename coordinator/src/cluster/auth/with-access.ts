/** A client for etcd's authentication API that is safe to use while members run different versions. */
import { type AuthSettings, type EtcdAuthClient, EtcdError } from '@etcd-agent/etcd';
import { coordinator } from '../../base/advice/coordinator.js';
import { Failure } from '../../base/failure.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { oldestRunning } from '../agents/plan/versions.js';
import { etcdFailure } from '../members/etcd-failure.js';
import { etcdNetwork } from '../members/etcd-network.js';
import { observeMembers } from '../members/observe-members.js';
import { wantedNodes } from '../record/finished-record.js';
import type { Cluster } from '../record/open-cluster.js';
import { healthyMember, type Maintenance } from '../record/open-maintenance.js';

const callMsMax = 10_000;

export interface Access extends AuthSettings {
  /** Whether every user must have a password, as etcd 3.3 requires. */
  readonly needsPasswords: boolean;
}

export async function withAccess<T>(
  { observe, credentials, record }: Pick<Maintenance, 'observe' | 'credentials' | 'record'>,
  act: (access: EtcdAuthClient) => Promise<T>,
): Promise<T> {
  const state = await observe();
  const access = await etcdNetwork.connectAuthClient(
    { endpoint: healthyMember(state).endpoint, ...credentials, deadlineMs: callMsMax },
    oldestRunning(state.members, record.etcdVersion),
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

export async function readAccess(access: EtcdAuthClient): Promise<Access> {
  return {
    enabled: await access.isOn(),
    users: await access.users(),
    needsPasswords: access.needsPasswords(),
  };
}

/**
 * Reads the authentication settings, or returns undefined if they are unavailable. Used by commands that must also work
 * while the cluster is down.
 */
export async function tryReadAccess(
  { state, nodeAddresses }: Cluster,
  record: ClusterRecord | undefined,
): Promise<Access | undefined> {
  if (record?.completedAt === undefined || record.underWay !== undefined) return undefined;
  try {
    const credentials = await readAdminCredentials(state);
    const observe = () => observeMembers(wantedNodes(nodeAddresses, record), credentials, Infinity);
    return await withAccess({ observe, credentials, record }, readAccess);
  } catch (error) {
    if (error instanceof Failure) return undefined;
    throw error;
  }
}

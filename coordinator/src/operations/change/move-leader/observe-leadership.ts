/**
 * Reads the state that a leadership transfer depends on. Each member answers these requests from its own state, so
 * unlike linearizable reads, they do not wait for a slow leader. `withRead` also times such a read, which may fail.
 */

import { type connectMemberClient, EtcdError } from '@etcd-agent/etcd';
import { ignoreErrors, openGrpcClient } from '@etcd-agent/platform';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import type { AdminCredentials } from '../../../cluster/members/probe-members.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { MemberLeadershipView } from './plan/plan-move-leader.js';

/** A status request can wait for two syncs of the member's disk. */
const callMsMax = 5_000;

export function observeLeadership(
  nodeAddresses: readonly NodeAddress[],
  credentials: AdminCredentials,
  { withRead = false } = {},
): Promise<MemberLeadershipView[]> {
  return Promise.all(
    nodeAddresses.map(async ({ name: node, clientURL, formerClientURL = clientURL }) => {
      const view = await viewAt(node, clientURL, credentials, withRead);
      // After an address change, etcd listens on the old address until it is restarted.
      if (view.kind === 'answers' || formerClientURL === clientURL) return view;
      const previous = await viewAt(node, formerClientURL, credentials, withRead);
      return previous.kind === 'answers' ? previous : view;
    }),
  );
}

async function viewAt(
  node: string,
  endpoint: string,
  credentials: AdminCredentials,
  withRead: boolean,
): Promise<MemberLeadershipView> {
  const client = etcdNetwork.connectReader(
    { endpoint, ...credentials, deadlineMs: callMsMax },
    openGrpcClient,
  );
  const read = withRead ? client.linearizableRead().catch(ignoreErrors(EtcdError)) : undefined;
  try {
    const status = await client.status();
    // A learner rejects this request.
    const listed = status.isLearner ? [] : await client.memberList({ linearizable: false });
    // Before etcd 3.4, the status has neither an applied index nor the alarms.
    const errors = status.raftAppliedIndex === '0' ? await alarmTypes(client) : status.errors;
    const isCorrupt = errors.some((error) => error.includes('CORRUPT'));
    const readMs = (await read)?.tookMs ?? Number.POSITIVE_INFINITY;
    return { kind: 'answers', node, endpoint, status, listed, isCorrupt, readMs };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return { kind: 'silent', node, endpoint, why: error.reason };
  } finally {
    client.close();
  }
}

/** The request goes through raft, so it times out if the leader is very slow. Throws EtcdError after a second failure. */
async function alarmTypes(client: ReturnType<typeof connectMemberClient>): Promise<string[]> {
  const alarms = await client
    .alarms()
    .catch(() => client.alarms())
    .catch((error: EtcdError) => {
      throw new EtcdError(error.kind, client.endpoint, `cannot list the alarms: ${error.reason}`, error);
    });
  return alarms.map(({ type }) => type);
}

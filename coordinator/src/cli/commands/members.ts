/** `coordinator member list` and `coordinator health`: etcd's own view, without agents. */
import { quorum } from '@etcd-agent/etcd';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { wantedNodes } from '../../cluster/core/finished-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import { viewCluster } from '../../cluster/core/probe-members.js';
import { judgedByAlarms } from '../../cluster/status/alarms.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { healthLine } from '../output/health-line.js';
import { table } from '../output/table.js';

export async function memberList({ stateDir }: CommandContext): Promise<View> {
  const { cluster } = await openBootstrapped(stateDir);
  const { members } = await viewCluster(cluster.nodeAddresses, await readAdminCredentials(cluster.state));
  if (members === undefined) throw nobodyAnswers(cluster);
  const rows = members.map(({ id, name, peerURLs, clientURLs, role, started }) => ({
    id,
    status: started ? 'started' : 'unstarted',
    name,
    peerURLs,
    clientURLs,
    role,
  }));
  return {
    document: { kind: 'MemberList', members: rows },
    table: table(
      ['ID', 'STATUS', 'NAME', 'PEER ADDRS', 'CLIENT ADDRS', 'IS LEARNER'],
      rows.map((row) => [
        row.id,
        row.status,
        row.name,
        row.peerURLs.join(','),
        row.clientURLs.join(','),
        String(row.role === 'learner'),
      ]),
    ),
  };
}

/** Every endpoint in etcdctl's line format; exit 0, 3, 4 or 5 by how many are healthy, 3 where only an alarm is active. */
export async function health({ stateDir }: CommandContext): Promise<View> {
  const { cluster, record } = await openBootstrapped(stateDir);
  const { endpoints } = await viewCluster(
    wantedNodes(cluster.nodeAddresses, record),
    await readAdminCredentials(cluster.state),
  );
  const healthy = endpoints.filter(({ health: { kind } }) => kind === 'healthy').length;
  const answering = endpoints.filter((view) => view.status !== undefined).length;
  const judged = endpoints.map(judgedByAlarms);
  const isAlarmed = judged.some((view, index) => view !== endpoints[index]);
  const exit =
    healthy === endpoints.length
      ? isAlarmed
        ? 'degraded'
        : 'ok'
      : healthy >= quorum(endpoints.length)
        ? 'degraded'
        : answering === 0
          ? 'unreachable'
          : 'noQuorum';
  return {
    document: {
      kind: 'Health',
      endpoints: judged.map(({ name, endpoint, health: each }) =>
        each.kind === 'healthy'
          ? { name, endpoint, health: true, tookMs: each.tookMs }
          : { name, endpoint, health: false, error: each.why },
      ),
    },
    table: judged.map(healthLine).join('\n'),
    exit,
    ...(exit === 'ok' ? {} : { notes: [`next: ${refusals.clusterUnhealthy().next}`] }),
  };
}

/** The cluster of this state, where it has been bootstrapped. Throws Failure otherwise. */
async function openBootstrapped(stateDir: string): Promise<{ cluster: Cluster; record: ClusterRecord }> {
  const cluster = await openCluster(stateDir);
  const record = await readClusterRecord(cluster.state);
  if (record !== undefined) return { cluster, record };
  throw new Failure({
    exit: 'failed',
    what: `cluster ${cluster.topology.name} is not bootstrapped yet`,
    ...refusals.notBootstrapped(),
  });
}

function nobodyAnswers({ nodeAddresses }: Cluster): Failure {
  return new Failure({
    exit: 'unreachable',
    what: 'no member answers',
    where: nodeAddresses.map(({ name, clientURL }) => `${name} ${clientURL}`),
    ...refusals.noMemberAnswers(),
  });
}

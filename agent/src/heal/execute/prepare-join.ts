/** Lets a repaired member join a cluster that is in the middle of an upgrade or a downgrade. */
import { isAtLeast, parseEtcdVersion } from '@etcd-agent/etcd';
import { clientCredentials } from '../../certificates/client-certificate.js';
import type { AgentHost } from '../../host/agent-host.js';
import type { EventLog } from '../../host/state/events.js';
import { etcdVersionsDirectory } from '../../member/binary/etcd-binary.js';
import { selectEtcdBinary } from '../../member/install/activate-binary.js';
import { listInstalledEtcd } from '../../member/install/install-file.js';
import { observeTimeoutMs } from '../observe/cluster/etcd-clients.js';
import type { ClusterObservation } from '../observe/cluster/observe-cluster.js';
import { binaryToJoinWith } from '../plan/repair/join-version.js';

/**
 * Ensures that the new member can join, by canceling a downgrade or switching the etcd binary if necessary. Call this
 * after adding the member. From then on, the cluster version is stable, because etcd cannot raise it until the new
 * member reports its own version.
 */
export async function prepareJoin(
  host: AgentHost,
  events: EventLog,
  { endpoints }: ClusterObservation,
): Promise<void> {
  const voters = endpoints.flatMap(({ admin, status, list }) => {
    const version = parseEtcdVersion(status?.version ?? '');
    return admin && version && list ? [{ endpoint: admin.endpoint, version }] : [];
  });
  const able = voters.find(({ version }) => isAtLeast(version, '3.6.0'));
  if (able !== undefined && (await cancelDowngrade(host, able.endpoint)))
    return events.record(
      'done',
      'resumeRepair',
      'canceled the etcd downgrade, because it prevents members from joining',
    );

  const installed = parseEtcdVersion((await host.installedEtcd()) ?? '');
  if (installed === undefined || host.config.etcdBinary !== 'auto') return;
  const binaries = (await listInstalledEtcd(host.files, etcdVersionsDirectory(host))).flatMap((file) => {
    const version = parseEtcdVersion(file.version);
    return version === undefined ? [] : [{ ...file, version }];
  });
  const binary = binaryToJoinWith(
    installed,
    voters.map(({ version }) => version),
    binaries,
  );
  if (binary === undefined) return;
  await selectEtcdBinary(host, binary.sha256);
  await events.record(
    'done',
    'resumeRepair',
    `switched from etcd ${installed.text} to ${binary.version.text}, which the other members run`,
  );
}

/**
 * Cancels any etcd downgrade in progress, and returns true if there was one. During a downgrade, new members fail to
 * join with "incompatible with current running cluster", whether they run the current version or the target version.
 */
async function cancelDowngrade(host: AgentHost, endpoint: string): Promise<boolean> {
  const credentials = await clientCredentials(host);
  return (
    credentials !== undefined &&
    host.cancelDowngrade({ endpoint, ...credentials, deadlineMs: observeTimeoutMs })
  );
}

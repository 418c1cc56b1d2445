/**
 * Starts etcd as part of a cluster-wide operation, such as a restore. The data directory must contain the data that the
 * operation put there.
 */
import { Fault } from '@etcd-agent/protocol';
import { restoreTlsFiles } from '../../certificates/restore-tls-files.js';
import type { AgentHost } from '../../host/agent-host.js';
import { etcdUnit } from '../../member/service/etcd-unit.js';
import { type ObtainPermit, startEtcd } from '../../member/service/start-etcd.js';
import { requireOperationSpec } from './operation-spec.js';
import { classifyData } from './quarantine.js';

export async function startForOperation(
  host: AgentHost,
  operation: string,
  obtainPermit: ObtainPermit,
): Promise<{ started: boolean }> {
  const spec = await requireOperationSpec<'restore' | 'undo'>(host, operation, 'restore', 'undo');
  if ((await classifyData(host, spec)) !== 'own')
    throw new Fault(
      'refused',
      `cannot start etcd: ${spec.etcd.dataDir} contains no data for cluster ${spec.cluster.clusterId}`,
      spec.hold.command,
    );
  await restoreTlsFiles(host);
  await host.services.install(await etcdUnit(host, spec));
  return startEtcd(host, spec.cluster.bootstrapId, obtainPermit);
}

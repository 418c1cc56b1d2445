/** Restarts etcd with the current configuration and binary. */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { type EtcdChoice, useEtcd } from '../install/use-etcd.js';
import { startEtcd } from '../member/start-etcd.js';
import { gracefulStopMsMax } from '../member/stop-deadlines.js';
import { viewService } from '../member/view-service.js';
import type { Reconciler } from './reconciler.js';

export async function restartEtcd(
  host: AgentHost,
  { healer, onStart }: Pick<Reconciler, 'healer' | 'onStart'>,
  spec: MemberSpec,
  program?: EtcdChoice,
): Promise<void> {
  const { pid } = viewService(await host.services.observeCached());
  await host.services.stop(gracefulStopMsMax);
  await useEtcd(host, spec, program);
  // Verify the WAL before starting, as usual. If etcd fails to start, the healing loop takes over.
  await startEtcd(host, spec.cluster.bootstrapId, () => healer.objectionToStart(pid));
  onStart();
}

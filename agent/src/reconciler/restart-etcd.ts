/** Ends a running etcd and starts it with what it would take now. */
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { type EtcdChoice, useEtcd } from '../install/use-etcd.js';
import { startEtcd } from '../member/start-etcd.js';
import { orderlyMsMax } from '../member/stop-deadlines.js';
import { viewService } from '../member/view-service.js';
import type { Reconciler } from './reconciler.js';

export async function restartEtcd(
  host: AgentHost,
  { healer, onStart }: Pick<Reconciler, 'healer' | 'onStart'>,
  spec: MemberSpec,
  program?: EtcdChoice,
): Promise<void> {
  const { pid } = viewService(await host.services.observeCached());
  await host.services.stop(orderlyMsMax);
  await useEtcd(host, spec, program);
  // What compares the disk before any other start does so here too. Where this fails, healing starts it.
  await startEtcd(host, spec.cluster.bootstrapId, () => healer.objectionToStart(pid));
  onStart();
}

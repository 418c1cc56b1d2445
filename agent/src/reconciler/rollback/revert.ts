/**
 * Rolls back a failed configuration change in two steps. The first reverts the local member's settings and binary, and
 * the second reverts the member list and alarms. Each step records its completion and is safe to repeat after a power
 * failure.
 */

import { effectiveQuota } from '@etcd-agent/etcd';
import type { HealAssessment } from '../../heal/assessment.js';
import { startReasonOf } from '../../heal/execute/data-gate.js';
import { initialCluster } from '../../heal/execute/execute-heal.js';
import { healthyVotersExcept } from '../../heal/execute/membership-calls.js';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';
import type { ConfigTrial } from '../../host/state/store.js';
import { installConf } from '../../member/config/etcd-files.js';
import { activateEtcdBinary } from '../../member/install/activate-binary.js';
import { startEtcd } from '../../member/service/start-etcd.js';
import { gracefulStopMsMax } from '../../member/service/stop-deadlines.js';
import { sameSettings } from './begin-trial.js';

/** Restarts etcd with the last good settings and binary. */
export async function revertMember(
  host: AgentHost,
  healer: Healer,
  trial: ConfigTrial,
  onStart: () => void,
): Promise<void> {
  const spec = (await healer.spec())!;
  const { journal, cluster, data } = healer.lastAssessment()?.observed ?? {};
  const reverted = () => host.store.saveTrial({ ...trial, stage: 'reverted' });
  if (journal !== undefined) {
    // If a repair is in progress, just regenerate etcd.conf from the current member list. The repair will start etcd.
    if (cluster?.kind !== 'known') return;
    await installConf(host, { ...spec, initialCluster: initialCluster(spec, cluster.members) }, 'existing');
    return reverted();
  }
  if (cluster === undefined || data?.isHidden) return;
  await host.services.stop(gracefulStopMsMax);
  await activateEtcdBinary(host, spec, trial.program?.choice);
  // Mark this rollback step as done even if a safety check prevents etcd from starting. The healing loop takes over in
  // that case.
  try {
    await startEtcd(host, spec.cluster.bootstrapId, (current) =>
      healer.gate.permitStart(startReasonOf(current), current),
    );
  } finally {
    await reverted();
    onStart();
  }
}

/**
 * Restores this member's previous peer URL in the member list, and disarms any NOSPACE alarm caused by lowering the
 * quota. This step is complete once the member is serving requests again.
 */
export async function revertCluster(
  host: AgentHost,
  trial: ConfigTrial,
  assessment: HealAssessment | undefined,
): Promise<void> {
  if (assessment === undefined || !sameSettings(assessment.spec.etcd, trial.good)) return;
  const {
    spec,
    observation,
    observed: { cluster, own },
  } = assessment;
  if (cluster.kind === 'unknown') return;
  const [admin] = healthyVotersExcept(observation.endpoints, cluster.members, undefined);
  if (admin === undefined) return;
  const peerURLs = trial.good.initialAdvertisePeerURLs;
  const entry = cluster.members.find(({ id }) => id === spec.memberId);
  if (entry?.role === 'voter' && entry.peerURLs.join() !== peerURLs.join())
    await admin.memberUpdate(entry.id, peerURLs);
  if (own.kind !== 'answers' || !own.healthy) return;
  if (own.dbSizeBytes < effectiveQuota(trial.good))
    for (const alarm of await admin.alarms())
      if (alarm.type === 'NOSPACE' && alarm.memberId === own.memberId) await admin.disarm(alarm);
  await host.store.saveTrial({ ...trial, stage: 'rolledBack' });
}

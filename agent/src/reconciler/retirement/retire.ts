/**
 * Enters and leaves the retired state. A retired node has no spec, so every loop idles as on a host that is only
 * enrolled. The caller must hold the agent's mutex.
 */
import { join } from 'node:path';
import { bootFilePaths, startVerdictText, stopMarkPaths } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { revokeBootPermit } from '../../host/state/boot-permit.js';
import {
  type Retirement,
  retiredMember,
  retirementAdvice,
  retirementText,
} from '../../host/state/retirement.js';
import { deleteStateCopy, stateCopyMutex } from '../../host/state/state-copy.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { classifyDataDir } from '../../member/data/data-dir.js';
import { quarantineDataDir } from '../../member/data/quarantine-data.js';
import { gracefulStopMsMax } from '../../member/service/stop-deadlines.js';
import { planReturn } from './plan/plan-retirement.js';

/** Returns undefined if the node has no spec. The state changes last, so etcd cannot run on a retired node. */
export async function retireNode(host: AgentHost, by: string): Promise<Retirement | undefined> {
  const { store, files, paths, services, clock } = host;
  await deleteStateCopy(host);
  const [spec, effective] = await Promise.all([store.spec(), effectiveSpec(host)]);
  if (spec === undefined || effective === undefined) return undefined;
  await revokeBootPermit(files, paths);
  for (const marker of [
    paths.firstStartPermit,
    paths.diskVerified,
    stopMarkPaths(paths.diskVerified).suspended,
  ])
    await files.remove(marker);
  await services.stop(gracefulStopMsMax);
  await services.disable();
  const retirement = { at: clock.now().toISOString(), by, memberId: effective.memberId, spec };
  await stateCopyMutex.run(async () => {
    // A coordinator may have sent another copy while etcd was stopping.
    await deleteStateCopy(host);
    await store.retire(retirement);
  });
  return retirement;
}

/** An operator or a dependent unit can start a disabled unit. Without a verdict, that start would wait for a timeout. */
export async function refuseStart({ files, paths, clock }: AgentHost, retirement: Retirement): Promise<void> {
  if (!(await files.exists(join(paths.runDir, 'start-blocked')))) return;
  const reason = `${retirementText(retirement)}; ${retirementAdvice(retirement)}`;
  const text = startVerdictText({ kind: 'refuse', reason }, Math.round(clock.monotonicMs()));
  await files.writeAtomic(bootFilePaths(paths.diskVerified).verdict, text, { mode: 0o644, volatile: true });
}

/** Call this before `next` is stored, which ends the retirement. It can be repeated after an interruption. */
export async function prepareReturn(
  host: AgentHost,
  retirement: Retirement,
  next: MemberSpec,
): Promise<void> {
  const { store, heal, files, services, log } = host;
  const plan = planReturn(retirement.spec, next);
  if (plan === 'resume') return services.enable();
  const spec = retiredMember(retirement);
  const data = await classifyDataDir(files, spec.etcd, { record: await store.dataDirRecord(), spec });
  if (plan === 'join' && data.kind === 'ours') {
    // An operator may have overridden the refusal to start etcd.
    await services.stop(gracefulStopMsMax);
    const movedTo = await quarantineDataDir(host, spec.etcd.dataDir, spec.cluster.bootstrapId);
    log.warn({ movedTo }, "the removed member's data directory was moved aside");
  }
  await heal.closeJournal();
  await heal.forget();
  await store.forgetMember();
}

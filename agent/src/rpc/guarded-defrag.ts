/** Handles `defrag.offline`, an operator's request to defragment the member without pausing its clients. */
import { defragBytesNeeded } from '@etcd-agent/etcd';
import { type AgentMethods, Fault, formatStepMessage, type RpcResult } from '@etcd-agent/protocol';
import { localConnection } from '../heal/execute/execute-maintenance.js';
import { votersForLock } from '../heal/execute/membership-calls.js';
import type { Healer } from '../heal/healer.js';
import { quorumBlocker, restartBlocker } from '../heal/plan/maintenance/offline-defrag.js';
import type { AgentHost } from '../host/agent-host.js';
import { lockFailureReason, membershipLock, withClusterLock } from '../member/cluster-lock.js';
import { stopDeadlineMs } from '../member/service/stop-deadlines.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import { missingSpecFault } from './guarded-restart.js';

type Result = RpcResult<AgentMethods, 'defrag.offline'>;
type Started = { readonly kind: 'begun'; readonly done: Promise<number>; readonly beforeBytes: number };

/** etcd has not been stopped, so the coordinator can repeat the request. */
class StaleObservation extends Error {}

/** The work continues if the coordinator disconnects. */
export async function guardedDefrag(
  host: AgentHost,
  { mutex, healer }: Reconciler,
  { by, dryRun }: { readonly by: string; readonly dryRun: boolean },
): Promise<Result> {
  const first = await healer.assess();
  if (first === undefined) throw missingSpecFault();
  const { own } = first.observed;
  if (own.kind !== 'answers') return declineTransiently('it is not responding to its agent');
  const status = first.observation.endpoints.find(({ node }) => node === first.spec.node)?.status;
  const needed = defragBytesNeeded({ fileBytes: own.dbSizeBytes, usedBytes: status?.dbSizeInUseBytes });
  if (first.observed.localNode.freeBytes < needed)
    return { kind: 'declined', why: 'its disk has no space for a copy of the database', isTransient: false };
  const readiness = await healer.offline.readiness(first);
  if ('blocker' in readiness) return { kind: 'declined', why: readiness.blocker, isTransient: false };
  if (dryRun) return { kind: 'possible' };
  const { cluster, localNode } = first.observed;
  const voters = votersForLock(
    first.observation.endpoints,
    cluster.kind === 'known' ? cluster.members : [],
    localNode.memberId,
  );
  const outcome = await mutex.run(async () => {
    if (healer.maintenance.isDefragmenting) throw new Fault('busy', 'the member is being defragmented');
    let started: Result | Started | undefined;
    // An alarm makes the lock unavailable. The claim still excludes other agents (see plan/defrag-rules.ts).
    healer.maintenance.isClaiming = true;
    try {
      const locked = await withClusterLock(membershipLock, host.clock, voters, localNode.node, async () => {
        started = await begin(healer, readiness.tool, by);
      });
      return locked.kind === 'done' ? started! : declineTransiently(lockFailureReason(locked));
    } finally {
      healer.maintenance.isClaiming = false;
    }
  });
  if (outcome.kind !== 'begun') return outcome;
  try {
    const afterBytes = await outcome.done;
    const evidence = { kind: 'defragment', beforeBytes: outcome.beforeBytes, afterBytes, method: 'offline' };
    await healer.events.record('done', 'defragment', 'defragment', evidence);
    return { kind: 'done', afterBytes };
  } catch (error) {
    const { message } = error as Error;
    await healer.events.record('failed', 'defragment', formatStepMessage('defragment', message));
    if (error instanceof StaleObservation) return declineTransiently(message);
    throw error instanceof Fault ? error : new Fault('failed', message);
  } finally {
    healer.wake();
  }
}

async function begin(healer: Healer, tool: string, by: string): Promise<Result | Started> {
  const assessment = await healer.assess({ light: false, refresh: true });
  if (assessment === undefined) throw missingSpecFault();
  const { spec, observed, observation } = assessment;
  const { own, journal } = observed;
  if (own.kind !== 'answers' || !own.healthy || journal !== undefined)
    return declineTransiently('it is not healthy');
  // An alarm may have been raised while the agent waited for the lock.
  const blocker =
    restartBlocker(observed, false) ?? quorumBlocker(observed) ?? healer.staleReason(assessment);
  if (blocker !== undefined) return declineTransiently(blocker);
  await healer.events.record(
    'decided',
    'defragment',
    formatStepMessage('defragment', `offline, requested by ${by}`),
  );
  const { done } = await healer.offline.begin({
    spec,
    tool,
    fileBytes: own.dbSizeBytes,
    connection: localConnection({ spec, observation, credentials: healer.credentials }),
    stopDeadlineMs: stopDeadlineMs(observation.endpoints, spec.node),
    stillFresh: () => {
      const why = healer.staleReason(assessment);
      if (why !== undefined) throw new StaleObservation(why);
    },
  });
  return { kind: 'begun', done, beforeBytes: own.dbSizeBytes };
}

function declineTransiently(why: string): Result {
  return { kind: 'declined', why, isTransient: true };
}

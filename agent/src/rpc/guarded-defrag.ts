/** Handles `defrag.offline`, an operator's request to defragment the member without pausing its clients. */
import { defragBytesNeeded } from '@etcd-agent/etcd';
import { type AgentMethods, Fault, type ResultOf, stepMessage } from '@etcd-agent/protocol';
import { ownConnection } from '../heal/execute/execute-maintenance.js';
import { votersForLock } from '../heal/execute/membership-calls.js';
import type { Healer } from '../heal/healer.js';
import { quorumObstacle, restartObstacle } from '../heal/plan/maintenance/offline-defrag.js';
import type { AgentHost } from '../host/agent-host.js';
import { lockFailureReason, membershipLock, underLock } from '../member/cluster-lock.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import { noSpec } from './guarded-restart.js';

type Result = ResultOf<AgentMethods, 'defrag.offline'>;
type Begun = { readonly kind: 'begun'; readonly done: Promise<number>; readonly beforeBytes: number };

/** etcd has not been stopped, so the coordinator can repeat the request. */
class StaleObservation extends Error {}

/** The work continues if the coordinator disconnects. */
export async function guardedDefrag(
  host: AgentHost,
  { mutex, healer }: Reconciler,
  { by, dryRun }: { readonly by: string; readonly dryRun: boolean },
): Promise<Result> {
  const first = await healer.assess();
  if (first === undefined) throw noSpec();
  const { own } = first.observed;
  if (own.kind !== 'answers') return notNow('it is not responding to its agent');
  const status = first.observation.endpoints.find(({ node }) => node === first.spec.node)?.status;
  const needed = defragBytesNeeded({ fileBytes: own.dbSizeBytes, usedBytes: status?.dbSizeInUseBytes });
  if (first.observed.me.freeBytes < needed)
    return { kind: 'declined', why: 'its disk has no space for a copy of the database', isTransient: false };
  const readiness = await healer.offline.readiness(first);
  if ('obstacle' in readiness) return { kind: 'declined', why: readiness.obstacle, isTransient: false };
  if (dryRun) return { kind: 'possible' };
  const { cluster, me } = first.observed;
  const voters = votersForLock(
    first.observation.endpoints,
    cluster.kind === 'known' ? cluster.members : [],
    me.memberId,
  );
  const outcome = await mutex.run(async () => {
    if (healer.maintenance.isDefragmenting) throw new Fault('busy', 'the member is being defragmented');
    let begun: Result | Begun | undefined;
    // An alarm makes the lock unavailable. The claim still excludes other agents (see plan/defrag-rules.ts).
    healer.maintenance.isClaiming = true;
    try {
      const locked = await underLock(membershipLock, host.clock, voters, me.node, async () => {
        begun = await begin(healer, readiness.tool, by);
      });
      return locked.kind === 'done' ? begun! : notNow(lockFailureReason(locked));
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
    await healer.events.record('failed', 'defragment', stepMessage('defragment', message));
    if (error instanceof StaleObservation) return notNow(message);
    throw new Fault('failed', message);
  } finally {
    healer.wake();
  }
}

async function begin(healer: Healer, tool: string, by: string): Promise<Result | Begun> {
  const assessment = await healer.assess({ light: false, anew: true });
  if (assessment === undefined) throw noSpec();
  const { spec, observed, observation } = assessment;
  const { own, journal } = observed;
  if (own.kind !== 'answers' || !own.healthy || journal !== undefined) return notNow('it is not healthy');
  // An alarm may have been raised while the agent waited for the lock.
  const obstacle = restartObstacle(observed, false) ?? quorumObstacle(observed) ?? healer.whyOld(assessment);
  if (obstacle !== undefined) return notNow(obstacle);
  await healer.events.record(
    'decided',
    'defragment',
    stepMessage('defragment', `offline, requested by ${by}`),
  );
  const { done } = await healer.offline.begin({
    spec,
    tool,
    fileBytes: own.dbSizeBytes,
    connection: ownConnection({ spec, observation, credentials: healer.credentials }),
    stillFresh: () => {
      const why = healer.whyOld(assessment);
      if (why !== undefined) throw new StaleObservation(why);
    },
  });
  return { kind: 'begun', done, beforeBytes: own.dbSizeBytes };
}

function notNow(why: string): Result {
  return { kind: 'declined', why, isTransient: true };
}

/** `etcd.restart`: restarts this member or its host for an operator, if the cluster can spare it. */
import { rebootHost } from '@etcd-agent/platform';
import type { AgentMethods, GuardView } from '@etcd-agent/protocol';
import { Fault } from '@etcd-agent/protocol';
import type { z } from 'zod';
import { membershipLock, underLock, whyNotLocked } from '../heal/cluster-lock.js';
import type { Healer } from '../heal/healer.js';
import { votersBut } from '../heal/membership-calls.js';
import { myId, runs } from '../heal/plan/conditions.js';
import { countsWithout, failing, guardLosing } from '../heal/plan/guards.js';
import { guardPrecedence, noClaim } from '../heal/plan/precedence.js';
import type { AgentHost } from '../host/agent-host.js';
import { findChoice } from '../install/use-etcd.js';
import { orderlyMsMax } from '../member/stop-deadlines.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import { restartEtcd } from '../reconciler/restart-etcd.js';
import { beginRestartTrial } from '../rollback/begin-trial.js';
import { recordRefusal } from './refusals.js';

type RestartRequest = z.infer<AgentMethods['etcd.restart']['params']>;

/** An answer has left by then. */
const answeredMs = 500;

/** The caller holds the agent's mutex. */
export async function guardedRestart(
  host: AgentHost,
  reconciler: Reconciler,
  request: RestartRequest,
): Promise<{ guards: GuardView[]; restarted: boolean }> {
  const { mutex, healer } = reconciler;
  const { by, program, generation, host: wholeHost = false } = request;
  if (wholeHost && host.services.kind !== 'systemd')
    throw new Fault('refused', 'this agent does not run under systemd, so it does not restart its host');
  const version = program === undefined ? undefined : (await findChoice(host, program)).version;
  const first = await judge(healer, request, version);
  let { guards } = first;
  let restarted = false;

  const restart = async (judged: typeof first, more: readonly GuardView[]) => {
    const isAllowed = () => {
      const old = healer.whyOld(judged);
      guards = [...judged.guards, ...more, ...(old === undefined ? [] : [guard('fresh', false, old)])];
      return failing(guards).length === 0;
    };
    if (!isAllowed()) return;
    await healer.events.record(
      'operator',
      'restartEtcd',
      `${wholeHost ? 'the host restarts' : 'restarted'} for ${by}: generation ${generation}${version === undefined ? '' : `, etcd ${version}`}`,
    );
    await beginRestartTrial(host, judged.spec, program);
    if (!isAllowed()) return;
    // Stopped before the lock is released, so that the other agents see it down.
    if (wholeHost) await host.services.stop(orderlyMsMax);
    else await restartEtcd(host, reconciler, (await healer.spec())!, program);
    restarted = true;
  };

  if (first.voters === undefined) await restart(first, []);
  else if (failing(guards).length === 0) {
    const locked = await underLock(
      membershipLock,
      host.clock,
      first.voters,
      first.spec.node,
      async (isLocked) => {
        const again = await judge(healer, request, version);
        await restart(again, isLocked ? [] : [guardPrecedence(again.observed, noClaim)]);
      },
    );
    if (locked.kind !== 'done') guards = [...guards, guard('lock', false, whyNotLocked(locked))];
  }
  // The reboot waits for the answer to leave, and holds the mutex so that healing does not start etcd meanwhile.
  if (restarted && wholeHost)
    void mutex
      .run(() => host.clock.sleep(answeredMs).then(rebootHost))
      .catch((error: unknown) => host.log.error({ err: error }, 'the host was not restarted'));
  if (!restarted)
    await recordRefusal(healer.events, { rule: 'restartEtcd', what: 'not restarted', by, guards });
  return { guards: [...guards], restarted };
}

/**
 * Guards of a restart: the others do without this member, which answers and does not lead, and nothing else is under way. Where
 * there are too few to do without one, an operator may have said that the service stops for it. `voters` can take the lock; undefined if none is needed.
 */
async function judge(
  healer: Healer,
  { generation, stopsService, repair }: RestartRequest,
  version: string | undefined,
) {
  const assessment = await healer.assess();
  if (assessment === undefined) throw noSpec();
  const { observed, observation, spec, atMs } = assessment;
  const seen = { observed, spec, atMs };
  const { cluster, journal, own, fencedBy, me, data } = observed;
  const objection = version === undefined ? me.versionObjection : await healer.objectionToVersion(version);
  const guards: GuardView[] = [
    guard('generation', spec.generation === generation, `this node has generation ${spec.generation}`),
    guard(
      'noHold',
      spec.hold === undefined,
      spec.hold === undefined ? 'no operation holds this node' : `operation ${spec.hold.id} holds this node`,
    ),
    guard(
      'noRepair',
      journal === undefined,
      journal === undefined ? 'no repair is under way' : `a repair is under way (${journal.stage})`,
    ),
    guard('notFenced', fencedBy === undefined || fencedBy <= spec.generation, 'no newer cluster was seen'),
    guard(
      'answers',
      own.kind === 'answers' || version !== undefined || repair === true,
      own.kind === 'answers' ? 'etcd answers' : 'etcd does not answer: healing sees to it',
    ),
    // It would be stopped, and not started again.
    guard('data', data.wal.kind === 'present', walWords[data.wal.kind]),
    guard('version', objection === undefined, objection ?? 'the installed etcd can start on this data'),
  ];
  // A member that has recovered since the request gets the ordinary guards.
  const isRepair = repair === true && !('healthy' in own && own.healthy);
  // A stopped member has no vote to lose, and a cluster without a quorum has no lock. A silent member may still vote.
  if (isRepair && (!runs(observed) || cluster.kind === 'unknown' || cluster.members.length < 3))
    return { ...seen, voters: undefined, guards };
  if (cluster.kind === 'unknown')
    return { ...seen, voters: [], guards: [...guards, guard('quorum', false, cluster.why)] };
  const id = myId(observed);
  const { n, healthy } = countsWithout(cluster, undefined);
  if (stopsService === true && n < 3) {
    const all = guard('quorum', healthy === n, `${healthy} of ${n} voters healthy, all needed`);
    // A single member keeps the lock itself.
    const voters = votersBut(observation.endpoints, cluster.members, n === 1 ? undefined : id);
    return { ...seen, voters, guards: [...guards, all] };
  }
  return {
    ...seen,
    voters: votersBut(observation.endpoints, cluster.members, id),
    guards: [
      ...guards,
      guard(
        'notLeader',
        cluster.leader !== id || isRepair,
        cluster.leader === id ? 'this member leads' : 'another member leads',
      ),
      guardLosing(cluster, id),
    ],
  };
}

const walWords = {
  present: 'its data is on the disk',
  none: 'its data is gone from the disk: healing replaces the member',
  unreadable: 'its data cannot be read: healing sees to it',
} as const;

function guard(name: string, ok: boolean, reason: string): GuardView {
  return { guard: name, ok, reason };
}

export function noSpec(): Fault {
  return new Fault('refused', 'this node has no member spec yet', 'coordinator bootstrap');
}

/**
 * Handles `etcd.restart`, an operator's request to restart etcd or reboot its host. The request is refused if the
 * cluster cannot tolerate the member being down.
 */
import { rebootHost } from '@etcd-agent/platform';
import type { AgentMethods, GuardResultView } from '@etcd-agent/protocol';
import { drainText, Fault } from '@etcd-agent/protocol';
import type { z } from 'zod';
import { healthyVotersExcept } from '../heal/execute/membership-calls.js';
import type { Healer } from '../heal/healer.js';
import { isEtcdRunning, localMemberId } from '../heal/plan/conditions.js';
import {
  blockingDrain,
  failedGuards,
  guardQuorumWithout,
  voterCountsWithout,
} from '../heal/plan/guards/guards.js';
import { guardPrecedence, noStopClaim } from '../heal/plan/guards/precedence.js';
import type { ObservedState } from '../heal/plan/observed-state.js';
import { hiddenFilesText } from '../heal/plan/repair/hidden-files-rule.js';
import type { AgentHost } from '../host/agent-host.js';
import { lockFailureReason, membershipLock, withClusterLock } from '../member/cluster-lock.js';
import { resolveBinarySelector } from '../member/install/activate-binary.js';
import { stopDeadlineMs } from '../member/service/stop-deadlines.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import { restartEtcd } from '../reconciler/restart-etcd.js';
import { beginRestartTrial } from '../reconciler/rollback/begin-trial.js';
import { recordRefusal } from './refusals.js';

type RestartRequest = z.infer<AgentMethods['etcd.restart']['params']>;

/** Delay before rebooting, so that the RPC response can be sent first. */
const rebootDelayMs = 500;

/** Restarts etcd or reboots the host if all safety checks pass. The caller must hold the agent's mutex. */
export async function guardedRestart(
  host: AgentHost,
  reconciler: Reconciler,
  request: RestartRequest,
): Promise<{ guards: GuardResultView[]; restarted: boolean }> {
  const { mutex, healer } = reconciler;
  const { by, program, generation, host: wholeHost = false } = request;
  if (wholeHost && host.services.kind !== 'systemd')
    throw new Fault('refused', 'cannot reboot the host: this agent does not run under systemd');
  const version = program === undefined ? undefined : (await resolveBinarySelector(host, program)).version;
  const first = await evaluateRestart(healer, request, version);
  let { guards } = first;
  let restarted = false;

  const restart = async (evaluation: typeof first, more: readonly GuardResultView[]) => {
    const isAllowed = () => {
      const old = healer.staleReason(evaluation);
      guards = [...evaluation.guards, ...more, ...(old === undefined ? [] : [guard('fresh', false, old)])];
      return failedGuards(guards).length === 0;
    };
    if (!isAllowed()) return;
    await beginRestartTrial(host, evaluation.spec, program);
    if (!isAllowed()) return;
    const { deadlineMs } = evaluation;
    let recorded: Promise<void> | undefined;
    // The stop does not wait for the event, because a slow disk would outdate the checks.
    const onStop = () => {
      const text = `${wholeHost ? 'reboot' : 'restart'} requested by ${by}: generation ${generation}${version === undefined ? '' : `, etcd ${version}`}`;
      recorded = healer.events.record('operator', 'restartEtcd', text);
    };
    // Stop etcd before releasing the cluster lock, so that the next agent to acquire the lock sees that this member is
    // down.
    try {
      if (wholeHost) {
        await healer.gate.refuseKnownHazards('plannedRestart', evaluation.spec);
        onStop();
        await host.services.stop(deadlineMs);
      } else
        await restartEtcd(host, reconciler, (await healer.spec())!, { binary: program, deadlineMs, onStop });
    } catch (error) {
      // `recordRefusals` records a refusal.
      if (recorded === undefined && error instanceof Fault && error.kind === 'refused') throw error;
      await healer.events.record('failed', 'restartEtcd', `the restart failed: ${(error as Error).message}`);
      throw error;
    }
    await recorded;
    restarted = true;
  };

  if (first.voters === undefined) await restart(first, []);
  else if (failedGuards(guards).length === 0) {
    const locked = await withClusterLock(
      membershipLock,
      host.clock,
      first.voters,
      first.spec.node,
      async (isLocked) => {
        const reevaluated = await evaluateRestart(healer, request, version);
        // If downtime is accepted, it does not matter that an unreachable agent might also stop its member.
        const peers = reevaluated.observed.peers.filter(
          ({ kind }) => kind === 'up' || !acceptsOutage(reevaluated.observed, request),
        );
        await restart(
          reevaluated,
          isLocked ? [] : [guardPrecedence({ ...reevaluated.observed, peers }, noStopClaim)],
        );
      },
    );
    if (locked.kind !== 'done') guards = [...guards, guard('lock', false, lockFailureReason(locked))];
  }
  // Delay the reboot until the response is sent. Hold the mutex so that healing does not start etcd in the meantime.
  if (restarted && wholeHost)
    void mutex
      .run(() => host.clock.sleep(rebootDelayMs).then(rebootHost))
      .catch((error: unknown) => host.log.error({ err: error }, 'cannot reboot the host'));
  if (!restarted)
    await recordRefusal(healer.events, { rule: 'restartEtcd', what: 'not restarted', by, guards });
  return { guards: [...guards], restarted };
}

/**
 * Runs the safety checks for a restart. The cluster must keep quorum, the member must be a responsive follower, and no
 * other change may be in progress. With fewer than three voters, any restart loses quorum, so the operator must
 * explicitly accept the downtime.
 *
 * The returned `voters` are the etcd clients to acquire the cluster lock through, or undefined if no lock is needed.
 */
async function evaluateRestart(healer: Healer, request: RestartRequest, version: string | undefined) {
  const { generation, stopsService, repair } = request;
  const assessment = await healer.assess();
  if (assessment === undefined) throw missingSpecFault();
  const { observed, observation, spec, atMs } = assessment;
  const latest = { observed, spec, atMs, deadlineMs: stopDeadlineMs(observation.endpoints, spec.node) };
  const { cluster, journal, own, fencedBy, localNode, data } = observed;
  const blocker = version === undefined ? localNode.versionBlocker : await healer.versionBlocker(version);
  const guards: GuardResultView[] = [
    guard(
      'generation',
      spec.generation === generation,
      `this node has configuration generation ${spec.generation}`,
    ),
    guard(
      'noHold',
      spec.hold === undefined,
      spec.hold === undefined
        ? 'no operation is in progress on this node'
        : `operation ${spec.hold.id} is in progress on this node`,
    ),
    guard(
      'noRepair',
      journal === undefined,
      journal === undefined ? 'no repair is in progress' : `a repair is in progress (${journal.stage})`,
    ),
    guard(
      'notFenced',
      fencedBy === undefined || fencedBy <= spec.generation,
      'this node must not belong to a cluster that has since been replaced by a restore or recovery',
    ),
    guard(
      'answers',
      own.kind === 'answers' || version !== undefined || repair === true,
      own.kind === 'answers' ? 'etcd is responding' : 'etcd is not responding',
    ),
    // Refuse to restart if the WAL is missing, because etcd would not come back up.
    data.isHidden
      ? guard('data', false, hiddenFilesText)
      : guard('data', data.wal.kind === 'present', walDescriptions[data.wal.kind]),
    guard(
      'version',
      blocker === undefined,
      blocker ?? "the installed etcd version is compatible with this member's data",
    ),
  ];
  // The `repair` option relaxes the safety checks, so honor it only if the member is still unhealthy.
  const isRepair = repair === true && !('healthy' in own && own.healthy);
  // An unhealthy member is restarted without the cluster lock in three cases: etcd is stopped, quorum is lost, or there
  // are fewer than three members. A member that is merely unresponsive may still be voting, so restarting it requires
  // the lock.
  if (isRepair && (!isEtcdRunning(observed) || cluster.kind === 'unknown' || cluster.members.length < 3))
    return { ...latest, voters: undefined, guards };
  if (cluster.kind === 'unknown')
    return { ...latest, voters: [], guards: [...guards, guard('quorum', false, cluster.why)] };
  const id = localMemberId(observed);
  const drain = blockingDrain(cluster, id);
  if (drain !== undefined) guards.push(guard('notDrained', false, drainText(drain)));
  const { n, healthy } = voterCountsWithout(cluster, undefined);
  if (stopsService === true && n < 3) {
    const all = guard('quorum', healthy === n, `${healthy} of ${n} voters healthy, all needed`);
    // In a single-member cluster, the lock has to be acquired through the member being restarted.
    const voters = healthyVotersExcept(observation.endpoints, cluster.members, n === 1 ? undefined : id);
    return { ...latest, voters, guards: [...guards, all] };
  }
  return {
    ...latest,
    voters: healthyVotersExcept(observation.endpoints, cluster.members, id),
    guards: [
      ...guards,
      guard(
        'notLeader',
        cluster.leader !== id || isRepair,
        cluster.leader === id ? 'this member is the leader' : 'another member is the leader',
      ),
      ...(acceptsOutage(observed, request) ? [] : [guardQuorumWithout(cluster, id)]),
    ],
  };
}

/** In a cluster of three or more, the operator can accept downtime only while NOSPACE has already stopped writes. */
function acceptsOutage({ cluster }: ObservedState, { stopsService }: RestartRequest): boolean {
  return (
    stopsService === true && cluster.kind === 'known' && cluster.alarms.some(({ type }) => type === 'NOSPACE')
  );
}

const walDescriptions = {
  present: "the member's data is present",
  none: "the member's data is missing, so the member must be replaced",
  unreadable: "the member's data cannot be read",
} as const;

function guard(name: string, ok: boolean, reason: string): GuardResultView {
  return { guard: name, ok, reason };
}

export function missingSpecFault(): Fault {
  return new Fault('refused', 'this node has not been configured yet', 'coordinator bootstrap');
}

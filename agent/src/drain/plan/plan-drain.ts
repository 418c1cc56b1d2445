/** Decides whether this host may go down. */
import { type MemberId, quorum } from '@etcd-agent/etcd';
import { type DrainResult, drainText, sortSlowMembersLast } from '@etcd-agent/protocol';
import { desiredPeers, isAlive, isStopped, localMemberId } from '../../heal/plan/conditions.js';
import {
  guardQuorumWithout,
  type KnownClusterFacts,
  localMemberEntry,
  otherJoiningMembers,
  voterCountsWithout,
} from '../../heal/plan/guards/guards.js';
import { restartBlocker } from '../../heal/plan/maintenance/offline-defrag.js';
import type { ObservedState } from '../../heal/plan/observed-state.js';
import type { HealPlan } from '../../heal/plan/plan-heal.js';
import { isCheck } from '../../heal/plan/step.js';

export type DrainBlocked = Extract<DrainResult, { kind: 'blocked' }>;

export interface DrainReady {
  readonly kind: 'ready';
  /** The nodes of the other healthy voters. */
  readonly voters: readonly string[];
  /** How many of their agents must record the drain. */
  readonly claimsNeeded: number;
  /** Set if the local member is the leader. */
  readonly transferee: { readonly id: MemberId; readonly node: string } | undefined;
}

export type DrainPlan = DrainReady | DrainBlocked | { readonly kind: 'noMember' };

export interface DrainInputs {
  readonly observed: ObservedState;
  readonly plan: Pick<HealPlan, 'decision' | 'waiting'>;
  /** The coordinator's command or the defragmentation that this agent takes part in. */
  readonly localWork: string | undefined;
  readonly allowsDowntime: boolean;
}

/**
 * A host with a member may go down only if the cluster has a quorum, no other node is drained, and no restore, command or
 * defragmentation is running. If its etcd is not stopped, all of the following must also be true:
 * - The member serves, and would start again with its data.
 * - No alarm is active, and no other member is restarting, joining or being repaired.
 * - The other voters have a quorum, and all their agents record the drain.
 */
export function planDrain(inputs: DrainInputs): DrainPlan {
  const { observed, localWork } = inputs;
  const { cluster, localNode, drain } = observed;
  const isUnlisted = cluster.kind === 'known' && localMemberEntry(cluster, observed) === undefined;
  if (localNode.removedBy !== undefined && (isUnlisted || isStopped(observed))) return { kind: 'noMember' };
  if (localNode.underOperation !== undefined)
    return blocked('a restore or recovery is in progress', 'coordinator status');
  if (drain !== undefined && drain.node !== localNode.node)
    return blocked(
      drainText(drain),
      `etcd-agent drain --end   # on ${drain.node}, if it will not be rebooted`,
    );
  if (localWork !== undefined) return blocked(workText(localWork), 'coordinator status');
  if (cluster.kind === 'unknown') return blocked(`no quorum is reachable (${cluster.why})`);

  const others = sortSlowMembersLast(cluster.members, observed.latency.peers).filter(
    ({ id, role }) => role === 'voter' && id !== localMemberId(observed) && cluster.healthy.includes(id),
  );
  const voters = others.map(({ node, id }) => node || id);
  const { kind } = observed.service;
  // systemd does not report the process of such a unit, so etcd may be running.
  if (kind === 'masked' || kind === 'missing')
    return blocked(
      `etcd.service is ${kind}, so etcd would not start again`,
      kind === 'masked' ? 'systemctl unmask etcd' : undefined,
    );
  if (isConfirmedStopped(inputs)) {
    const { n } = voterCountsWithout(cluster, undefined);
    const isVoter = localMemberEntry(cluster, observed)?.role === 'voter';
    return { kind: 'ready', voters, claimsNeeded: quorum(n) - Number(isVoter), transferee: undefined };
  }
  const blocker =
    localBlocker(observed) ?? otherWorkBlocker(observed, cluster) ?? quorumBlocker(inputs, cluster);
  if (blocker !== undefined) return blocker;
  const transferee = cluster.leader === localMemberId(observed) ? others[0] : undefined;
  return { kind: 'ready', voters, claimsNeeded: voters.length, transferee };
}

export function workText(work: string): string {
  return `other work is in progress: ${work}`;
}

export function blocked(reason: string, next = 'etcd-agent status'): DrainBlocked {
  return { kind: 'blocked', reason, next, isFinal: false };
}

/** etcd also has no process while the agent checks its data before a start. */
function isConfirmedStopped({ observed, plan: { decision, waiting } }: DrainInputs): boolean {
  const step = decision?.step;
  const isStarting =
    (step !== undefined && (isCheck(step) || step.kind === 'startEtcd')) ||
    observed.database?.kind === 'checking' ||
    (observed.disk.kind === 'notChecked' && observed.disk.isReading === true) ||
    waiting.at(-1)?.cause === 'askingOthers';
  return isStopped(observed) && !isStarting && !isSeenRunning(observed);
}

/** etcd may run outside its unit. */
function isSeenRunning({ peers, localNode }: ObservedState): boolean {
  const sights = peers.flatMap((peer) => (peer.kind === 'up' ? peer.view.sights : []));
  return sights.some(({ node, etcd }) => node === localNode.node && isAlive(etcd));
}

function localBlocker(observed: ObservedState): DrainBlocked | undefined {
  const { own, service, journal } = observed;
  if (journal !== undefined) return blocked(`this member is being repaired (${journal.stage})`);
  if (isStopped(observed) && isSeenRunning(observed))
    return blocked('etcd.service is stopped, but another agent still reaches this member');
  if (service.kind === 'activating' || service.kind === 'restarting' || isStopped(observed))
    return blocked('etcd is starting on this host');
  const hazard = restartBlocker(observed, false);
  if (hazard !== undefined) return blocked(`this member might not start again: ${hazard}`);
  if (own.kind === 'answers' && own.healthy) return undefined;
  return blocked('etcd is running on this host, but is not serving');
}

function otherWorkBlocker(observed: ObservedState, cluster: KnownClusterFacts): DrainBlocked | undefined {
  const [alarm] = cluster.alarms;
  if (alarm !== undefined) return blocked(`the ${alarm.type} alarm is active`);
  for (const peer of desiredPeers(observed)) {
    if (peer.kind !== 'up') continue;
    if (peer.view.intent !== 'none')
      return blocked(`${peer.node} is being repaired`, `coordinator explain ${peer.node}`);
    if (peer.view.etcd === 'starting')
      return blocked(
        `etcd is starting or not responding on ${peer.node}`,
        `coordinator explain ${peer.node}`,
      );
    // An agent that has not polled the cluster yet does not know whether it will stop its member.
    if (peer.view.bootstrapId === null && cluster.members.some(({ node }) => node === peer.node))
      return blocked(
        `the agent on ${peer.node} has not checked its member yet`,
        `coordinator explain ${peer.node}`,
      );
  }
  const [joining] = otherJoiningMembers(cluster, observed);
  return joining && blocked(`${joining.node || joining.id} is joining the cluster`);
}

function quorumBlocker(
  { observed, allowsDowntime }: DrainInputs,
  cluster: KnownClusterFacts,
): DrainBlocked | undefined {
  const { n, healthy } = voterCountsWithout(cluster, undefined);
  if (n < 3 && !allowsDowntime)
    return {
      ...blocked(
        `the cluster has only ${n === 1 ? 'one voter' : 'two voters'}, so it stops serving while this host is down`,
        'etcd-agent drain --allow-downtime',
      ),
      // A larger cluster is short of a voter during a repair.
      isFinal: desiredPeers(observed).length < 2,
    };
  if (n < 3 ? healthy === n : guardQuorumWithout(cluster, localMemberId(observed)).ok) return undefined;
  const missing = cluster.members
    .filter(({ id }) => !cluster.healthy.includes(id) || cluster.defragmenting?.includes(id))
    .map(({ node, id }) => node || id);
  const verb = missing.length === 1 ? 'is' : 'are';
  return blocked(`the quorum needs this member, because ${missing.join(' and ')} ${verb} not serving`);
}

/**
 * Finds the periods in which the agent or the unit's script kept etcd from starting. Times are monotonic.
 *
 * A manual or planned stop and a repair are not delays, because no start is due until they end.
 */
import { type StartDelay, startDelayDetailMax, startDelaysMax } from '@etcd-agent/protocol';
import {
  hasEtcdProcess,
  isStopped,
  uncheckedPeers,
  unreachableQuorumPeers,
} from '../../../heal/plan/conditions.js';
import { findHazards } from '../../../heal/plan/hazards.js';
import type { ObservedState } from '../../../heal/plan/observed-state.js';
import type { HealPlan } from '../../../heal/plan/plan-heal.js';
import { backoffLeftMs } from '../../../heal/plan/repair/start-rules.js';
import { stopDelay } from '../../../heal/plan/repair/stop-delay.js';
import type { HealStep } from '../../../heal/plan/step.js';
import { decideDataUse } from '../../../host/plan/data-use.js';

type Reason = Pick<StartDelay, 'kind' | 'detail'>;

interface Poll {
  readonly atMs: number;
  readonly reason: Reason | undefined;
  /** Whether a start job was waiting, as it also does during a repair. */
  readonly isStartPending: boolean;
}

const checks: Reason = { kind: 'checks', detail: '' };
const absentAgent: Reason = { kind: 'agent', detail: '' };
const backoff: Reason = { kind: 'backoff', detail: '' };
/** After `startEtcd`, the unit runs its own checks. */
const checkSteps: readonly HealStep['kind'][] = ['checkDisk', 'compareLog', 'startEtcd'];

export class StartDelays {
  private previous: Poll | undefined;

  /** @param delays those that an earlier agent process has recorded */
  constructor(private delays: readonly StartDelay[] = []) {}

  /** Oldest first. */
  since(sinceMs: number): StartDelay[] {
    return this.delays.filter(({ untilMs }) => untilMs > sinceMs);
  }

  clear(): void {
    this.delays = [];
  }

  /** The reason that a poll finds lasts until the next poll, or until etcd's process starts. */
  add(observed: ObservedState, plan: HealPlan, nowMs: number): void {
    const { service } = observed;
    const { previous } = this;
    const isStartPending = service.startRequestAgeMs !== undefined && !hasEtcdProcess(observed);
    this.previous = { atMs: nowMs, reason: delayReason(observed, plan), isStartPending };
    const untilMs = hasEtcdProcess(observed) ? nowMs - service.upMs : nowMs;
    if (previous?.reason !== undefined) {
      this.append(previous.reason, previous.atMs, untilMs);
      return;
    }
    // No poll saw the beginning of this start, but systemd has recorded it.
    if (service.startRequestAgeMs === undefined) return;
    const requestedMs = nowMs - service.startRequestAgeMs;
    const fromMs = Math.max(requestedMs, previous?.atMs ?? this.delays.at(-1)?.untilMs ?? requestedMs);
    if (previous === undefined) this.append(service.isInStartChecks ? checks : absentAgent, fromMs, untilMs);
    else if (!previous.isStartPending) this.append(checks, fromMs, untilMs);
  }

  private append(reason: Reason, fromMs: number, untilMs: number): void {
    const last = this.delays.at(-1);
    if (last?.kind === reason.kind && last.detail === reason.detail && last.untilMs === fromMs) {
      this.delays = this.delays.with(-1, { ...last, untilMs: Math.max(last.fromMs, untilMs) });
      return;
    }
    if (untilMs <= fromMs) return;
    // An earlier backoff cost nothing, because the start after it failed.
    const kept = this.delays.filter(({ kind }) => kind !== 'backoff' || reason.kind !== 'backoff');
    const longest = kept.toSorted((a, b) => lengthOf(b) - lengthOf(a)).slice(0, startDelaysMax - 1);
    this.delays = [...kept.filter((each) => longest.includes(each)), { ...reason, fromMs, untilMs }];
  }
}

function delayReason(observed: ObservedState, { decision, waiting }: HealPlan): Reason | undefined {
  const { service, crashes, database, disk } = observed;
  if (service.isInStartChecks) return checks;
  // Without systemd, the agent's service manager has its own backoff, and then runs the unit's checks.
  if (service.kind === 'restarting') return (crashes.retryInMs ?? 0) > 0 ? backoff : checks;
  if (!isStartDue(observed)) return undefined;
  if (decision !== undefined) return checkSteps.includes(decision.step.kind) ? checks : undefined;
  const wait = waiting.at(-1);
  if (wait === undefined) return undefined;
  if (wait.cause === 'askingOthers') {
    const nodes = [...unreachableQuorumPeers(observed).map(({ node }) => node), ...uncheckedPeers(observed)];
    return { kind: 'peers', detail: nodes.join(', ').slice(0, startDelayDetailMax) };
  }
  const use = decideDataUse('boot', { ...findHazards(observed), silentPeers: 'absent' });
  if (wait.rule !== 'startEtcd' || use.kind === 'refused')
    return service.stoppedCleanly ? undefined : { kind: 'refusal', detail: wait.rule };
  if (backoffLeftMs(observed) > 0) return backoff;
  // A pause also blocks the start, but that is the operator's decision.
  const isChecking = database?.kind === 'checking' || (disk.kind === 'notChecked' && disk.isReading);
  return isChecking ? checks : undefined;
}

/** Whether etcd is stopped although it has data, and neither an operator nor planned work keeps it stopped. */
function isStartDue(observed: ObservedState): boolean {
  const { service, data, journal, localNode } = observed;
  if (!isStopped(observed) || data.wal.kind !== 'present') return false;
  if (service.kind === 'missing' || service.kind === 'masked' || service.enabled === 'no') return false;
  if (journal !== undefined || localNode.underOperation !== undefined || data.busy !== '') return false;
  return stopDelay(observed) === undefined;
}

function lengthOf({ fromMs, untilMs }: StartDelay): number {
  return untilMs - fromMs;
}

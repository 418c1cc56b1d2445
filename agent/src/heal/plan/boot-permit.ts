/**
 * Decides whether systemd may start etcd after a boot if no agent is working, and what to answer a start that is
 * waiting for this agent.
 */
import type { StartVerdict } from '@etcd-agent/platform';
import type { ObservedState } from './observed-state.js';
import type { HealPlan } from './plan-heal.js';
import { damageRefusal } from './repair/database-rules.js';
import { rejoinRules } from './repair/rejoin-evidence.js';

/** Rules that mean that this node must not run etcd until an operator has acted. */
const refusingRules: readonly string[] = ['fence', 'stopFormer', 'foreignData', 'writesLost'];
/** Rules that mean that the local data may not be this member's current data. */
const doubtingRules: readonly string[] = ['adoptMember', 'damagedDatabase', ...Object.keys(rejoinRules)];
/** An address may be assigned late during a boot. After this long, the host is taken for a clone. */
const lateAddressMsMax = 30_000;

/**
 * The permit is granted only to a healthy voter, and revoked at the first doubt about its data. Otherwise it is kept,
 * so that it survives an outage or a stopped etcd.
 */
export function planBootPermit(observed: ObservedState, plan: HealPlan): 'grant' | 'revoke' | 'keep' {
  const { own, data, localNode, journal } = observed;
  const isInDoubt = journal !== undefined || isBehind(observed) || applies(plan, doubtingRules);
  if (isInDoubt || isRefused(observed, plan)) return 'revoke';
  const isServing =
    own.kind === 'answers' && own.healthy && !own.isLearner && own.memberId === localNode.memberId;
  const hasOwnWal =
    data.wal.kind === 'present' &&
    data.wal.memberId === localNode.memberId &&
    data.wal.clusterId === localNode.clusterId;
  return isServing && hasOwnWal && data.fileSystem === 'same' ? 'grant' : 'keep';
}

/**
 * Returns the answer to a blocked start. There is none while the agent only has a step to run, so an agent whose steps
 * keep failing does not count as working.
 */
export function planStartVerdict(observed: ObservedState, plan: HealPlan): StartVerdict | undefined {
  if (observed.service.kind !== 'conditionFailed') return undefined;
  const { decision, waiting } = plan;
  const reason = decision?.why ?? waiting.at(-1)?.reason ?? 'checking the data directory';
  if (isRefused(observed, plan)) return { kind: 'refuse', reason };
  if (decision === undefined && observed.database?.kind === 'damaged')
    return { kind: 'repair', reason: damageRefusal(observed.database) };
  // The repair ends with a start, which a pending start job can share.
  if (observed.journal !== undefined || decision?.step.kind === 'beginRepair')
    return { kind: 'repair', reason: `replacing the member: ${reason}` };
  if (decision !== undefined) return undefined;
  return { kind: isBehind(observed) ? 'refuse' : 'wait', reason };
}

function isRefused({ localNode, service }: ObservedState, plan: HealPlan): boolean {
  const isExcluded = localNode.removedBy !== undefined || localNode.underOperation !== undefined;
  const isClone =
    !localNode.addressHere && service.kind === 'conditionFailed' && service.forMs > lateAddressMsMax;
  return isExcluded || isClone || localNode.versionBlocker !== undefined || applies(plan, refusingRules);
}

function isBehind({ disk }: ObservedState): boolean {
  return disk.kind === 'checked' && disk.behind;
}

function applies({ decision, waiting }: HealPlan, rules: readonly string[]): boolean {
  return [...waiting, ...(decision === undefined ? [] : [decision])].some(({ rule }) => rules.includes(rule));
}

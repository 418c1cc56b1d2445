/**
 * Validates an upgrade and lists its steps. The plan is based on each member's current version, so rerunning an
 * interrupted upgrade picks up where it left off.
 */

import {
  checkVersionSupport,
  compareVersions,
  isAtLeast,
  isOlderMinor,
  minorOf,
  parseEtcdVersion,
} from '@etcd-agent/etcd';
import { formatDuration } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import { refuseApparentQuorumLoss } from '../../../../cluster/members/plan/tls-failure.js';
import {
  findConflictsOfChange,
  guardPatroniConflicts,
  type PatroniConflict,
  stepsAfterChange,
} from '../../../../cluster/patroni/plan/conflicts.js';
import { disruptionBlockers } from '../../../rolling/plan/next-member.js';
import { refuseInsufficientQuota } from '../../../rolling/plan/quota-rules.js';
import { checkUpgradePreconditions } from './preconditions.js';
import {
  crossesVersion,
  type MemberUpgradeFacts,
  membersToUpgrade,
  type UpgradeFacts,
  type UpgradeTarget,
} from './upgrade-facts.js';

interface Canary {
  readonly node: string;
  readonly soakMs: number;
}

export type UpgradeStep =
  | { readonly kind: 'enableDowngrade' | 'cancelDowngrade' | 'snapshot' | 'shortenLogs' | 'record' }
  | {
      /** `start` for members that are down, or `restart` for running members. */
      readonly kind: 'start' | 'restart';
      readonly nodes: readonly string[];
      readonly canary?: Canary | undefined;
      /** Whether the cluster can no longer be downgraded once this step completes. */
      readonly irreversible: boolean;
    };

export interface UpgradePlan {
  /** The members that are not at the target version yet. */
  readonly members: readonly MemberUpgradeFacts[];
  readonly steps: readonly UpgradeStep[];
  readonly warnings: readonly Warning[];
  /** What the operator must do for Patroni afterward. */
  readonly patroniSteps: readonly string[];
}

/** Plans the upgrade steps. Throws Failure if any part of the request cannot be carried out. */
export function planUpgrade(
  facts: UpgradeFacts,
  canary: Canary | undefined,
  disconnectClients = false,
): UpgradePlan {
  const { state, target } = facts;
  if (canary !== undefined && !facts.members.some(({ node }) => node === canary.node))
    throw new Failure({
      exit: 'usage',
      what: `--canary ${canary.node} is not a member; the members are ${facts.members.map(({ node }) => node).join(', ')}`,
    });
  const members = membersToUpgrade(facts);
  const down = strandedMembers(facts, members);
  if (down.length === 0) requireHealthy(facts);
  if (members.length === 0) return { members, steps: leftovers(facts), warnings: [], patroniSteps: [] };

  checkUpgradePreconditions(facts);
  refuseInsufficientQuota(state.members, facts.quotaBytes, 'the members cannot be restarted');
  const hasQuorum = state.members.some(({ healthy }) => healthy);
  if (!hasQuorum) refuseApparentQuorumLoss(state.members);

  const isResumed = members.length < facts.members.length;
  const up = members.map(({ node }) => node).filter((node) => !down.includes(node));
  const irreversible =
    !isAtLeast(target.version, '3.6.0') &&
    members.some(({ running }) => isOlderMinor(running, target.version));
  const steps: UpgradeStep[] = [];
  // Enable downgrade mode before taking the snapshot, so that either etcd version can restore it.
  if (
    down.length === 0 &&
    members.some(({ running }) => isAtLeast(running, '3.6.0') && isOlderMinor(target.version, running))
  )
    steps.push({ kind: 'enableDowngrade' });
  // When resuming an upgrade, skip the snapshot only if its file exists. Mixed versions do not prove that an earlier
  // run took a snapshot, because a member also changes version if it crashes and restarts after a package update.
  if (hasQuorum && !(isResumed && facts.snapshotExists)) steps.push({ kind: 'snapshot' });
  if (down.length > 0)
    steps.push({ kind: 'start', nodes: down, irreversible: irreversible && up.length === 0 });
  if (members.some((member) => hasV2Requests(member, target))) steps.push({ kind: 'shortenLogs' });
  if (up.length > 0) steps.push({ kind: 'restart', nodes: up, canary, irreversible });
  const conflicts = patroniConflicts(facts);
  const warnings = [
    ...warningsOf(members, target, hasQuorum),
    ...guardPatroniConflicts(conflicts, down.length > 0 ? 'emergency' : disconnectClients),
  ];
  return {
    members,
    steps: [...steps, { kind: 'record' }],
    warnings,
    patroniSteps: stepsAfterChange(conflicts),
  };
}

export function isDowngrade(members: UpgradePlan['members'], { version }: UpgradeTarget): boolean {
  return members.some(({ running }) => compareVersions(version, running) < 0);
}

export function describeUpgradeStep(step: UpgradeStep, { version }: UpgradeTarget): string {
  const minor = minorOf(version);
  switch (step.kind) {
    case 'enableDowngrade':
      return `convert every member's data to the etcd ${minor} format`;
    case 'cancelDowngrade':
      return 'cancel the downgrade that an earlier run enabled';
    case 'snapshot':
      return 'save a snapshot and test it';
    case 'shortenLogs':
      return 'write to a temporary key until the raft logs contain no etcd v2 requests, then check for v2 keys';
    case 'record':
      return `record etcd version ${version.text} in the state directory and notify the agents`;
    case 'start':
    case 'restart': {
      const { kind, nodes, canary, irreversible } = step;
      return [
        `${kind} ${nodes.join(', ')} with etcd ${version.text}`,
        kind === 'start' ? ' (currently down)' : ', one at a time, the leader last',
        canary === undefined
          ? ''
          : `; watch the canary ${canary.node} for ${formatDuration(canary.soakMs)} before continuing`,
        irreversible
          ? `; IRREVERSIBLE: upgrading the last member raises the cluster version to ${minor}, after which rolling back requires a restore`
          : '',
      ].join('');
    }
  }
}

/**
 * Returns the members that are down during a partially completed upgrade. They are exempt from the health check,
 * because they may be crashing on data written by another etcd version and would then recover once switched to the
 * target version.
 */
function strandedMembers(
  { members, state, target }: UpgradeFacts,
  remaining: readonly MemberUpgradeFacts[],
): string[] {
  const done = members.filter((member) => !remaining.includes(member));
  // Allow a rollback only if a member is still running the older version, which proves that the cluster version has not
  // been raised.
  const canRollBack = state.members.some(
    ({ node, responds }) => responds && done.some((each) => each.node === node),
  );
  if (done.length === 0 || state.alarms.length > 0) return [];
  return remaining
    .filter((member) => member.isDown && !hasV2Requests(member, target))
    .filter(({ running }) => canRollBack || !isOlderMinor(target.version, running))
    .map(({ node }) => node);
}

function requireHealthy({ state }: UpgradeFacts): void {
  const where = [
    ...disruptionBlockers(state),
    ...state.alarms.map(({ type }) => `the ${type} alarm is active`),
  ];
  if (where.length > 0)
    throw new Failure({
      exit: 'refused',
      what: 'an upgrade requires a healthy cluster',
      where,
      ...refusalAdvice.onlyWhenHealthy(),
    });
}

/** Returns any steps left over from a run that was interrupted after every member had reached the target version. */
function leftovers({
  downgradeTarget,
  recorded,
  hasUndeliveredSpec,
  target: { version },
}: UpgradeFacts): UpgradeStep[] {
  const steps: UpgradeStep[] = [];
  // A downgrade to any version other than the target was abandoned and must be canceled. A downgrade to the target
  // needs no action, because etcd leaves downgrade mode automatically when it completes.
  if (downgradeTarget !== undefined && downgradeTarget !== minorOf(version))
    steps.push({ kind: 'cancelDowngrade' });
  if (hasUndeliveredSpec || compareVersions(parseEtcdVersion(recorded)!, version) !== 0)
    steps.push({ kind: 'record' });
  return steps;
}

/** Whether the member's raft log may contain v2 requests, which would prevent etcd 3.6 from starting. */
function hasV2Requests({ running, v2Requests }: MemberUpgradeFacts, { version }: UpgradeTarget): boolean {
  return crossesVersion(running, version, '3.6.0') && v2Requests !== 0;
}

function patroniConflicts({ patroni, target, members }: UpgradeFacts): PatroniConflict[] {
  if (patroni === undefined) return [];
  const { search, etcd } = patroni;
  const after = { ...etcd, versions: [target.version], mayBePackaged: target.sha256 === undefined };
  return findConflictsOfChange(search, {
    before: etcd,
    after,
    stopsMembers: true,
    sendsSigterm: members.length === 1,
  });
}

function warningsOf(
  members: readonly MemberUpgradeFacts[],
  { version }: UpgradeTarget,
  hasQuorum: boolean,
): Warning[] {
  const support = checkVersionSupport(version);
  const warnings = support.kind === 'warn' ? [warning('requested', support.why)] : [];
  const from34 = members.filter(({ running }) => crossesVersion(running, version, '3.5.0'));
  // The coordinator's own commands are safe meanwhile, and it cannot know what other clients will send.
  if (from34.some(({ running }) => !isAtLeast(running, '3.4.31')))
    warnings.push(
      warning(
        'unknown',
        'do not run "etcdctl auth status" until every member runs 3.5: it makes members older than 3.4.31 crash until they are upgraded',
      ),
    );
  if (from34.length > 0)
    warnings.push(
      warning(
        'unknown',
        'do not add users or change passwords until every member runs 3.5: 3.4 and 3.5 would store different passwords',
      ),
    );
  if (!hasQuorum)
    warnings.push(warning('emergency', 'the cluster has no quorum, so no new snapshot will be saved'));
  return warnings;
}

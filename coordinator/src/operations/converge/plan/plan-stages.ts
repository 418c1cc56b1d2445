/**
 * Picks and orders the stages of `apply`. Agents are updated first, because the other stages may need their
 * features. Existing members are reconfigured and upgraded before any node is added, because members cannot restart
 * while another one is joining. New nodes therefore start with the final settings and version.
 */

import { describeRevocationRestart } from '../../../cluster/specs/plan/pending-restart.js';
import { formatDifference } from '../../../store/topology/changes/differences.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { ParsedTopology, Topology } from '../../../store/topology/read.js';
import type { ApplyPlan, ApplyRequest, AuthenticationPreview } from '../../change/apply/plan/apply-facts.js';
import { describeApplySteps, needsConfirmation } from '../../change/apply/plan/plan-apply.js';
import {
  describeUpgradeStep,
  isDowngrade,
  type UpgradePlan,
} from '../../change/upgrade/plan/plan-upgrade.js';
import type { UpgradeTarget } from '../../change/upgrade/plan/upgrade-facts.js';
import { downtimeWarning } from '../../rolling/plan/check-restarts.js';
import type { ChangeStage, StagedPlan } from '../../runner/run-stages.js';
import {
  describeApplyEffects,
  describeBootstrapEffects,
  describeInstallEffects,
  describeUpgradeEffects,
} from './effects.js';
import { describeHostSetup, type HostSetupPlan } from './plan-host.js';

/** One run of `apply`. `reading` may be an intermediate topology that does not have the new nodes yet. */
export interface PlannedApply {
  readonly request: ApplyRequest;
  readonly reading: ParsedTopology;
  readonly plan: ApplyPlan;
}

export type PlannedUpgrade =
  | { readonly kind: 'planned'; readonly plan: UpgradePlan; readonly target: UpgradeTarget }
  /** A dry run does not upload the etcd file, so it may be unable to determine the version. */
  | { readonly kind: 'unknown'; readonly nodes: readonly string[]; readonly file: string };

export interface ConvergeFacts {
  readonly target: Topology;
  /** The nodes in the file, except those whose member an operator has removed. */
  readonly desired: readonly NodeAddress[];
  /** The other nodes in the file. */
  readonly removed: readonly string[];
  readonly lifecycle: 'noState' | 'initialized' | 'running';
  readonly hosts: readonly HostSetupPlan[];
  /** The recovery file to write, if a backup key must be created or the file lacks the bucket. */
  readonly recoveryFile?: string | undefined;
  /** The nodes that `bootstrap` must start or add. */
  readonly joining: readonly string[];
  /** The nodes among the replaced hosts whose previous member was not removed. */
  readonly lostMembers?: readonly string[];
  readonly settings?: PlannedApply | undefined;
  /** The steps that rebuild the cluster at new addresses. */
  readonly readdress?: { readonly steps: readonly string[]; readonly isResumed: boolean } | undefined;
  readonly upgrade?: PlannedUpgrade | undefined;
  /** If true, etcd is upgraded before the settings change instead of afterward. */
  readonly isUpgradeFirst?: boolean;
  readonly additions?: PlannedApply | undefined;
  readonly authentication?: AuthenticationPreview | undefined;
  /** Whether an interrupted bootstrap must finish even though no node is waiting to join. */
  readonly resumesBootstrap?: boolean;
  /** The members that are removed after the new nodes have joined. */
  readonly leaving?: readonly string[];
  /** The changes that wait until the lost hosts are replaced, because they restart the members. */
  readonly deferred?: readonly string[] | undefined;
  /** Why each part of the file that stays without effect is skipped. */
  readonly skipped?: readonly string[];
  readonly warnings: readonly string[];
}

export type ConvergeStage = ChangeStage & {
  readonly nodes: readonly string[];
  readonly steps: readonly string[];
} & (
    | {
        readonly name:
          | 'init'
          | 'update-agents'
          | 'replace'
          | 'upgrade'
          | 'install'
          | 'bootstrap'
          | 'remaining-changes';
      }
    | { readonly name: 'backup-key'; readonly recoveryFile: string }
    | { readonly name: 'authentication'; readonly enabled: boolean }
    | { readonly name: 'readdress'; readonly isResumed: boolean }
    | { readonly name: 'apply' | 'add-nodes'; readonly apply: PlannedApply }
  );

export interface ConvergePlan extends StagedPlan<ConvergeStage> {
  readonly removed: readonly string[];
  /** The nodes that the stages remove from the topology. */
  readonly dropped: readonly string[];
  readonly skipped: readonly string[];
  readonly warnings: readonly string[];
}

export function planConvergeStages(facts: ConvergeFacts): ConvergePlan {
  const { target, desired, lifecycle, hosts, joining, settings, readdress, upgrade, additions } = facts;
  const all = desired.map(({ name }) => name);
  const stages: ConvergeStage[] = [];
  const install = (name: 'update-agents' | 'install', isJoining: boolean) => {
    const work = hosts.filter(({ node, steps }) => steps.length > 0 && joining.includes(node) === isJoining);
    if (work.length > 0) stages.push({ name, ...buildInstallStage(work) });
  };
  const lost = hosts.filter(({ replaces }) => replaces).map(({ node }) => node);
  const replace = (hasMember: boolean) => {
    const nodes = lost.filter((node) => (facts.lostMembers ?? []).includes(node) === hasMember);
    if (nodes.length > 0) stages.push(replaceStage(facts, nodes, hasMember));
  };
  const authenticate = (enabled: boolean) => {
    const { authentication } = facts;
    if (authentication?.kind !== 'planned' || authentication.enabled !== enabled) return;
    const { steps } = authentication;
    stages.push({ name: 'authentication', enabled, nodes: [], steps, effects: steps });
  };

  if (lifecycle === 'noState')
    stages.push({
      name: 'init',
      nodes: [],
      steps: ['create the state directory and three CAs'],
      effects: [],
    });
  const { recoveryFile } = facts;
  if (recoveryFile !== undefined) {
    const steps = [
      `write ${target.snapshots?.s3 ? 'the backup key and the S3 destination' : 'the backup key'} to ${recoveryFile}`,
    ];
    stages.push({ name: 'backup-key', recoveryFile, nodes: [], steps, effects: [] });
  }
  install('update-agents', false);
  replace(true);
  authenticate(false);
  const upgrades = upgrade === undefined ? [] : [upgradeStage(upgrade)];
  if (facts.isUpgradeFirst === true) stages.push(...upgrades);
  if (settings !== undefined) stages.push(buildApplyStage('apply', settings));
  if (readdress !== undefined)
    stages.push({ name: 'readdress', nodes: all, ...readdress, effects: readdress.steps });
  if (facts.isUpgradeFirst !== true) stages.push(...upgrades);
  if (additions !== undefined) stages.push(buildApplyStage('add-nodes', additions));
  replace(false);
  install('install', true);
  if (joining.length > 0 || facts.resumesBootstrap === true) stages.push(bootstrapStage(facts));
  authenticate(true);
  if (facts.deferred !== undefined) {
    const steps = [
      ...facts.deferred,
      'test these changes on the complete cluster, then restart the members one at a time',
    ];
    stages.push({ name: 'remaining-changes', nodes: all, steps, effects: [] });
  }

  const restarted = stages.find(({ name, nodes }) => ['apply', 'upgrade'].includes(name) && nodes.length > 0);
  const outage = restarted === undefined ? '' : downtimeWarning({ length: membersDuringRestarts(facts) });
  const confirmation =
    readdress === undefined || readdress.isResumed
      ? {
          question: `${outage}Apply this plan to ${target.name}?`,
          cluster: target.name,
          ...(lost.length > 0 && { nameWithYes: target.name }),
          ...(stages.every(onlyConfiguresAgents) && { isOptional: true }),
        }
      : {
          name: target.name,
          question: `${target.name} has no quorum. This stops all members and restarts the cluster at the new addresses.`,
        };
  return {
    stages,
    confirmation,
    removed: facts.removed,
    dropped: [
      ...[settings, additions].flatMap((each) => (each?.plan.kind === 'live' ? each.plan.dropped : [])),
      ...(facts.leaving ?? []),
    ],
    skipped: facts.skipped ?? [],
    warnings: facts.warnings,
  };
}

function onlyConfiguresAgents(stage: ConvergeStage): boolean {
  if (stage.name !== 'apply') return false;
  const { plan } = stage.apply;
  return plan.kind === 'live' && !needsConfirmation(plan);
}

/** A lower bound for the number of members while they restart. */
function membersDuringRestarts({ desired, joining, leaving = [] }: ConvergeFacts): number {
  return desired.length - joining.length + leaving.length;
}

export function buildInstallStage(
  work: readonly HostSetupPlan[],
): Pick<ConvergeStage, 'nodes' | 'steps' | 'effects'> {
  return {
    nodes: work.map(({ node }) => node),
    steps: work.map(describeHostSetup),
    effects: work.flatMap(({ node, probe, steps }) => describeInstallEffects(node, probe, steps)),
  };
}

export function buildApplyStage(name: 'apply' | 'add-nodes', apply: PlannedApply): ConvergeStage {
  const { plan, request } = apply;
  return {
    name,
    apply,
    nodes: plan.kind !== 'live' ? [] : name === 'apply' ? plan.restarts : plan.joining,
    steps: [...plan.changes.map(formatDifference), ...describeApplySteps(plan, request)],
    effects: describeApplyEffects(plan),
  };
}

function replaceStage(
  { desired, hosts }: ConvergeFacts,
  nodes: readonly string[],
  hasMember: boolean,
): ConvergeStage {
  const steps = desired
    .filter(({ name }) => nodes.includes(name))
    .map(
      ({ name, address }) =>
        `${name}: the host at ${address} does not have the node's current identity, so treat it as a new host`,
    );
  const consequence = `once it passes the checks, ${hasMember ? 'replace the previous member and ' : ''}revoke the previous host's certificates (irreversible)`;
  const drains = hosts
    .filter(({ node, wasDrained }) => wasDrained && nodes.includes(node))
    .map(({ node }) => `end the drain of ${node}; decline if its previous host is only rebooting`);
  return { name: 'replace', nodes, steps: [...steps, ...drains, consequence], effects: [] };
}

function upgradeStage(upgrade: PlannedUpgrade): ConvergeStage {
  if (upgrade.kind === 'unknown') {
    const steps = [
      `switch ${upgrade.nodes.join(', ')} to the etcd version in ${upgrade.file}, if it differs`,
    ];
    return { name: 'upgrade', nodes: upgrade.nodes, steps, effects: [] };
  }
  const { plan, target } = upgrade;
  const downgrades = isDowngrade(plan.members, target);
  return {
    name: 'upgrade',
    ...(downgrades && { title: 'downgrade' }),
    nodes: plan.members.map(({ node }) => node),
    steps: [
      ...new Set(
        plan.members.map(({ running }) => `etcd version: ${running.text} -> ${target.version.text}`),
      ),
      ...(downgrades ? ['this is a downgrade; to keep the running version, correct etcd.install'] : []),
      ...plan.steps.map((step) => describeUpgradeStep(step, target)),
    ],
    effects: describeUpgradeEffects(plan, target),
  };
}

function bootstrapStage({ target, desired, lifecycle, joining, leaving = [] }: ConvergeFacts): ConvergeStage {
  const nodes = desired
    .filter(({ name }) => joining.includes(name))
    .map(({ name, clientURL }) => `${name} (${clientURL})`)
    .join(', ');
  const { install } = target.etcd;
  const etcd = install?.from === 'release' ? `etcd ${install.version}` : 'etcd';
  const join = [
    ...(install === undefined ? [] : [`install ${etcd} on ${joining.join(', ')} if needed`]),
    'check the hosts, test the etcd settings and issue certificates; stop if any check fails',
    lifecycle === 'running' ? `add ${nodes} to the cluster` : `start a new cluster on ${nodes}`,
  ];
  return {
    name: 'bootstrap',
    nodes: joining,
    steps: [
      ...(joining.length === 0 ? [] : join),
      'wait until every member is healthy',
      ...(lifecycle !== 'running' && target.authentication === true ? ['enable authentication'] : []),
      ...leaving.map((node) => `remove ${node} from the cluster and revoke its certificates (irreversible)`),
      ...describeRevocationRestart(leaving.length === 0 ? [] : ['the remaining members']),
    ],
    effects: describeBootstrapEffects(desired, { leaving, isReset: false }),
  };
}

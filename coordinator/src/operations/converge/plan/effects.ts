/**
 * Lists the dangerous actions in each operation's plan. A stage runs only if the effects of its own plan are a subset of
 * the confirmed ones, so the strings must not contain volatile values.
 */
import { formatDifference } from '../../../store/topology/changes/differences.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import type { ApplyPlan } from '../../change/apply/plan/apply-facts.js';
import type { UpgradePlan } from '../../change/upgrade/plan/plan-upgrade.js';
import type { UpgradeTarget } from '../../change/upgrade/plan/upgrade-facts.js';
import type { AgentInstallStep } from '../../setup/install-agent/plan/plan.js';
import type { HostProbe } from '../../setup/install-agent/plan/probe.js';

const each = (verb: string, nodes: readonly string[]) => nodes.map((node) => `${verb} ${node}`);

export function describeApplyEffects(plan: ApplyPlan): string[] {
  const changes = plan.changes.map(formatDifference);
  if (plan.kind !== 'live') return [...changes, `${plan.kind} the topology`];
  return [
    ...changes,
    ...each('restart', plan.restarts),
    ...each('remove', [...plan.removeFirst, ...plan.removeLast]),
    ...each('later remove', plan.leaving),
    ...each('revoke the certificates of', plan.dropped),
    ...plan.rebuilt.map(({ name, peerURL }) => `set the peer URL of ${name} to ${peerURL}`),
  ];
}

export function describeInstallEffects(
  node: string,
  { status }: HostProbe,
  steps: readonly AgentInstallStep[],
): string[] {
  const identity = status.kind === 'known' ? status.identity : undefined;
  return steps.flatMap((step) => {
    if (step.kind === 'install') return [`install etcd-agent ${step.file.version} on ${node}`];
    if (step.kind !== 'token') return [];
    return [identity === undefined ? `enrol ${node}` : `replace the agent identity of ${node}`];
  });
}

export function describeUpgradeEffects(
  { members, steps }: UpgradePlan,
  { version }: UpgradeTarget,
): string[] {
  return [
    ...members.map(({ node, running }) => `switch ${node} from etcd ${running.text} to ${version.text}`),
    ...(steps.some(({ kind }) => kind === 'enableDowngrade') ? ['convert the data for a downgrade'] : []),
    ...(members.length > 0 && !steps.some(({ kind }) => kind === 'snapshot') ? ['skip the snapshot'] : []),
  ];
}

export function describeBootstrapEffects(
  nodes: readonly NodeAddress[],
  { leaving, isReset }: { readonly leaving: readonly string[]; readonly isReset: boolean },
): string[] {
  return [
    ...nodes
      .filter(({ name }) => !leaving.includes(name))
      .map(({ name, peerURL }) => `run ${name} at ${peerURL}`),
    ...each('remove', leaving),
    ...(isReset ? ['move the data of the previous bootstrap aside'] : []),
  ];
}

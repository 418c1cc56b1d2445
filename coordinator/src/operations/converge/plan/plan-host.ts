/** Decides whether a host can be part of the cluster, and what must be done on it over ssh. */

import { applyCommand } from '../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure, type Remedy } from '../../../base/failure.js';
import {
  type AgentInstallStep,
  type DesiredHostState,
  planAgentInstall,
} from '../../setup/install-agent/plan/plan.js';
import type { HostProbe } from '../../setup/install-agent/plan/probe.js';

export interface HostFacts {
  readonly probe: HostProbe;
  /** The output of the inspection script, which also describes the host's etcd. */
  readonly output: string;
  readonly desired: DesiredHostState;
  readonly hasPackage: boolean;
  /** Whether the topology sets `etcd.install`. */
  readonly installsEtcd: boolean;
  /** The ID of this state directory's cluster. Undefined before the first bootstrap. */
  readonly clusterId: string | undefined;
  /** The node's etcd ports that already accept connections. Checked only if the node is not enrolled. */
  readonly busyPorts: readonly number[];
  /** The topology file, if it adds this node to the stored topology. */
  readonly addedBy?: string | undefined;
}

export interface HostSetupPlan {
  readonly node: string;
  readonly probe: HostProbe;
  readonly steps: readonly AgentInstallStep[];
  /** Set if the host takes the place of the node's lost host. */
  readonly replaces?: true;
  /** Whether the lost host was drained, so that it may only be rebooting. */
  readonly wasDrained?: boolean;
  /** Why a host without an agent identity does not. Set only if the other changes can proceed without it. */
  readonly notReplaced?: Failure;
}

/** Plans the steps that follow once the `replace` stage has issued a join token. Throws like `planHostSetup`. */
export function planHostReplacement(facts: HostFacts): HostSetupPlan {
  const desired = { ...facts.desired, tokenOut: { expiresAt: 'not issued yet', bound: false } };
  return { ...planHostSetup({ ...facts, desired }), replaces: true };
}

/** For a host whose agent responds. Throws Failure if no package fits. */
export function planAgentUpgrade(probe: HostProbe, desired: DesiredHostState): HostSetupPlan {
  const plan = planAgentInstall(probe, desired);
  if (plan.kind === 'refuse') throw new Failure({ exit: 'refused', what: plan.what, next: plan.next });
  const steps = plan.steps.some(({ kind }) => kind === 'install') ? plan.steps : [];
  return { node: desired.node, probe, steps };
}

/** Returns the steps for one host. Throws Failure if the host cannot be used. */
export function planHostSetup(facts: HostFacts): HostSetupPlan {
  const { probe, output, desired, hasPackage, busyPorts } = facts;
  const { node, enrolled, tokenOut } = desired;
  const { status } = probe;
  const refuse = (what: string, ...advice: Remedy[]) =>
    new Failure({
      exit: 'refused',
      what: `${node}: ${what}`,
      next: advice.map(({ next }) => next).join('\n'),
    });
  // Cluster and node names do not prove ownership, because a lost or mistyped state directory has the same ones. The
  // cluster ID identifies a node that was removed from this cluster earlier.
  const identity = status.kind === 'known' ? status.identity : undefined;
  const clusterId = /^probe status .*"clusterId": *"(\w+)"/m.exec(output)?.[1];
  const isKnown = enrolled || (clusterId !== undefined && clusterId === facts.clusterId);
  if (identity !== undefined && tokenOut === undefined) {
    const hasOtherName = identity.cluster !== desired.cluster;
    const otherCluster = `the host belongs to another cluster: it is enrolled as ${identity.node} in ${identity.cluster}`;
    const freeHost = refusalAdvice.hostOfOtherCluster(identity);
    if (enrolled && hasOtherName && desired.bootstrapped && facts.addedBy === undefined)
      throw refuse(otherCluster, refusalAdvice.hostReused({ node }));
    // This cluster's state directory is not lost, so adopting would take the other cluster from its coordinator.
    if (!isKnown && (hasOtherName || desired.bootstrapped))
      throw refuse(otherCluster, refusalAdvice.unknownCluster(), freeHost);
    if (!isKnown)
      throw refuse(
        `the host is enrolled as ${identity.node} in a cluster named ${identity.cluster} that this state directory does not manage`,
        refusalAdvice.unknownCluster(),
        { next: `if you are creating a new cluster, ${freeHost.next}` },
        { next: `otherwise, ${refusalAdvice.otherState().next}` },
      );
  }
  const runsEtcd = /^probe etcd\.active (active|activating|reloading)\b/m.test(output);
  if (!isKnown && identity === undefined && (runsEtcd || busyPorts.length > 0))
    throw refuse(
      runsEtcd
        ? 'etcd.service is already running but does not belong to this cluster'
        : `port ${busyPorts.join(' and ')} is already in use, possibly by another etcd`,
      refusalAdvice.unknownCluster(),
      refusalAdvice.otherEtcdRuns({ node }),
    );

  // `token --replace` accepts only nodes of the stored topology, so the node must be added first.
  if (
    facts.addedBy !== undefined &&
    enrolled &&
    desired.bootstrapped &&
    identity === undefined &&
    tokenOut === undefined
  )
    throw refuse('the name belongs to a removed node, and the host does not have its identity', {
      next: `give the node a new name, or add it first: ${applyCommand(facts.addedBy, '--no-converge')}\nthen: ${coordinator()} token ${node} --replace > /dev/null, then rerun this command to deliver the token`,
    });

  const plan = planAgentInstall(probe, desired, !hasPackage);
  if (plan.kind === 'refuse') throw refuse(plan.what, plan);
  if (!hasPackage && status.kind !== 'known')
    throw refuse('etcd-agent is not installed', {
      next: 'this coordinator contains no agent package; add --package FILE with the etcd-agent .deb or .rpm, or install that package on the host first',
    });
  if (status.kind === 'absent' && /^probe etcd\.missing /m.test(output) && !facts.installsEtcd)
    throw refuse('etcd is not installed, and the topology does not set etcd.install', refusalAdvice.noEtcd());
  if (status.kind === 'absent' && enrolled && desired.bootstrapped && tokenOut === undefined && !runsEtcd)
    throw refuse(
      'the host has no agent but is still a member of the cluster',
      refusalAdvice.identityLost({ node }),
    );
  const isIdle = enrolled && plan.steps.every(({ kind }) => kind === 'answer');
  return { node, probe, steps: isIdle ? [] : plan.steps };
}

/** Describes the steps for one host in a single line. */
export function describeHostSetup({ node, probe: { installed }, steps }: HostSetupPlan): string {
  const before = installed.deb ?? installed.rpm;
  const actions = steps.flatMap((step) => {
    if (step.kind === 'token') return ['enrol the agent'];
    if (step.kind === 'enable') return ['start the agent'];
    if (step.kind !== 'install') return [];
    const { version } = step.file;
    return [
      before === undefined ? `install etcd-agent ${version}` : `upgrade etcd-agent ${before} to ${version}`,
    ];
  });
  return `${node}: ${actions.join(', ') || 'complete the enrolment'}`;
}

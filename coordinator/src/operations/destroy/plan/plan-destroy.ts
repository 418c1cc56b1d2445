/** Decides which hosts `coordinator destroy` changes, leaves alone or misses. */

import type { PatroniSearch } from '@etcd-agent/etcd';
import { rerunCommand } from '../../../base/advice/suggested-commands.js';
import { refuseHarm, type Warning, warning } from '../../../base/advice/warning.js';
import { disconnectOverride } from '../../../cluster/patroni/plan/conflicts.js';
import type { Destruction, NodeOutcome } from '../../../store/state/destruction.js';

export interface DestroyNodeFacts {
  readonly node: string;
  readonly address: string;
  /** The certificate of the node's latest enrolment. Undefined if this state directory has never enrolled it. */
  readonly certificateSha256: string | undefined;
  readonly agent:
    | { readonly kind: 'connected' }
    /** The agent responds, but has no identity. */
    | { readonly kind: 'notEnrolled'; readonly isEtcdListening: boolean }
    | { readonly kind: 'failed'; readonly why: string };
}

export interface DestroyPlan {
  /** The nodes whose agents present this cluster's identity. */
  readonly targets: readonly string[];
  readonly others: readonly NodeOutcome[];
}

export function planDestroy(
  nodes: readonly DestroyNodeFacts[],
  earlier: Destruction | undefined,
): DestroyPlan {
  const isTarget = ({ agent }: DestroyNodeFacts) => agent.kind === 'connected';
  return {
    targets: nodes.filter(isTarget).map(({ node }) => node),
    others: nodes.filter((facts) => !isTarget(facts)).map((facts) => outcomeWithoutAgent(facts, earlier)),
  };
}

/**
 * Throws Failure while an application uses the cluster. With `--disconnect-clients`, returns a warning for each.
 *
 * @param clients one sentence for each connected client
 */
export function guardApplications(
  clients: readonly string[],
  { clusters, problem }: PatroniSearch,
  disconnectClients: boolean,
): Warning[] {
  const users = [
    ...clients,
    ...clusters.map(
      ({ prefix, primary }) =>
        `Patroni is running in ${prefix}${primary ? `, with the primary ${primary}` : ''}`,
    ),
  ];
  if (users.length > 0)
    refuseHarm(
      {
        what: 'applications still use the cluster',
        where: users,
        next: `stop them or move them to another cluster, then: ${rerunCommand()}`,
      },
      disconnectOverride(disconnectClients, 'disconnects them permanently'),
    );
  return [
    ...users.map((user) => warning('requested', user)),
    ...(problem === null ? [] : [warning('unknown', `cannot check for Patroni: ${problem}`)]),
  ];
}

function outcomeWithoutAgent(
  { node, address, certificateSha256, agent }: DestroyNodeFacts,
  earlier: Destruction | undefined,
): NodeOutcome {
  const recorded = earlier?.nodes.find((each) => each.node === node);
  const previous = recorded?.certificateSha256 === certificateSha256 ? recorded : undefined;
  const known = { ...previous, node, address, certificateSha256 };
  // These hosts may belong to a new cluster by now.
  if (previous !== undefined && previous.status !== 'missed') return previous;
  if (certificateSha256 === undefined) return { ...known, status: 'untouched', why: 'it was never enrolled' };
  if (agent.kind === 'failed') return { ...known, status: 'missed', why: agent.why };
  if (previous?.moved !== undefined) return { ...known, status: 'destroyed', why: undefined };
  return agent.kind === 'notEnrolled' && agent.isEtcdListening
    ? { ...known, status: 'missed', why: "its agent is not enrolled, but etcd's client port is open" }
    : { ...known, status: 'untouched', why: 'its agent is no longer enrolled' };
}

export function describeDestroySteps(
  { targets, others }: DestroyPlan,
  local: { readonly stateDir: string | undefined; readonly recoveryFile: string | undefined },
): string[] {
  const nodes = targets.join(', ');
  const onHosts = [
    `stop and disable etcd on ${nodes}`,
    `move the data and the snapshots aside on ${nodes}`,
    `un-enrol the agents on ${nodes}`,
  ];
  const missed = others.filter(({ status }) => status === 'missed').map(({ node }) => node);
  const steps = [
    ...(targets.length === 0 ? [] : onHosts),
    ...(local.recoveryFile === undefined ? [] : [`rename the recovery file ${local.recoveryFile}`]),
    ...(local.stateDir === undefined ? [] : [`move the state in ${local.stateDir} aside`]),
  ];
  if (steps.length === 0 || missed.length === 0) return steps;
  return [`skip ${missed.join(', ')}, where etcd may keep serving`, ...steps];
}

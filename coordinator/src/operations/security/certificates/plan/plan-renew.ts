/** Plans `certs renew`. */
import type { CertificateLifetime } from '@etcd-agent/pki';
import { importStateAdvice } from '../../../../base/advice/refusals.js';
import { Failure } from '../../../../base/failure.js';
import type { AuthorityName, RenewalInputs, RenewalPlan } from '../../../../store/ca/plan/renewal.js';
import { nodesWithNewerCa, planRenewal } from '../../../../store/ca/plan/renewal.js';

export interface RenewalRequest {
  /** The nodes whose certificates should be renewed. An empty list selects all nodes. */
  readonly nodes: readonly string[];
  /** If true, renew only certificates that are more than two-thirds of the way through their lifetime. */
  readonly due: boolean;
}

export interface RenewFacts extends RenewalInputs {
  readonly isBootstrapped: boolean;
  /** The nodes whose members were removed. New etcd certificates would undo their revocation. */
  readonly removed?: readonly string[];
  /** The CAs for which the topology specifies a replacement that chains to the same root CA. */
  readonly replaced: readonly AuthorityName[];
  /** Nodes that block the renewal of agent certificates, because their agents are unreachable. */
  readonly unready: readonly string[];
}

export interface RenewPlan extends RenewalPlan {
  /** Why renewal of the agent certificates has been postponed. */
  readonly agentsWait: string | undefined;
}

export function planRenew(
  request: RenewalRequest,
  facts: RenewFacts,
  now: CertificateLifetime['notAfter'],
): RenewPlan {
  const ahead = facts.isBootstrapped ? nodesWithNewerCa(facts) : [];
  if (ahead.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `this state directory is out of date: ${ahead.join(', ')} received newer CAs from another copy`,
      next: `use the newer state directory, or ${importStateAdvice}`,
    });
  const plan = planRenewal(facts, !request.due, now);
  const isRequested = (node: string) => request.nodes.length === 0 || request.nodes.includes(node);
  // Skip nodes that have no certificates yet, because initial certificates are issued during bootstrap.
  const isCertified = (name: string) =>
    facts.nodes.some(({ node, etcd }) => node === name && etcd !== undefined);
  const agents = facts.isBootstrapped ? plan.agents.filter(isRequested) : [];
  const mustWait = agents.length > 0 && facts.unready.length > 0;
  return {
    ...plan,
    members: plan.members
      .filter(isRequested)
      .filter(isCertified)
      .filter((node) => !facts.removed?.includes(node)),
    agents: mustWait ? [] : agents,
    agentsWait: mustWait ? `${facts.unready.join(', ')} must be reachable` : undefined,
  };
}

export function describeRenewSteps(
  { authorities, coordinator, members, agents, operator }: RenewPlan,
  { replaced }: RenewFacts,
): string[] {
  return [
    ...replaced.map((name) => `switch to the ${name} CA specified in the topology`),
    ...authorities.map((name) => `renew the ${name} CA`),
    ...(coordinator ? ["renew the coordinator's certificate"] : []),
    ...members.map((node) => `renew and verify the etcd certificates of ${node}`),
    'synchronize the revocation lists',
    ...(agents.length > 0 ? [`renew the agent certificates of ${agents.join(', ')}`] : []),
    ...(operator ? ["renew the operator's certificate"] : []),
  ];
}

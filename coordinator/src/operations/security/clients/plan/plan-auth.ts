/** Plans `auth enable` and `auth disable`. Refuses to enable authentication if a known client would lose access. */
import { minorOf } from '@etcd-agent/etcd';
import { grantAccessAdvice, refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { Failure, type Remedy } from '../../../../base/failure.js';
import { runningVersions } from '../../../../cluster/agents/plan/versions.js';
import type { EtcdAuthState } from '../../../../cluster/auth/auth-state.js';
import { type AuthTopology, authRisks } from '../../../../cluster/auth/plan/authentication.js';
import type { ClusterState } from '../../../../cluster/members/plan/member-states.js';
import { disruptionBlockers } from '../../../rolling/plan/next-member.js';
import { type ClientApplication, describeLockedOutClient, findLockedOutClients } from './access.js';

export interface AuthFacts {
  readonly access: EtcdAuthState;
  readonly applications: readonly ClientApplication[];
  readonly members: ClusterState;
  readonly topology: AuthTopology;
  /** Whether the operator still has to confirm the authentication settings, which a restore may have changed. */
  readonly unconfirmed: boolean;
  /** Information from the agents, collected only if authentication is about to be enabled. */
  readonly agents?: {
    readonly failure: Failure | undefined;
    readonly withoutCertificate: readonly string[];
    readonly clientHosts: readonly string[];
  };
}

export const authStepDescriptions = {
  addRoot: 'create the etcd user root for the operator and the agents, if it does not exist',
  enable: "enable authentication, and disable it again if a member rejects the operator's certificate",
  disable: 'disable authentication; users and roles are kept',
  confirm: 'record the authentication setting to detect whether a later restore changes it',
} as const;
export type AuthStep = keyof typeof authStepDescriptions;

export interface AuthPlan {
  readonly steps: readonly AuthStep[];
  readonly warnings: readonly string[];
}

export function planAuthDisable({ access, unconfirmed }: AuthFacts): AuthPlan {
  if (access.enabled) return { steps: ['disable', 'confirm'], warnings: [] };
  return { steps: unconfirmed ? ['confirm'] : [], warnings: [] };
}

export function planAuthEnable(facts: AuthFacts): AuthPlan {
  const { access, members, topology, unconfirmed, agents } = facts;
  if (access.enabled) {
    if (unconfirmed) requireUsers(facts);
    return { steps: unconfirmed ? ['confirm'] : [], warnings: [] };
  }
  const versions = runningVersions(members.members);
  const minors = [...new Set(versions.map(minorOf))];
  if (minors.length > 1)
    throw refusal(`members run etcd ${minors.join(' and ')}`, { next: `${coordinator()} upgrade` });
  const risks = authRisks(versions, topology);
  const fatal = risks.find(({ isFatal }) => isFatal);
  if (fatal !== undefined) throw refusal(fatal.why, { next: fatal.next });
  const unhealthy = disruptionBlockers(members);
  if (unhealthy.length > 0)
    throw refusal('the cluster is not healthy', refusalAdvice.onlyWhenHealthy(), unhealthy);
  requireUsers(facts);
  const { failure, withoutCertificate = [], clientHosts = [] } = agents ?? {};
  if (failure !== undefined) throw failure;
  if (withoutCertificate.length > 0)
    throw refusal(
      `the agents on ${withoutCertificate.join(', ')} have no client certificate and would be unable to repair members`,
      refusalAdvice.agentsNameless(),
    );
  const warnings = risks.map(({ why }) => why);
  if (clientHosts.length > 0)
    warnings.push(
      `clients are connected from ${clientHosts.join(', ')}; access was verified only for the applications shown by "certs list"`,
    );
  return { steps: ['addRoot', 'enable', 'confirm'], warnings };
}

function requireUsers({ applications, access }: AuthFacts): void {
  const locked = findLockedOutClients(applications, access);
  if (locked.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `authentication ${access.enabled ? 'locks' : 'would lock'} out applications`,
    where: locked.map(describeLockedOutClient),
    next: `${grantAccessAdvice(locked)}\n${rerunCommand()}`,
  });
}

function refusal(why: string, advice: Remedy, where: readonly string[] = []): Failure {
  return new Failure({ exit: 'refused', what: `cannot enable authentication: ${why}`, where, ...advice });
}

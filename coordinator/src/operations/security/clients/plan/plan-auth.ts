/** Plans `auth enable` and `auth disable`. Refuses to enable authentication if a known client would lose access. */

import { minorOf } from '@etcd-agent/etcd';
import { grantAccessAdvice, refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure, type Remedy } from '../../../../base/failure.js';
import { runningVersions } from '../../../../cluster/agents/plan/versions.js';
import type { EtcdAuthState } from '../../../../cluster/auth/auth-state.js';
import { type AuthTopology, authRisks } from '../../../../cluster/auth/plan/authentication.js';
import type { ClusterState } from '../../../../cluster/members/plan/member-states.js';
import {
  findConflictsOfChange,
  guardPatroniConflicts,
  type PatroniConflict,
} from '../../../../cluster/patroni/plan/conflicts.js';
import type { EtcdSetup, PatroniObservation } from '../../../../cluster/patroni/plan/facts.js';
import { parsePatroniPrefix } from '../../../../cluster/patroni/plan/patronictl.js';
import { disruptionBlockers } from '../../../rolling/plan/next-member.js';
import { type ClientApplication, describeLockedOutClient, findLockedOutClients } from './access.js';

export interface AuthFacts {
  readonly access: EtcdAuthState;
  readonly applications: readonly ClientApplication[];
  readonly members: ClusterState;
  readonly topology: AuthTopology;
  /** Whether the operator still has to confirm the authentication settings, which a restore may have changed. */
  readonly unconfirmed: boolean;
  /** Collected only if the setting is about to change. */
  readonly patroni?: PatroniObservation;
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
  readonly warnings: readonly Warning[];
  readonly patroniConflicts?: readonly PatroniConflict[];
}

export function planAuthDisable({ access, unconfirmed, patroni }: AuthFacts): AuthPlan {
  if (!access.enabled) return { steps: unconfirmed ? ['confirm'] : [], warnings: [] };
  const patroniConflicts = conflictsOf(patroni, 'enabled', 'disabled');
  // This is the way back for an application that is locked out.
  const warnings = guardPatroniConflicts(patroniConflicts, 'emergency');
  return { steps: ['disable', 'confirm'], warnings, patroniConflicts };
}

export function planAuthEnable(facts: AuthFacts, disconnectClients = false): AuthPlan {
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
  const patroniConflicts = conflictsOf(facts.patroni, 'disabled', 'enabled');
  const warnings = [
    // Without authentication, the same clients have at least as much access.
    ...risks.map(({ why }) => warning('existing', why)),
    ...gatewayWarnings(facts.applications).map((text) => warning('unknown', text)),
  ];
  if (clientHosts.length > 0)
    warnings.push(
      warning(
        'unknown',
        `clients are connected from ${clientHosts.join(', ')}; access was verified only for the applications shown by "certs list"`,
      ),
    );
  warnings.push(...guardPatroniConflicts(patroniConflicts, disconnectClients));
  return { steps: ['addRoot', 'enable', 'confirm'], warnings, patroniConflicts };
}

function conflictsOf(
  patroni: PatroniObservation | undefined,
  from: EtcdSetup['authentication'],
  to: EtcdSetup['authentication'],
): PatroniConflict[] {
  if (patroni === undefined) return [];
  const { search, etcd } = patroni;
  const change = { before: { ...etcd, authentication: from }, after: { ...etcd, authentication: to } };
  return findConflictsOfChange(search, change);
}

/** Only the operator knows whether these applications use gRPC. */
function gatewayWarnings(applications: readonly ClientApplication[]): string[] {
  const names = applications
    .filter(({ hasCN, program }) => hasCN && program === undefined)
    .map(({ name }) => name);
  if (names.length === 0) return [];
  return [
    `the certificates of ${names.join(', ')} have a common name, so etcd's JSON gateway will answer them with HTTP 400; if one belongs to a gateway client such as Patroni or APISIX, first give it a password and a certificate from: ${coordinator()} certs client NAME --no-cn`,
  ];
}

function requireUsers({ applications, access, patroni }: AuthFacts): void {
  const locked = findLockedOutClients(applications, access);
  if (locked.length === 0) return;
  const prefixes = patroni?.search.clusters.map(({ prefix }) => prefix);
  const [cause] = gatewayWarnings(
    applications.filter(({ name }) => locked.some(({ user }) => user === name)),
  );
  throw new Failure({
    exit: 'refused',
    what: `authentication ${access.enabled ? 'locks' : 'would lock'} out applications`,
    where: locked.map(describeLockedOutClient),
    ...(cause !== undefined && { cause }),
    next: `${grantAccessAdvice(locked, (user) => keyPrefixesOf(user, prefixes))}\n${rerunCommand()}`,
  });
}

/** A user that is named after a Patroni cluster needs only that cluster's keys. Any other needs every namespace. */
function keyPrefixesOf(user: string, prefixes: readonly string[] = []): string[] {
  const clusters = prefixes.map(parsePatroniPrefix);
  const own = clusters.filter(({ scope }) => scope === user).map(({ namespace }) => `${namespace}${user}/`);
  return [...new Set(own.length > 0 ? own : clusters.map(({ namespace }) => namespace))];
}

function refusal(why: string, advice: Remedy, where: readonly string[] = []): Failure {
  return new Failure({ exit: 'refused', what: `cannot enable authentication: ${why}`, where, ...advice });
}

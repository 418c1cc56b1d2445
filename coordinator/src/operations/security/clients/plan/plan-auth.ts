/** Plans `auth enable` and `auth disable`. Refuses to enable authentication if a known client would lose access. */

import { minorOf } from '@etcd-agent/etcd';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure, type Remedy } from '../../../../base/failure.js';
import { runningVersions } from '../../../../cluster/agents/plan/versions.js';
import { type AuthTopology, authRisks } from '../../../../cluster/auth/plan/authentication.js';
import { describeGrant, grantedText, ownerOf, prefixesOf } from '../../../../cluster/auth/plan/users.js';
import type { ClusterState } from '../../../../cluster/members/plan/member-states.js';
import {
  findConflictsOfChange,
  guardPatroniConflicts,
  type PatroniConflict,
  stepsAroundChange,
} from '../../../../cluster/patroni/plan/conflicts.js';
import type { EtcdSetup, PatroniObservation } from '../../../../cluster/patroni/plan/facts.js';
import { disruptionBlockers } from '../../../rolling/plan/next-member.js';
import { logsInWithPassword } from './access.js';
import { isCovered } from './grants.js';
import {
  type AccessFacts,
  checkRecordedPrefixes,
  findGrantedApplications,
  type GrantedApplication,
  gatewayWarnings,
  requireAccess,
} from './plan-missing-users.js';

export interface AuthFacts extends AccessFacts {
  readonly members: ClusterState;
  readonly topology: AuthTopology;
  /** Whether the operator still has to confirm the authentication settings, which a restore may have changed. */
  readonly unconfirmed: boolean;
  /** Whether the state directory has another setting than etcd. */
  readonly isUnrecorded?: boolean;
  /** Returns the path of the file that has a user's password. */
  readonly userFile: (name: string) => string;
  /** Collected only if the setting is about to change. */
  readonly patroni?: PatroniObservation;
  /** Information from the agents, collected only if authentication is about to be enabled. */
  readonly agents?: {
    readonly failure: Failure | undefined;
    readonly withoutCertificate: readonly string[];
    readonly clientHosts: readonly string[];
  };
}

const stepDescriptions = {
  addRoot: 'create the etcd user root for the operator and the agents, if it does not exist',
  enable: "enable authentication, and disable it again if a member rejects the operator's certificate",
  disable: 'disable authentication; users and roles are kept',
  confirm: 'record the authentication setting to detect whether a later restore changes it',
} as const;
export type AuthStep = keyof typeof stepDescriptions;

export interface AuthPlan {
  /** The applications whose users are created or updated before the steps. */
  readonly users?: readonly GrantedApplication[];
  readonly steps: readonly AuthStep[];
  /** Set if the command stops after the users, because the applications need their passwords first. */
  readonly hostSteps?: readonly string[];
  readonly warnings: readonly Warning[];
  readonly patroniConflicts?: readonly PatroniConflict[];
}

export function describeAuthStep(step: AuthStep): string {
  return stepDescriptions[step];
}

export function describeGranted({ users = [] }: AuthPlan): string[] {
  return users.map(({ name, grant }) => grantedText(name, grant));
}

function describeUserStep({ name, grant }: GrantedApplication): string {
  return `give the etcd user ${name} ${describeGrant(grant)}`;
}

export function describeAuthPlan({ users = [], steps }: AuthPlan): string[] {
  return [...users.map(describeUserStep), ...steps.map(describeAuthStep)];
}

export function planAuthDisable({ access, unconfirmed, isUnrecorded, patroni }: AuthFacts): AuthPlan {
  if (!access.enabled) return { steps: unconfirmed || isUnrecorded ? ['confirm'] : [], warnings: [] };
  const patroniConflicts = conflictsOf(patroni, 'enabled', 'disabled');
  // This is the way back for an application that is locked out.
  const warnings = guardPatroniConflicts(patroniConflicts, 'emergency');
  return { steps: ['disable', 'confirm'], warnings, patroniConflicts };
}

export function planAuthEnable(facts: AuthFacts, disconnectClients = false): AuthPlan {
  const { access, members, topology, unconfirmed, agents } = facts;
  if (access.enabled && !unconfirmed) return { steps: facts.isUnrecorded ? ['confirm'] : [], warnings: [] };
  const running = facts.patroni?.search.clusters ?? [];
  const users = findGrantedApplications(facts, running);
  if (access.enabled) {
    requireAccess(facts, users, running);
    // Without its record, a user's password is in use but unknown.
    const known = users.filter(({ name, isManaged }) => isManaged || ownerOf(name, access) === 'none');
    return { users: known, steps: ['confirm'], warnings: [] };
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
  requireAccess(facts, users, running);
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
    ...checkRecordedPrefixes(users),
    ...gatewayWarnings(facts.applications).map((text) => warning('unknown', text)),
  ];
  if (clientHosts.length > 0)
    warnings.push(
      warning(
        'unknown',
        `clients are connected from ${clientHosts.join(', ')}; access was verified only for the applications shown by "certs list"`,
      ),
    );
  const withPasswords = users.filter(logsInWithPassword);
  const others = withPasswords.filter(
    ({ grant }) => !running.some(({ prefix }) => isCovered(prefix, prefixesOf(grant))),
  );
  const hints = withPasswords.map(
    ({ name }) => `# the username and password of ${name} are in ${facts.userFile(name)} on this host`,
  );
  const isNew = ({ name, isManaged }: GrantedApplication): boolean =>
    !isManaged || ownerOf(name, access) === 'none';
  if (!disconnectClients && withPasswords.some(isNew)) {
    const hostSteps = [
      ...hints,
      ...others.map(({ name }) => `on every host of ${name}: set the username and password, then restart it`),
      ...stepsAroundChange(patroniConflicts),
    ];
    return { users, steps: [], hostSteps, warnings };
  }
  for (const { name } of others)
    warnings.push(
      warning(
        'unknown',
        `${name} is rejected unless it logs in with the password in ${facts.userFile(name)}`,
      ),
    );
  warnings.push(...guardPatroniConflicts(patroniConflicts, disconnectClients, { hints }));
  return { users, steps: ['addRoot', 'enable', 'confirm'], warnings, patroniConflicts };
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

function refusal(why: string, advice: Remedy, where: readonly string[] = []): Failure {
  return new Failure({ exit: 'refused', what: `cannot enable authentication: ${why}`, where, ...advice });
}

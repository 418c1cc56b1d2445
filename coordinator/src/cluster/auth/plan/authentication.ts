/** Pure functions that compare authentication settings and list the known weaknesses of etcd's authentication. */
import {
  type AuthSettings,
  authFixedIn,
  divergesWithAuth,
  type EtcdVersion,
  featuresOf,
} from '@etcd-agent/etcd';
import { changeThenApplyAdvice, refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import type { Topology } from '../../../store/topology/read.js';

/** A cluster's authentication settings. `users` is undefined if the user list could not be read due to quorum loss. */
export interface KnownAuthSettings {
  readonly enabled: boolean;
  readonly users?: AuthSettings['users'] | undefined;
}

/**
 * Describes each difference between the old and new authentication settings. Ignores changes to users if authentication
 * was disabled and still is.
 */
export function authChanges(before: KnownAuthSettings, after: AuthSettings): string[] {
  if (!before.enabled && !after.enabled) return [];
  const switched = after.enabled
    ? 'authentication is enabled, so clients without an etcd user are rejected'
    : 'authentication is disabled, so every client certificate can read and write all keys';
  const old = rolesByUser(before.users ?? after.users);
  const current = rolesByUser(after.users);
  const users = [...new Set([...old.keys(), ...current.keys()])].flatMap((name) => {
    if (name === 'root' || old.get(name) === current.get(name)) return [];
    if (!current.has(name)) return [`user ${name} is removed`];
    return [`user ${name} ${old.has(name) ? 'has' : 'is added with'} the roles [${current.get(name)}]`];
  });
  return [...(before.enabled === after.enabled ? [] : [switched]), ...users];
}

function rolesByUser(users: AuthSettings['users']): Map<string, string> {
  return new Map(users.map(({ name, roles }) => [name, [...roles].sort().join(', ')]));
}

export interface AuthRisk {
  /** Set if the risk is so serious that authentication must not be enabled. */
  readonly isFatal?: true;
  /** Set if every client can avoid authentication. */
  readonly isBypass?: true;
  readonly why: string;
  readonly next: string;
}

export type AuthTopology = Pick<Topology, 'authentication'> & {
  readonly etcd: Pick<Topology['etcd'], 'options'>;
  readonly pkiSettings: Pick<Topology['pkiSettings'], 'own'>;
};

/** Returns the risks of enabling authentication on this cluster. */
export function authRisks(versions: readonly EtcdVersion[], { etcd, pkiSettings }: AuthTopology): AuthRisk[] {
  const risks: AuthRisk[] = [];
  for (const version of versions) {
    const { text } = version;
    const fixed = authFixedIn(version);
    if (fixed !== undefined) {
      const advice = refusalAdvice.upgradeForAuth({ version: fixed });
      risks.push(
        divergesWithAuth(version)
          ? { isFatal: true, why: authDivergenceWarning(version), ...advice }
          : {
              why: `etcd ${text} has published vulnerabilities in its role checks, fixed in ${fixed}`,
              ...advice,
            },
      );
    }
    if (servesV2Api(version, etcd.options?.ETCD_ENABLE_V2))
      risks.push({
        isBypass: true,
        why: `etcd ${text} serves the v2 API, which authentication does not cover`,
        next: 'run etcd 3.4 or later, without ETCD_ENABLE_V2 in etcd.options',
      });
  }
  if (pkiSettings.own?.etcd !== undefined)
    risks.push({
      why: 'any client certificate with the common name root that chains to the same root CA as pki.etcdCa is an etcd administrator',
      next: 'make sure that no CA under the same root issues third-party certificates whose common name is an etcd user name, or give etcd its own root CA',
    });
  return risks;
}

/** Throws Failure if `authentication: true` could not protect a new cluster. Otherwise, returns the remaining risks. */
export function checkFirstAuthentication(
  topology: AuthTopology,
  version: EtcdVersion | undefined,
): AuthRisk[] {
  if (topology.authentication !== true || version === undefined) return [];
  const risks = authRisks([version], topology);
  const unsafe = risks.find(({ isFatal, isBypass }) => isFatal ?? isBypass);
  if (unsafe === undefined) return risks;
  throw new Failure({
    exit: 'refused',
    what: `the topology sets authentication: true, but ${unsafe.why}`,
    next: changeThenApplyAdvice(
      unsafe.isFatal
        ? `use etcd ${authFixedIn(version)} or later, or set authentication: false`
        : 'set enable-v2: false in etcd.options, or set authentication: false',
    ),
  });
}

export function authDivergenceWarning({ text }: EtcdVersion): string {
  return `with authentication enabled, a member running etcd ${text} becomes inconsistent after receiving a snapshot`;
}

/** `option` is the value of `enable-v2`. */
export function servesV2Api(version: EtcdVersion, option: string | undefined): boolean {
  const { v2Api } = featuresOf(version);
  return option === undefined ? v2Api === 'onByDefault' : v2Api !== 'removed' && /^[t1]/i.test(option);
}

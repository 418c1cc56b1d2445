/**
 * Selects the certificates for `certs revoke`. Throws Failure if revoking them would have no effect or would lock out
 * another client.
 */

import { suggestedApplyCommand } from '../../../../base/advice/apply-commands.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';

/** The certificates to revoke. `which` is an application name, or at least the first six digits of a serial number. */
export type RevokeTarget =
  { readonly kind: 'application'; readonly which: string } | { readonly kind: 'operator' };

interface Presented {
  readonly name: string;
  readonly serial: string;
  /** The serial numbers of the CAs in this certificate's chain. */
  readonly chain: readonly string[];
  readonly isRevoked: boolean;
  /** True if a later certificate, which is not revoked, has the same key. */
  readonly isRenewed?: boolean;
  /** True for a monitor certificate, which the agents check instead of etcd. */
  readonly isMonitor?: boolean;
}

export interface RevokeFacts {
  readonly applications: readonly Presented[];
  /** The serial numbers of the operator's known certificates. */
  readonly operator: readonly string[];
  /** The serial numbers of the certificates that must remain valid for the cluster to work. */
  readonly needed: readonly string[];
  readonly nodes: readonly string[];
  /** The members that still need the restart of an earlier revocation, and the serial numbers that have scheduled one. */
  readonly scheduled: { readonly nodes: readonly string[]; readonly serials: readonly string[] };
  /** True if etcd does not ask clients for a certificate. */
  readonly areIgnored?: boolean;
  /** The applications for which the coordinator has created an etcd user. */
  readonly users?: readonly string[];
}

export interface RevokePlan {
  readonly name: string;
  readonly serials: readonly string[];
  readonly isMonitor?: true;
  /** Set if the application is revoked by name, and the coordinator has created its user. */
  readonly removesUser?: true;
  /** The members that must restart to close the certificates' open connections. */
  readonly restarts: readonly string[];
}

export function planRevoke(target: RevokeTarget, facts: RevokeFacts): RevokePlan {
  const { applications, needed } = facts;
  const monitors = applications.filter(({ isMonitor }) => isMonitor === true);
  const removesUser = target.kind === 'application' && facts.users?.includes(target.which) === true;
  // If etcd ignores client certificates, only a monitor certificate or a user can be revoked.
  const isIneffective = facts.areIgnored === true && !removesUser;
  const mayMatch = target.kind === 'application' && (!isIneffective || monitors.length > 0);
  const found = mayMatch ? matching(facts, target.which) : [];
  const isMonitor = found[0]?.isMonitor === true;
  if (isIneffective && !isMonitor)
    throw new Failure({
      exit: 'refused',
      what: 'revocation would have no effect, because etcd.clientCertificates is ignore',
      next: `give every client a certificate, set etcd.clientCertificates to require, then: ${suggestedApplyCommand()}`,
    });
  const plan =
    target.kind === 'operator'
      ? { name: 'the operator', serials: facts.operator }
      : { name: found[0]!.name, serials: [...new Set(found.map(({ serial }) => serial))] };
  const others = applications.filter((each) => !each.isRevoked && !found.includes(each));
  for (const serial of plan.serials) {
    const other = needed.includes(serial)
      ? 'the cluster'
      : others.find((each) => each.serial === serial || each.chain.includes(serial))?.name;
    if (other !== undefined)
      throw new Failure({
        exit: 'refused',
        what: `a certificate issued to ${plan.name} shares the serial number ${serial} with a certificate that ${other} depends on`,
        cause: 'etcd compares serial numbers regardless of the issuer, so it would reject both certificates',
        next: `${coordinator()} auth status   # to deny access instead, remove the roles from the application's etcd user`,
      });
  }
  // The agents close a monitor's connections themselves.
  if (isMonitor) return { ...plan, isMonitor, restarts: [] };
  const restarts = target.kind === 'operator' ? facts.nodes : restartsFor(found, facts);
  return { ...plan, ...(removesUser && { removesUser }), restarts };
}

function restartsFor(found: readonly Presented[], { nodes, scheduled }: RevokeFacts): readonly string[] {
  // The holder of the key keeps its access, so a restart would withdraw nothing.
  if (found.every(({ isRenewed }) => isRenewed)) return [];
  const isRepeated = found.every(({ isRevoked, serial }) => isRevoked && scheduled.serials.includes(serial));
  return isRepeated ? scheduled.nodes : nodes;
}

/** Finds certificates by application name or serial number. If the input could be either, the name takes precedence. */
function matching({ applications: all, nodes }: RevokeFacts, which: string): readonly Presented[] {
  const named = all.filter(({ name }) => name === which);
  if (named.length > 0) return named;
  const digits = which.replaceAll(':', '').toLowerCase();
  const exact = all.filter(({ serial }) => serial === digits);
  const found =
    exact.length > 0 || digits.length < 6 ? exact : all.filter(({ serial }) => serial.startsWith(digits));
  const distinct = [...new Set(found.map(({ name, serial }) => `${name} ${serial}`))];
  if (distinct.length === 1) return found;
  throw new Failure({
    exit: 'usage',
    what:
      found.length === 0
        ? `no issued certificate matches ${JSON.stringify(which)}`
        : `${which} matches ${distinct.length} certificates`,
    where: distinct,
    next: nodes.includes(which)
      ? `${coordinator()} certs revoke node/${which}   # replaces the keys of that node`
      : `${coordinator()} certs list`,
  });
}

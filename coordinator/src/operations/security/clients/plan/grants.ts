/** Decides which keys an application gets. A default never reaches another application's keys. */
import { agentKeyPrefix, defaultRegistryRoots } from '@etcd-agent/etcd';
import { rerunCommand, rerunCommandWithArgument } from '../../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import { defaultPatroniPrefix } from '../../../../cluster/patroni/plan/patronictl.js';
import type { Grant } from '../../../../store/state/records.js';
import type { ClientProgram } from './settings.js';

/** A key prefix that belongs to another application. */
export interface Claim {
  readonly owner: string;
  readonly prefix: string;
}

/** These programs may arrive later, or have no certificate from the coordinator. */
const wellKnownClaims: readonly Claim[] = [
  { owner: 'the agents', prefix: agentKeyPrefix },
  { owner: 'every Patroni cluster', prefix: '/service/' },
  ...defaultRegistryRoots.map((prefix) => ({ owner: 'Kubernetes', prefix })),
];

/** Ends a suggested command, which fails until it is completed, because etcd would accept any word as a prefix. */
export const prefixPlaceholder = ` --prefix "\${KEY_PREFIX:?}"   # set KEY_PREFIX to the application's key prefix`;

export function defaultGrant(name: string, program: ClientProgram | undefined): Grant {
  switch (program) {
    case 'kube-apiserver':
      return 'root';
    case 'prometheus':
      return [];
    case 'patroni':
      return [defaultPatroniPrefix(name)];
    case undefined:
      return [`/${name}/`];
  }
}

/** Throws Failure for a value that is probably an unset variable or a mistake in a script. */
export function validatePrefixes(prefixes: readonly string[]): void {
  for (const prefix of prefixes) {
    const problem = prefixProblem(prefix);
    if (problem !== undefined)
      throw new Failure({
        exit: 'usage',
        what: `--prefix ${JSON.stringify(prefix.slice(0, 80))} ${problem}`,
        next: 'give one --prefix for each key prefix, as in: --prefix /billing/ --prefix /invoices/',
      });
  }
}

function prefixProblem(prefix: string): string | undefined {
  if (prefix === '') return 'is empty, which would grant every key';
  if (prefix.length > 1_024) return 'is longer than 1024 characters';
  if (/^\s|\s$|\p{Cc}/u.test(prefix)) return 'has surrounding spaces or a control character';
  if (prefix.endsWith('*')) return 'ends with *, which etcd does not treat as a wildcard';
  return /,\s*\//.test(prefix) ? 'is a list' : undefined;
}

/** Throws Failure if prefixes that the operator has not named include another application's keys. */
export function refuseSharedDefault(
  name: string,
  prefixes: readonly string[],
  claims: readonly Claim[],
): void {
  const taken = [...wellKnownClaims, ...claims].find(({ prefix }) => isCovered(prefix, prefixes));
  if (taken === undefined) return;
  throw new Failure({
    exit: 'refused',
    what: `without --prefix, ${name} would get ${prefixes.join(', ')}, which includes the keys of ${taken.owner}`,
    next: `${rerunCommand()}${prefixPlaceholder}`,
  });
}

/** Explicit prefixes may share keys, but not by accident, as `/service/db1` does with `/service/db10/`. */
export function checkSharedPrefixes(
  prefixes: readonly string[],
  claims: readonly Claim[],
  withSlash = (prefix: string): string => rerunCommandWithArgument(prefix, `${prefix}/`),
): Warning[] {
  return prefixes.flatMap((prefix) => {
    const shared = [...wellKnownClaims, ...claims].filter((claim) => claim.prefix.startsWith(prefix));
    const isOpenEnded = /[\p{L}\p{N}]$/u.test(prefix);
    const sibling = shared.find(
      (claim) => !prefixes.includes(claim.prefix) && claim.prefix[prefix.length] !== '/',
    );
    if (isOpenEnded && sibling !== undefined)
      throw new Failure({
        exit: 'refused',
        what: `--prefix ${prefix} also matches ${sibling.prefix}, the keys of ${sibling.owner}`,
        next: withSlash(prefix),
      });
    const owners = [...new Set(shared.map(({ owner }) => owner))].join(', ');
    return [
      ...(isOpenEnded
        ? [warning('requested', `${prefix} has no final slash, so it also matches ${prefix}2/`)]
        : []),
      ...(shared.length > 0 ? [warning('requested', `${prefix} includes the keys of ${owners}`)] : []),
    ];
  });
}

export function isCovered(key: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => key.startsWith(prefix));
}

/** Returns why no application may have a user of this name, or undefined if it may. */
export function reservedNameProblem(name: string, memberNames: readonly string[]): string | undefined {
  if (name === 'root') return 'root is the administrator of etcd';
  if (!memberNames.includes(name)) return undefined;
  return `${name} is the common name of a member's certificate, so etcd's JSON gateway would lend that user to every client`;
}

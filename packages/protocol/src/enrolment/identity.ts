/**
 * Identifies the remote side of a connection. The identity always comes from the URI SAN in its certificate, never from
 * message contents.
 */
import * as z from 'zod';

/** The valid roles in certificates issued by the agent CA. */
export const identityRoles = ['coordinator', 'agent', 'monitor'] as const;
type IdentityRole = (typeof identityRoles)[number];

/**
 * A caller's role, which determines the RPC methods that it may call. An agent that calls another agent has the `peer`
 * role.
 */
export type CallerRole = 'coordinator' | 'peer';

const callerRoles: Readonly<Record<IdentityRole, CallerRole | undefined>> = {
  coordinator: 'coordinator',
  agent: 'peer',
  monitor: undefined,
};

/** The identity encoded in a certificate from the agent CA. */
export interface CertificateIdentity {
  readonly cluster: string;
  readonly role: IdentityRole;
  readonly name: string;
}

/** Validates a cluster or node name. Names must be safe to use in URIs, file names, environment files and certificates. */
export const nameSchema = z
  .string()
  .regex(
    /^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/,
    'is not a valid name: use 1 to 63 letters, digits, dots, dashes or underscores, starting and ending with a letter or digit',
  );

const scheme = 'etcd-agent://';

/** Returns `etcd-agent://<cluster>/<role>/<name>`. Throws a RangeError if a name is invalid. */
export function identityUri({ cluster, role, name }: CertificateIdentity): string {
  for (const part of [cluster, name]) {
    if (!nameSchema.safeParse(part).success)
      throw new RangeError(`${JSON.stringify(part)} is not a valid name`);
  }
  return `${scheme}${cluster}/${role}/${name}`;
}

/**
 * Extracts the identity from a certificate's URI SANs. Requires exactly one `etcd-agent://` URI, so that a certificate
 * cannot claim multiple identities.
 */
export function identityFromUris(uris: readonly string[]): CertificateIdentity | undefined {
  // URI schemes are case-insensitive (RFC 3986 section 3.1), so ignore case when counting identity URIs. To be
  // accepted, the single identity URI must still have a lowercase scheme.
  const identityUris = uris.filter((uri) => uri.toLowerCase().startsWith(scheme));
  const [only, ...rest] = identityUris;
  if (only === undefined || rest.length > 0 || !only.startsWith(scheme)) return undefined;
  const [cluster, role, name, ...more] = only.slice(scheme.length).split('/');
  if (cluster === undefined || role === undefined || name === undefined || more.length > 0) return undefined;
  if (!nameSchema.safeParse(cluster).success || !nameSchema.safeParse(name).success) return undefined;
  const known = identityRoles.find((candidate) => candidate === role);
  return known === undefined ? undefined : { cluster, role: known, name };
}

/** Returns the caller's role in `cluster`, or undefined if the certificate grants none. A monitor may call nothing. */
export function callerRole(
  identity: CertificateIdentity | undefined,
  cluster: string,
): CallerRole | undefined {
  if (identity === undefined || identity.cluster !== cluster) return undefined;
  return callerRoles[identity.role];
}

/**
 * Extracts a CA's generation number from its common name. The number increases with each rotation: `prod agents` is
 * generation 1, `prod agents G2` is generation 2, and so on.
 */
export function caGeneration(commonName: string): number {
  return Number(/ G(\d+)$/.exec(commonName)?.[1] ?? 1);
}

/**
 * The names that agents use when reporting their trusted CAs. These strings are part of the wire protocol and must not
 * change.
 */

/**
 * A certificate's status. A `previous` CA is still trusted because a rotation is in progress. A `loaded` CA has been
 * replaced on disk, but the running etcd still uses it.
 */
export type CertificateUse = 'current' | 'previous' | 'loaded';

const uses = {
  'agent CA': 'current',
  'etcd CA': 'current',
  'peer CA': 'current',
  'former agent CA': 'previous',
  'former etcd CA': 'previous',
  'former peer CA': 'previous',
  'etcd CA in use': 'loaded',
  'peer CA in use': 'loaded',
  'former etcd CA in use': 'loaded',
  'former peer CA in use': 'loaded',
} as const satisfies Record<string, CertificateUse>;

export type TrustedCaName = keyof typeof uses;

/** Returns whether the named certificate is `current`, `previous` or `loaded`. Leaf certificates are always `current`. */
export function certificateUse(name: string): CertificateUse {
  return Object.hasOwn(uses, name) ? uses[name as TrustedCaName] : 'current';
}

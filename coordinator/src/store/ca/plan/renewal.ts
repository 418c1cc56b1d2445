/**
 * Decides which certificates to renew. Renewing a CA requires restarting the members, so a CA is renewed only if a
 * certificate issued now would outlive it.
 */
import { type CertificateLifetime, isDueForRenewal } from '@etcd-agent/pki';

/**
 * The cluster's three CAs: `etcd` signs server and client certificates, `peer` secures raft traffic, and `agent`
 * secures connections to the agents.
 */
export type AuthorityName = 'etcd' | 'peer' | 'agent';

export interface AuthorityState {
  readonly life: Required<CertificateLifetime>;
  /** SHA-256 fingerprints of the CA certificates in the state directory, starting with the primary trusted CA. */
  readonly known: readonly [string, ...string[]];
  /**
   * SHA-256 fingerprint of the intermediate CA or cross-certificate that should come directly after the leaf in each
   * chain.
   */
  readonly follower?: string | undefined;
  /** The lifetime of the certificates that this CA issues. */
  readonly signsForMs: number;
}

export interface PresentedCertificate extends CertificateLifetime {
  /** SHA-256 fingerprint of the next certificate in the chain, if any. */
  readonly follower?: string | undefined;
  /** Set for a certificate that the node had when it was adopted. It is `fixed` if only its own CA could renew it. */
  readonly adopted?: 'renewable' | 'fixed' | undefined;
}

export interface NodeCertificateState {
  readonly node: string;
  /** The node's agent, server and peer certificates. Each is undefined if the node does not have it. */
  readonly agent: CertificateLifetime | undefined;
  readonly etcd: PresentedCertificate | undefined;
  readonly peer: PresentedCertificate | undefined;
  /** True if Prometheus would reject the agent's certificate, because it was issued before format 8. */
  readonly lacksServerName?: boolean;
  /** The agent's own etcd client certificate. */
  readonly client?: CertificateLifetime | undefined;
  /** The CAs installed on the node. */
  readonly authorities: Readonly<
    Partial<Record<AuthorityName, CertificateLifetime & { readonly sha256: string }>>
  >;
  /** SHA-256 fingerprints of the previous CAs that the node still trusts after a rotation. */
  readonly previous?: readonly string[];
  /** The CA certificates that etcd still has loaded even though they have been replaced on disk. */
  readonly inUse: readonly CertificateLifetime[];
}

export interface RenewalInputs {
  readonly authorities: Readonly<Record<AuthorityName, AuthorityState>>;
  readonly operator: PresentedCertificate;
  readonly coordinator: CertificateLifetime;
  readonly nodes: readonly NodeCertificateState[];
}

export interface RenewalPlan {
  readonly authorities: readonly AuthorityName[];
  readonly operator: boolean;
  readonly coordinator: boolean;
  /** Nodes that need a new agent certificate. */
  readonly agents: readonly string[];
  /** Nodes that need new etcd certificates. */
  readonly members: readonly string[];
}

const names = ['etcd', 'peer', 'agent'] as const;

/** Selects the certificates and CAs to renew. If `all` is set, certificates that are not due yet are included too. */
export function planRenewal(
  { authorities, operator, coordinator, nodes }: RenewalInputs,
  all: boolean,
  now: CertificateLifetime['notAfter'],
): RenewalPlan {
  const shouldRenew = (lifetime: CertificateLifetime | undefined) =>
    lifetime !== undefined && (all || isDueForRenewal(lifetime, now));
  const isBehind = (node: NodeCertificateState, name: AuthorityName) =>
    (node.authorities[name]?.sha256 ?? authorities[name].known[0]) !== authorities[name].known[0];
  const isFollowed = (shown: PresentedCertificate | undefined, { follower }: AuthorityState) =>
    shown === undefined || shown.adopted !== undefined || shown.follower === follower;
  const own = {
    operator: shouldRenew(operator) || !isFollowed(operator, authorities.etcd),
    coordinator: shouldRenew(coordinator) || expiryOf(authorities.agent.life) <= now.getTime(),
  };
  const trustsDropped = ({ previous = [] }: NodeCertificateState) =>
    previous.some((sha256) => !names.some((name) => authorities[name].known.includes(sha256)));
  const agents = nodes.filter(
    (node) =>
      shouldRenew(node.agent) ||
      node.lacksServerName === true ||
      trustsDropped(node) ||
      isBehind(node, 'agent'),
  );
  const members = nodes.filter(
    (node) =>
      (shouldRenew(node.etcd) && node.etcd?.adopted !== 'fixed') ||
      shouldRenew(node.peer) ||
      shouldRenew(node.client) ||
      trustsDropped(node) ||
      isBehind(node, 'etcd') ||
      isBehind(node, 'peer') ||
      !isFollowed(node.etcd, authorities.etcd) ||
      !isFollowed(node.peer, authorities.peer) ||
      // A member that still has an expired CA certificate loaded rejects new connections. Select it too, because
      // reinstalling the CA certificates triggers the restart that it needs.
      node.inUse.some((lifetime) => expiryOf(lifetime) <= now.getTime()),
  );
  const isShort = ({ life, signsForMs }: AuthorityState) =>
    expiryOf(life) - now.getTime() < Math.min(signsForMs, (expiryOf(life) - life.notBefore.getTime()) / 2);
  const signs: Readonly<Record<AuthorityName, boolean>> = {
    etcd: own.operator || members.length > 0,
    peer: members.length > 0,
    agent: own.coordinator || agents.length > 0,
  };
  const renewed = names.filter((name) => signs[name] && isShort(authorities[name]));
  const named = (some: readonly NodeCertificateState[], includesAll: boolean) =>
    (includesAll ? nodes : some).map(({ node }) => node);
  return {
    authorities: renewed,
    ...own,
    agents: named(agents, renewed.includes('agent')),
    members: named(members, renewed.includes('etcd') || renewed.includes('peer')),
  };
}

/**
 * Returns the nodes that have a newer CA than this state directory does. This happens when the CA was renewed or
 * rotated from another copy of the state directory.
 */
export function nodesWithNewerCa({
  authorities,
  nodes,
}: Pick<RenewalInputs, 'authorities' | 'nodes'>): readonly string[] {
  return nodes
    .filter((node) =>
      names.some((name) => {
        const lifetime = node.authorities[name];
        const { known, life: own } = authorities[name];
        if (lifetime === undefined || known.includes(lifetime.sha256)) return false;
        // A node's CA also counts as newer if the node lists our current CA among its previous CAs. Dates alone can be
        // misleading, because a corporate root CA often predates the CA that it replaces.
        return isNewer(lifetime, own) || node.previous?.includes(known[0]) === true;
      }),
    )
    .map(({ node }) => node);
}

/** Returns true if `one` was issued after `other`. */
function isNewer(one: CertificateLifetime, other: CertificateLifetime): boolean {
  return one.notBefore > other.notBefore;
}

function expiryOf({ notAfter }: CertificateLifetime): number {
  return notAfter.getTime();
}

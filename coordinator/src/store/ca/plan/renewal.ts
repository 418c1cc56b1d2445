/**
 * Which certificates are made anew now. A CA is renewed when it could not sign for a whole life any more, and only when it is to sign:
 * members know its new certificate after a restart. Pure.
 */
import { isDue, type Life } from '@etcd-agent/pki';

/** etcd: servers and clients. peer: raft between members. agent: the link. */
export type AuthorityName = 'etcd' | 'peer' | 'agent';

export interface AuthorityFacts {
  readonly life: Required<Life>;
  /** SHA-256 of the CA that is trusted first, and of those that this state knows beside it. */
  readonly known: readonly [string, ...string[]];
  /** SHA-256 of what follows each certificate: a CA between, or the one that a former CA has given. */
  readonly follower?: string | undefined;
  /** How long what it signs is to be valid. */
  readonly signsForMs: number;
}

export interface Shown extends Life {
  /** See AuthorityFacts. */
  readonly follower?: string | undefined;
}

export interface NodeFacts {
  readonly node: string;
  /** Undefined where it has none. */
  readonly agent: Life | undefined;
  readonly etcd: Shown | undefined;
  readonly peer: Shown | undefined;
  /** That of the agent itself, as a client of etcd. */
  readonly client?: Life | undefined;
  /** The CAs that it has; left out: an older agent does not tell. */
  readonly authorities: Readonly<Partial<Record<AuthorityName, Life & { readonly sha256: string }>>>;
  /** SHA-256 of the CAs that it trusts as the previous ones of a rotation. */
  readonly previous?: readonly string[];
  /** The CAs that its etcd was started with, where it has others by now. */
  readonly inUse: readonly Life[];
}

export interface RenewalFacts {
  readonly authorities: Readonly<Record<AuthorityName, AuthorityFacts>>;
  readonly operator: Shown;
  readonly coordinator: Life;
  readonly nodes: readonly NodeFacts[];
}

export interface Renewal {
  readonly authorities: readonly AuthorityName[];
  readonly operator: boolean;
  readonly coordinator: boolean;
  /** Nodes whose agent gets another certificate. */
  readonly agents: readonly string[];
  /** Nodes whose etcd does. */
  readonly members: readonly string[];
}

const names = ['etcd', 'peer', 'agent'] as const;

/** `all`: also what has long to go. */
export function planRenewal(
  { authorities, operator, coordinator, nodes }: RenewalFacts,
  all: boolean,
  now: Life['notAfter'],
): Renewal {
  const isWanted = (life: Life | undefined) => life !== undefined && (all || isDue(life, now));
  const isBehind = (node: NodeFacts, name: AuthorityName) =>
    (node.authorities[name]?.sha256 ?? authorities[name].known[0]) !== authorities[name].known[0];
  const isFollowed = (shown: Shown | undefined, { follower }: AuthorityFacts) =>
    shown === undefined || shown.follower === follower;
  const own = {
    operator: isWanted(operator) || !isFollowed(operator, authorities.etcd),
    coordinator: isWanted(coordinator) || endOf(authorities.agent.life) <= now.getTime(),
  };
  const trustsDropped = ({ previous = [] }: NodeFacts) =>
    previous.some((sha256) => !names.some((name) => authorities[name].known.includes(sha256)));
  const agents = nodes.filter(
    (node) => isWanted(node.agent) || trustsDropped(node) || isBehind(node, 'agent'),
  );
  const members = nodes.filter(
    (node) =>
      isWanted(node.etcd) ||
      isWanted(node.peer) ||
      isWanted(node.client) ||
      trustsDropped(node) ||
      isBehind(node, 'etcd') ||
      isBehind(node, 'peer') ||
      !isFollowed(node.etcd, authorities.etcd) ||
      !isFollowed(node.peer, authorities.peer) ||
      // Its etcd takes no new connection any more, and restarts when it is given the CAs once more.
      node.inUse.some((life) => endOf(life) <= now.getTime()),
  );
  const isShort = ({ life, signsForMs }: AuthorityFacts) =>
    endOf(life) - now.getTime() < Math.min(signsForMs, (endOf(life) - life.notBefore!.getTime()) / 2);
  const signs: Readonly<Record<AuthorityName, boolean>> = {
    etcd: own.operator || members.length > 0,
    peer: members.length > 0,
    agent: own.coordinator || agents.length > 0,
  };
  const renewed = names.filter((name) => signs[name] && isShort(authorities[name]));
  const named = (some: readonly NodeFacts[], everybody: boolean) =>
    (everybody ? nodes : some).map(({ node }) => node);
  return {
    authorities: renewed,
    ...own,
    agents: named(agents, renewed.includes('agent')),
    members: named(members, renewed.includes('etcd') || renewed.includes('peer')),
  };
}

/** Nodes with a CA that is newer than this state's: another copy of it has renewed or exchanged that one. */
export function nodesAhead({
  authorities,
  nodes,
}: Pick<RenewalFacts, 'authorities' | 'nodes'>): readonly string[] {
  return nodes
    .filter((node) =>
      names.some((name) => {
        const life = node.authorities[name];
        const { known, life: own } = authorities[name];
        if (life === undefined || known.includes(life.sha256)) return false;
        // A company root is often older than the CA that it replaces.
        return isNewer(life, own) || node.previous?.includes(known[0]) === true;
      }),
    )
    .map(({ node }) => node);
}

/** One that an older agent tells of has no beginning. */
function isNewer(one: Life, other: Life): boolean {
  return one.notBefore === undefined || other.notBefore === undefined
    ? endOf(one) > endOf(other)
    : one.notBefore > other.notBefore;
}

function endOf({ notAfter }: Life): number {
  return notAfter.getTime();
}

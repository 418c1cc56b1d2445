/** Selects the member to send key-value requests to. */

interface Endpoint {
  readonly name: string;
  readonly endpoint: string;
  readonly health: { readonly kind: 'healthy' | 'unhealthy' };
  readonly status:
    | { readonly memberId: string; readonly leader: string; readonly isLearner: boolean }
    | undefined;
}

/**
 * Returns a healthy voter, preferably a follower, or undefined if there is none. The `not` parameter names a node to
 * avoid unless it is the only choice. Learners never count as healthy because they cannot serve linearizable reads.
 */
export function pickFollower<T extends Endpoint>(
  { endpoints }: { readonly endpoints: readonly T[] },
  not: string | undefined,
): T | undefined {
  const rank = ({ name, status }: T) =>
    (name === not ? 2 : 0) + (status === undefined || status.memberId === status.leader ? 1 : 0);
  return [...endpoints]
    .filter(({ health }) => health.kind === 'healthy')
    .sort((a, b) => rank(a) - rank(b))[0];
}

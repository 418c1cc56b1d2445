/** Decides whether the data on the page is current. Uses only differences between times on the same clock. */
import type { LiveStatusDocument } from '@etcd-agent/coordinator';

/** `lost`: the server does not respond. `refused`: it responds, but rejects this page. */
export type ConnectionState = 'connecting' | 'open' | 'lost' | 'refused';

export interface Freshness {
  /** The age of the observation, or undefined if there has been none. */
  readonly ageMs: number | undefined;
  /** Why the data cannot be trusted, or undefined if it is current. */
  readonly problem: { readonly what: string; readonly next: readonly string[] } | undefined;
}

const connectionProblems = {
  lost: 'The coordinator ui command is not responding. If it has exited, run it again and open the new link.',
  refused:
    'The coordinator ui command rejected this page. Close its other tabs, or press Enter in its terminal for a new link.',
};

export function freshnessOf(
  live: LiveStatusDocument | undefined,
  connection: ConnectionState,
  sinceReceivedMs: number,
): Freshness {
  const ageMs = live?.cluster
    ? Math.max(0, Date.parse(live.sentAt) - Date.parse(live.cluster.observedAt)) + sinceReceivedMs
    : undefined;
  if (connection === 'lost' || connection === 'refused')
    return { ageMs, problem: { what: connectionProblems[connection], next: [] } };
  if (live === undefined) return { ageMs, problem: undefined };
  if (live.error !== null)
    return { ageMs, problem: { ...live.error, what: `The cluster cannot be checked: ${live.error.what}` } };
  if (sinceReceivedMs > live.staleAfterMs)
    return { ageMs, problem: { what: connectionProblems.lost, next: [] } };
  if (ageMs !== undefined && ageMs > live.staleAfterMs)
    return { ageMs, problem: { what: 'The coordinator is still checking the cluster.', next: [] } };
  return { ageMs, problem: undefined };
}

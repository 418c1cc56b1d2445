/** Selects a healthy voter whose agent can change the membership on behalf of another node. */

import { type Clock, observeUntil } from '@etcd-agent/platform';
import { formatDuration } from '@etcd-agent/protocol';
import { findMemberEntry } from '../../../cluster/members/plan/member-states.js';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

/** Returns the first healthy voter other than `except`, or undefined if there is none. */
export function pickVoter<T extends { readonly nodeAddress: NodeAddress }>(
  links: readonly T[],
  { endpoints, members }: ClusterView,
  except: string,
): T | undefined {
  return links.find(({ nodeAddress }) => {
    const health = endpoints.find(({ name }) => name === nodeAddress.name)?.health.kind;
    const entry = findMemberEntry(nodeAddress, members ?? []);
    return nodeAddress.name !== except && health === 'healthy' && entry?.role === 'voter' && entry.started;
  });
}

/** How long to wait for a healthy voter. A leader election can take several seconds over high-latency links. */
const voterWaitMsMax = 10_000;
const pollMs = 500;

export interface WaitForVoterOptions {
  readonly observe: () => Promise<ClusterView>;
  readonly nodeAddresses: readonly NodeAddress[];
  /** The node being changed. It is ignored when looking for a healthy voter. */
  readonly except: string;
  readonly note: (text: string) => void;
  readonly clock: Clock;
}

/**
 * Waits for a healthy voter and returns the latest cluster view. Does not throw on timeout, so the caller must check
 * that the view contains a healthy voter.
 *
 * No member can serve a linearizable read during a leader election, so commands retry briefly before failing.
 */
export async function waitForVoter({
  observe,
  nodeAddresses,
  except,
  note,
  clock,
}: WaitForVoterOptions): Promise<ClusterView> {
  const candidates = nodeAddresses
    .filter(({ name }) => name !== except)
    .map((nodeAddress) => ({ nodeAddress }));
  return observeUntil(
    async () => {
      const view = await observe();
      if (candidates.length > 0 && pickVoter(candidates, view, except) === undefined)
        note(
          `no voter can serve a linearizable read yet; retrying for up to ${formatDuration(voterWaitMsMax)}`,
        );
      return view;
    },
    (view) => candidates.length === 0 || pickVoter(candidates, view, except) !== undefined,
    { clock, everyMs: pollMs, untilMs: clock.monotonicMs() + voterWaitMsMax },
  );
}

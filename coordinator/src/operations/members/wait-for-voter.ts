/**
 * Polls the cluster until a healthy voter is available. No member can serve a linearizable read during a leader
 * election, so commands retry briefly before failing.
 */
import { type Clock, observeUntil } from '@etcd-agent/platform';
import { timeText } from '@etcd-agent/protocol';
import type { ClusterView } from '../../cluster/core/probe-members.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { pickVoter } from './pick-voter.js';

/** How long to wait for a healthy voter. A leader election can take several seconds over high-latency links. */
const seeMsMax = 10_000;
const againMs = 500;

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
        note(`no voter can serve a linearizable read yet; retrying for up to ${timeText(seeMsMax)}`);
      return view;
    },
    (view) => candidates.length === 0 || pickVoter(candidates, view, except) !== undefined,
    { clock, everyMs: againMs, untilMs: clock.monotonicMs() + seeMsMax },
  );
}

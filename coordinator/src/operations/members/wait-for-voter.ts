/**
 * Polls the cluster until a healthy voter is available. No member can serve a linearizable read during a leader
 * election, so commands retry briefly before failing.
 */
import { type Clock, observeUntil } from '@etcd-agent/platform';
import { timeText } from '@etcd-agent/protocol';
import type { ClusterView } from '../../cluster/core/probe-members.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { pickVoter } from './pick-voter.js';

/** An election can take several seconds over high-latency links. Waiting longer does not help if quorum is lost. */
const seeMsMax = 10_000;
const againMs = 500;

export interface WaitForVoterOptions {
  readonly observe: () => Promise<ClusterView>;
  readonly nodeAddresses: readonly NodeAddress[];
  /** The node being changed, which is not a candidate. */
  readonly except: string;
  readonly note: (text: string) => void;
  readonly clock: Clock;
}

/** Returns the last cluster view. After a timeout the view has no healthy voter, which the caller must handle. */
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

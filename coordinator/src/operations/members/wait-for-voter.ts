/**
 * The cluster as it is once a healthy voter can be asked. While a leader is being elected no member answers a linearizable
 * read: a command that needs one looks again for a while before it gives up.
 */
import { type Clock, observeUntil } from '@etcd-agent/platform';
import { timeText } from '@etcd-agent/protocol';
import type { ClusterView } from '../../cluster/core/probe-members.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { pickVoter } from './pick-voter.js';

/** Elections of members far from each other take some seconds; a quorum that is lost does not come back by itself. */
const seeMsMax = 10_000;
const againMs = 500;

export interface WaitForVoter {
  readonly observe: () => Promise<ClusterView>;
  readonly nodeAddresses: readonly NodeAddress[];
  /** The node that is to be changed: its own member does not count. */
  readonly except: string;
  readonly note: (text: string) => void;
  readonly clock: Clock;
}

/** The last view; where it shows no healthy voter, the time is over, and the caller says what that means. */
export async function waitForVoter({
  observe,
  nodeAddresses,
  except,
  note,
  clock,
}: WaitForVoter): Promise<ClusterView> {
  const candidates = nodeAddresses
    .filter(({ name }) => name !== except)
    .map((nodeAddress) => ({ nodeAddress }));
  return observeUntil(
    async () => {
      const view = await observe();
      if (candidates.length > 0 && pickVoter(candidates, view, except) === undefined)
        note(`no voter answers a linearizable read yet; asking again for up to ${timeText(seeMsMax)}`);
      return view;
    },
    (view) => candidates.length === 0 || pickVoter(candidates, view, except) !== undefined,
    { clock, everyMs: againMs, untilMs: clock.monotonicMs() + seeMsMax },
  );
}

/** Following the events of many agents, each over a link of its own that is dialled again for as long as it takes. */
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { NodeLink } from '../link/dial-node.js';
import {
  type EventFilter,
  mergeByTime,
  type NodeEvent,
  readEventsAfter,
  readNewestEvents,
} from './read-events.js';

/** Between two looks. */
const pollMs = 1_000;

export interface FollowOptions {
  readonly nodeAddresses: readonly NodeAddress[];
  readonly reach: (nodeAddress: NodeAddress) => Promise<NodeLink>;
  /** What to show of the past before following. */
  readonly filter: EventFilter;
  /** Events in the order of their time, a batch a look. */
  readonly emit: (events: readonly NodeEvent[]) => void;
  /** An agent went away, or came back. */
  readonly notify: (text: string) => void;
  readonly signal: AbortSignal;
  readonly sleep?: (ms: number, signal: AbortSignal) => Promise<void>;
}

/** Resolves when the signal comes. Agents may go and come: what they wrote meanwhile is shown when they are back. */
export async function followAgents(options: FollowOptions): Promise<void> {
  const { nodeAddresses, emit, signal, sleep = sleepUnlessAborted } = options;
  const arrived: NodeEvent[] = [];
  const loops = nodeAddresses.map((nodeAddress) =>
    followOne(nodeAddress, options, (events) => arrived.push(...events)),
  );
  while (!signal.aborted) {
    // Agents that are slow to answer hold nobody up: what has arrived by now is shown in its order.
    await sleep(pollMs, signal);
    if (arrived.length > 0) emit(mergeByTime(arrived.splice(0)));
  }
  await Promise.all(loops);
  if (arrived.length > 0) emit(mergeByTime(arrived));
}

async function followOne(
  nodeAddress: NodeAddress,
  { reach, filter, notify, signal, sleep = sleepUnlessAborted }: FollowOptions,
  arrive: (events: readonly NodeEvent[]) => void,
): Promise<void> {
  let link: NodeLink | undefined;
  let after: number | undefined;
  let isSilent = false;
  while (!signal.aborted) {
    try {
      link ??= await reach(nodeAddress);
      const read =
        after === undefined ? await readNewestEvents(link, filter) : await readEventsAfter(link, after);
      after = read.newest;
      arrive(read.events);
      if (isSilent) notify(`${nodeAddress.name} answers again`);
      isSilent = false;
    } catch (error) {
      link?.close();
      link = undefined;
      if (!isSilent) notify(`${nodeAddress.name} does not answer: ${(error as Error).message}`);
      isSilent = true;
    }
    await sleep(pollMs, signal);
  }
  link?.close();
}

function sleepUnlessAborted(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const end = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal.addEventListener('abort', end);
  });
}

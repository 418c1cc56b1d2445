/** Streams events from several agents. Keeps one connection open to each agent and reconnects if a connection drops. */
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { NodeLink } from '../link/dial-node.js';
import {
  type EventFilter,
  mergeByTime,
  type NodeEvent,
  readEventsAfter,
  readNewestEvents,
} from './read-events.js';

const pollMs = 1_000;

export interface FollowOptions {
  readonly nodeAddresses: readonly NodeAddress[];
  readonly reach: (nodeAddress: NodeAddress) => Promise<NodeLink>;
  /** Selects the past events to show before new events are streamed. */
  readonly filter: EventFilter;
  /** Called with each batch of new events, in chronological order. */
  readonly emit: (events: readonly NodeEvent[]) => void;
  /** Called when an agent disconnects or reconnects. */
  readonly notify: (text: string) => void;
  readonly signal: AbortSignal;
  readonly sleep?: (ms: number, signal: AbortSignal) => Promise<void>;
}

/**
 * Streams the agents' events until the signal is aborted. Events logged while an agent is disconnected are emitted once
 * it reconnects.
 */
export async function followAgents(options: FollowOptions): Promise<void> {
  const { nodeAddresses, emit, signal, sleep = sleepUnlessAborted } = options;
  const arrived: NodeEvent[] = [];
  const loops = nodeAddresses.map((nodeAddress) =>
    followOne(nodeAddress, options, (events) => arrived.push(...events)),
  );
  while (!signal.aborted) {
    // Emit the events received so far, so that a slow agent does not delay the others.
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
      if (isSilent) notify(`${nodeAddress.name} is responding again`);
      isSilent = false;
    } catch (error) {
      link?.close();
      link = undefined;
      if (!isSilent) notify(`${nodeAddress.name} is not responding: ${(error as Error).message}`);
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

/** Reads or streams events from all agents and merges them in chronological order. */

import { setTimeout as delay } from 'node:timers/promises';
import { affects, endOf } from '@etcd-agent/protocol';
import { warning } from '../../base/advice/warning.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { collectAnswers } from '../agents/optional-query.js';
import { queryAgents, withAgents } from '../agents/query-agents.js';
import { connectToNode } from '../link/connect-node.js';
import { toNodeFailure } from '../link/dial-error.js';
import type { NodeLink } from '../link/dial-node.js';
import { type OutageHistory, readOutages, recentOutagesMs } from '../outages/read-outages.js';
import { type Cluster, clusterLinkCredentials, nodeAddressOf, openCluster } from '../record/open-cluster.js';
import { outageEvent } from './outage-event.js';
import {
  type EventFilter,
  mergeEventsByTime,
  type NodeEvent,
  readEventsAfter,
  readNewestEvents,
} from './read-events.js';

/** The number of events to show (about two screens) if neither --since nor --limit is given. */
const limitDefault = 100;

export interface EventQuery {
  readonly node: string | undefined;
  readonly sinceMs: number | undefined;
  readonly limit: number | undefined;
}

export async function queryEvents(stateDir: string, query: EventQuery) {
  const cluster = await openCluster(stateDir);
  const limit = limitOf(query);
  const readEvents = () =>
    withAgents(cluster, nodeAddressesOf(cluster, query), (connections) =>
      queryAgents(connections, async (link) => {
        const [found, [status]] = await Promise.all([
          readNewestEvents(link, { limit, sinceMs: momentOf(query, link.clock.offsetMs) }),
          collectAnswers([link], 'the healing status', ({ call }) => call('heal.status', {})),
        ]);
        return { ...found, waiting: status?.value.waiting ?? [] };
      }),
    );
  const [responses, history] = await Promise.all([readEvents(), outagesOf(cluster, query)]);
  const rows = history.outages.map((outage) => outageEvent(outage, query.node));
  const all = mergeEventsByTime([...responses.responded.flatMap(({ value }) => value.events), ...rows]);
  // A night of routine events must not hide an outage.
  const shown = all.filter(
    (event, at) =>
      at >= all.length - (limit ?? all.length) || (query.limit === undefined && rows.includes(event)),
  );
  return { shown, answers: responses, history };
}

export async function streamEvents(
  stateDir: string,
  query: EventQuery,
  sink: Pick<Parameters<typeof followAgentEvents>[0], 'emit' | 'notify' | 'signal'>,
): Promise<void> {
  const cluster = await openCluster(stateDir);
  const { state, topology } = cluster;
  const options = {
    state,
    cluster: topology.name,
    credentials: await clusterLinkCredentials(cluster),
    mayEnrol: false,
  };
  const events = followAgentEvents({
    nodeAddresses: nodeAddressesOf(cluster, query),
    connect: async (nodeAddress) => {
      try {
        return await connectToNode(nodeAddress, { ...options, reconnect: 'never' });
      } catch (error) {
        throw toNodeFailure(nodeAddress, error);
      }
    },
    filter: { limit: limitOf(query), sinceMs: momentOf(query, 0) },
    ...sink,
  });
  // The end of the stream does not wait for a connection to a dead host.
  followOutages(cluster, query, sink).catch((error: Error) =>
    sink.notify(`outages are no longer listed: ${error.message}`),
  );
  await events;
}

/** By then, every agent has noticed the end of an outage. */
const settledMs = 10_000;

/** Emits each outage once, after it has ended. */
async function followOutages(
  cluster: Cluster,
  query: EventQuery,
  { emit, notify, signal }: Pick<FollowEventsOptions, 'emit' | 'notify' | 'signal'>,
): Promise<void> {
  let shownWarnings: readonly string[] = [];
  let emittedMs = query.limit === undefined ? 0 : Date.now();
  while (!signal.aborted) {
    const untilMs = Date.now() - settledMs;
    const { outages, warnings } = await outagesOf(cluster, {
      ...query,
      sinceMs: emittedMs === 0 ? query.sinceMs : recentOutagesMs,
    });
    for (const text of warnings) if (!shownWarnings.includes(text)) notify(warning('unknown', text));
    shownWarnings = warnings;
    const ended = outages.filter((outage) => endOf(outage) > emittedMs && endOf(outage) <= untilMs);
    emit(ended.map((outage) => outageEvent(outage, query.node)));
    emittedMs = Math.max(1, emittedMs, ...ended.map(endOf));
    await sleepUnlessAborted(settledMs, signal);
  }
}

async function outagesOf(cluster: Cluster, { node, sinceMs, limit }: EventQuery): Promise<OutageHistory> {
  const forMs = sinceMs ?? (limit === undefined ? recentOutagesMs : Date.now());
  const history = await readOutages(cluster, forMs);
  return {
    ...history,
    outages: history.outages.filter((outage) => node === undefined || affects(outage, node)),
  };
}

function nodeAddressesOf(cluster: Cluster, { node }: EventQuery) {
  return node === undefined ? cluster.nodeAddresses : [nodeAddressOf(cluster, node, 'events --node')];
}

function limitOf({ limit, sinceMs }: EventQuery): number | undefined {
  return limit ?? (sinceMs === undefined ? limitDefault : undefined);
}

/** Converts --since to a timestamp on the agent's clock, which is `offsetMs` ahead of ours. */
function momentOf({ sinceMs }: EventQuery, offsetMs: number): number | undefined {
  return sinceMs === undefined ? undefined : Date.now() + offsetMs - sinceMs;
}

const pollMs = 1_000;

export interface FollowEventsOptions {
  readonly nodeAddresses: readonly NodeAddress[];
  readonly connect: (nodeAddress: NodeAddress) => Promise<NodeLink>;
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
 *
 * Keeps one connection open to each agent and reconnects if a connection drops.
 */
export async function followAgentEvents(options: FollowEventsOptions): Promise<void> {
  const { nodeAddresses, emit, signal, sleep = sleepUnlessAborted } = options;
  const arrived: NodeEvent[] = [];
  const loops = nodeAddresses.map((nodeAddress) =>
    followOne(nodeAddress, options, (events) => arrived.push(...events)),
  );
  while (!signal.aborted) {
    // Emit the events received so far, so that a slow agent does not delay the others.
    await sleep(pollMs, signal);
    if (arrived.length > 0) emit(mergeEventsByTime(arrived.splice(0)));
  }
  await Promise.all(loops);
  if (arrived.length > 0) emit(mergeEventsByTime(arrived));
}

async function followOne(
  nodeAddress: NodeAddress,
  { connect, filter, notify, signal, sleep = sleepUnlessAborted }: FollowEventsOptions,
  arrive: (events: readonly NodeEvent[]) => void,
): Promise<void> {
  let link: NodeLink | undefined;
  let after: number | undefined;
  let isUnreachable = false;
  while (!signal.aborted) {
    try {
      link ??= await connect(nodeAddress);
      const read =
        after === undefined ? await readNewestEvents(link, filter) : await readEventsAfter(link, after);
      after = read.newest;
      arrive(read.events);
      if (isUnreachable) notify(`${nodeAddress.name} is responding again`);
      isUnreachable = false;
    } catch (error) {
      link?.close();
      link = undefined;
      if (!isUnreachable) notify(`${nodeAddress.name} is not responding: ${(error as Error).message}`);
      isUnreachable = true;
    }
    await sleep(pollMs, signal);
  }
  link?.close();
}

async function sleepUnlessAborted(ms: number, signal: AbortSignal): Promise<void> {
  await delay(ms, undefined, { signal }).catch(() => {});
}

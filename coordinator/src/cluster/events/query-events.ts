/** Reads or streams events from all agents and merges them in chronological order. */
import { askAgents, withAgents } from '../core/ask-agents.js';
import { type Cluster, credentialsOf, nodeAddressOf, openCluster } from '../core/open-cluster.js';
import { nodeFailure } from '../link/dial-error.js';
import { reachNode } from '../link/reach-node.js';
import { followAgents } from './follow.js';
import { mergeByTime, readNewestEvents } from './read-events.js';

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
  const answers = await withAgents(cluster, nodeAddressesOf(cluster, query), (reached) =>
    askAgents(reached, async (link) => {
      const [found, status] = await Promise.all([
        readNewestEvents(link, { limit, sinceMs: momentOf(query, link.clock.offsetMs) }),
        link.call('heal.status', {}).catch(() => undefined),
      ]);
      return { ...found, waiting: status?.waiting ?? [] };
    }),
  );
  const all = mergeByTime(answers.answered.flatMap(({ value }) => value.events));
  const shown = limit === undefined ? all : all.slice(-limit);
  return { shown, answers };
}

export async function streamEvents(
  stateDir: string,
  query: EventQuery,
  sink: Pick<Parameters<typeof followAgents>[0], 'emit' | 'notify' | 'signal'>,
): Promise<void> {
  const cluster = await openCluster(stateDir);
  const { state, topology } = cluster;
  const options = {
    state,
    cluster: topology.name,
    credentials: await credentialsOf(cluster),
    mayEnrol: false,
  };
  await followAgents({
    nodeAddresses: nodeAddressesOf(cluster, query),
    reach: async (nodeAddress) => {
      try {
        return await reachNode(nodeAddress, options);
      } catch (error) {
        throw nodeFailure(nodeAddress, error);
      }
    },
    filter: { limit: limitOf(query), sinceMs: momentOf(query, 0) },
    ...sink,
  });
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

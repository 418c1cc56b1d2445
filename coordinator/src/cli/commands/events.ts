/** `coordinator events`: what all agents have decided, done and refused, merged by time. */
import type { AgentEvent, Waiting } from '@etcd-agent/protocol';
import { adviceOnWait } from '../../base/advice/advice.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import type { OutputFormat, View } from '../../base/view.js';
import { askAgents, exitOfAnswers, silentNotes, withAgents } from '../../cluster/core/ask-agents.js';
import { type Cluster, credentialsOf, nodeAddressOf, openCluster } from '../../cluster/core/open-cluster.js';
import { followAgents } from '../../cluster/events/follow.js';
import { mergeByTime, readNewestEvents } from '../../cluster/events/read-events.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import { reachNode } from '../../cluster/link/reach-node.js';
import { eventLine, eventTable } from '../output/event-lines.js';

/** Events shown where neither --since nor --limit says otherwise: about two screens. */
const limitDefault = 100;

export interface EventsFlags {
  readonly node: string | undefined;
  readonly sinceMs: number | undefined;
  readonly limit: number | undefined;
}

export async function events({ stateDir }: CommandContext, flags: EventsFlags): Promise<View> {
  const cluster = await openCluster(stateDir);
  const limit = limitOf(flags);
  const answers = await withAgents(cluster, nodeAddressesOf(cluster, flags), (reached) =>
    askAgents(reached, async (link) => {
      const [found, status] = await Promise.all([
        readNewestEvents(link, { limit, sinceMs: momentOf(flags, link.clock.offsetMs) }),
        link.call('heal.status', {}).catch(() => undefined),
      ]);
      return { ...found, waiting: status?.waiting ?? [] };
    }),
  );
  const all = mergeByTime(answers.answered.flatMap(({ value }) => value.events));
  const shown = limit === undefined ? all : all.slice(-limit);
  return {
    document: {
      kind: 'Events',
      events: shown,
      silent: answers.silent.map(({ nodeAddress, failure }) => ({
        node: nodeAddress.name,
        why: failure.parts.what,
      })),
    },
    table: shown.length === 0 ? '' : eventTable(shown),
    exit: exitOfAnswers(answers),
    notes: [
      ...silentNotes(answers.silent),
      ...(shown.length === 0 ? ['no events'] : []),
      ...answers.answered.flatMap(({ nodeAddress, value }) => waitingNotes(nodeAddress.name, value)),
    ],
  };
}

/**
 * A node whose newest event is a reason to wait: what that means, and where there is more about it. It must wait for it still: that a
 * reason has passed is no event.
 */
export function waitingNotes(
  node: string,
  {
    events: known,
    waiting,
  }: { readonly events: readonly AgentEvent[]; readonly waiting: readonly Waiting[] },
): string[] {
  const newest = known.at(-1);
  const wait = newest?.kind === 'waiting' ? waiting.find(({ rule }) => rule === newest.rule) : undefined;
  const advice = wait === undefined ? undefined : adviceOnWait(wait, { node });
  return advice === undefined
    ? []
    : [`${node} waits: ${advice.cause}; next: ${refusals.memberUnhealthy({ node }).next}`];
}

/** Prints as events come, until Ctrl-C; that is how it ends well. */
export async function followEvents(
  { stateDir }: CommandContext,
  flags: EventsFlags,
  format: OutputFormat,
): Promise<View> {
  const cluster = await openCluster(stateDir);
  const { state, topology } = cluster;
  const options = {
    state,
    cluster: topology.name,
    credentials: await credentialsOf(cluster),
    mayEnrol: false,
  };
  const ended = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, () => ended.abort());
  // `coordinator events --follow | head`: nobody reads any more.
  process.stdout.once('close', () => ended.abort());
  await followAgents({
    nodeAddresses: nodeAddressesOf(cluster, flags),
    reach: async (nodeAddress) => {
      try {
        return await reachNode(nodeAddress, options);
      } catch (error) {
        throw nodeFailure(nodeAddress, error);
      }
    },
    filter: { limit: limitOf(flags), sinceMs: momentOf(flags, 0) },
    emit: (batch) => {
      for (const event of batch) process.stdout.write(eventLine(event, format));
    },
    notify: (text) => process.stderr.write(`${text}\n`),
    signal: ended.signal,
  });
  return { document: undefined, table: undefined };
}

function nodeAddressesOf(cluster: Cluster, { node }: EventsFlags) {
  return node === undefined ? cluster.nodeAddresses : [nodeAddressOf(cluster, node, 'events --node')];
}

function limitOf({ limit, sinceMs }: EventsFlags): number | undefined {
  return limit ?? (sinceMs === undefined ? limitDefault : undefined);
}

/** The moment by the clock of an agent that is so much ahead of ours. */
function momentOf({ sinceMs }: EventsFlags, offsetMs: number): number | undefined {
  return sinceMs === undefined ? undefined : Date.now() + offsetMs - sinceMs;
}

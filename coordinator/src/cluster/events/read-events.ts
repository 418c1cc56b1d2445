/** Reads events from one agent: either the most recent events or those logged since the previous poll. */
import { type AgentEvent, eventsPageMax, outageReportRule } from '@etcd-agent/protocol';
import type { NodeLink } from '../link/dial-node.js';

export type NodeEvent = AgentEvent & { readonly node: string };

export interface EventFilter {
  /** Omit events older than this Unix timestamp (in milliseconds, according to the agent's clock). */
  readonly sinceMs: number | undefined;
  /** Maximum number of events to return. If more events match, only the most recent are returned. */
  readonly limit: number | undefined;
  readonly includesOutageReports?: true;
}

type Agent = Pick<NodeLink, 'call' | 'nodeAddress'>;

/** Returns the most recent events that match the filter, paging backward from the end to avoid fetching the whole log. */
export async function readNewestEvents(
  agent: Agent,
  { sinceMs, limit, includesOutageReports }: EventFilter,
): Promise<{ readonly events: readonly NodeEvent[]; readonly newest: number }> {
  const { newest } = await agent.call('events.read', { after: 0, limit: 1 });
  const found: NodeEvent[] = [];
  let above = newest;
  while (above > 0 && (limit === undefined || found.length < limit)) {
    const after = Math.max(0, above - eventsPageMax);
    const page = (await readPage(agent, after)).filter(({ seq }) => seq <= above);
    found.unshift(...page.filter((event) => includesOutageReports || !isOutageReport(event)));
    const [first] = page;
    // Stop if the page is empty or contains events older than `sinceMs`. An empty page means that the agent has
    // discarded the earlier events.
    if (first === undefined || (sinceMs !== undefined && Date.parse(first.at) < sinceMs)) break;
    above = after;
  }
  const matching = found.filter(({ at }) => sinceMs === undefined || Date.parse(at) >= sinceMs);
  return { events: limit === undefined ? matching : matching.slice(-limit), newest };
}

/**
 * Returns the events with a sequence number above `after`. If the agent's state was reset and its numbering restarted,
 * returns all events.
 */
export async function readEventsAfter(
  agent: Agent,
  after: number,
): Promise<{ readonly events: readonly NodeEvent[]; readonly newest: number }> {
  const events: NodeEvent[] = [];
  let { newest } = await agent.call('events.read', { after, limit: 1 });
  let last = newest < after ? 0 : after;
  while (last < newest) {
    const page = await readPage(agent, last);
    if (page.length === 0) break;
    events.push(...page.filter((event) => !isOutageReport(event)));
    last = page.at(-1)!.seq;
    newest = Math.max(newest, last);
  }
  return { events, newest: Math.max(last, newest) };
}

async function readPage(agent: Agent, after: number): Promise<NodeEvent[]> {
  const { events } = await agent.call('events.read', { after, limit: eventsPageMax });
  return events.map((event) => ({ ...event, node: agent.nodeAddress.name }));
}

/** Sorts by time. Events with the same node and timestamp keep their original order. */
export function mergeEventsByTime(events: readonly NodeEvent[]): NodeEvent[] {
  return [...events].sort(
    (a, b) => Date.parse(a.at) - Date.parse(b.at) || a.node.localeCompare(b.node) || a.seq - b.seq,
  );
}

/** Such events are shown only after they have been merged with those of the other agents. */
function isOutageReport({ rule }: Pick<AgentEvent, 'rule'>): boolean {
  return rule === outageReportRule;
}

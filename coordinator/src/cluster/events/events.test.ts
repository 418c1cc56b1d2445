/** Tests that events from several agents are filtered, ordered by time and not duplicated after a reconnect. */
import type { AgentEvent } from '@etcd-agent/protocol';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { fakeLink } from '../../testing/fake-agents.js';
import type { NodeLink } from '../link/dial-node.js';
import { followAgentEvents } from './query-events.js';
import { mergeEventsByTime, type NodeEvent, readEventsAfter, readNewestEvents } from './read-events.js';

const three = nodeAddresses(3);
const startMs = Date.parse('2026-01-01T00:00:00.000Z');

function event(seq: number, second = seq): AgentEvent {
  return {
    seq,
    at: new Date(startMs + second * 1_000).toISOString(),
    kind: 'decided',
    rule: 'startEtcd',
    message: `event ${seq}`,
  };
}

/** Creates a fake agent that pages through `log` like a real agent. */
function agentWith(log: readonly AgentEvent[], index = 0): NodeLink {
  return fakeLink(three[index]!, {
    'events.read': ({ after, limit }) => ({
      events: log.filter(({ seq }) => seq > after).slice(0, limit),
      newest: log.at(-1)?.seq ?? 0,
    }),
  });
}
const seqs = (events: readonly NodeEvent[]) => events.map(({ seq }) => seq);
const upTo = (count: number, from = 1) => Array.from({ length: count }, (_, at) => event(from + at));

describe("reading an agent's events", () => {
  it('returns the newest events for any log length, retention and limit', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 0, max: 1_600 }),
        fc.integer({ min: 1, max: 2_000 }),
        fc.integer({ min: 1, max: 1_200 }),
        async (count, from, limit) => {
          const log = upTo(count, from);
          const { events, newest } = await readNewestEvents(agentWith(log), { limit, sinceMs: undefined });
          expect(seqs(events)).toEqual(log.slice(-limit).map(({ seq }) => seq));
          expect(newest).toBe(log.at(-1)?.seq ?? 0);
        },
      ),
      { numRuns: 50 },
    );
  });

  it('returns all events since a given time, across pages', async () => {
    const sinceMs = startMs + 300_000;
    const { events } = await readNewestEvents(agentWith(upTo(1_400)), { limit: undefined, sinceMs });
    expect([events.length, events[0]?.seq]).toEqual([1_101, 300]);
  });

  it('returns all events after a given sequence number, across pages', async () => {
    expect(seqs((await readEventsAfter(agentWith(upTo(1_200)), 100)).events)).toEqual(
      Array.from({ length: 1_100 }, (_, at) => 101 + at),
    );
  });

  it("returns all events if the agent's sequence numbers were reset", async () => {
    const { events, newest } = await readEventsAfter(agentWith(upTo(3)), 50);
    expect([seqs(events), newest]).toEqual([[1, 2, 3], 3]);
  });
});

it("events are merged by time, preserving each node's order", () => {
  const of = (node: string, ...each: AgentEvent[]) => each.map((one) => ({ ...one, node }));
  const all = mergeEventsByTime([
    ...of('n1', event(1, 5), event(2, 5)),
    ...of('n0', event(7, 4), event(8, 6)),
  ]);
  expect(all.map(({ node, seq }) => `${node}/${seq}`)).toEqual(['n0/7', 'n1/1', 'n1/2', 'n0/8']);
});

describe('following events', () => {
  it('continues after an agent disconnects and reconnects, and prints each event once', async () => {
    const log = [event(1), event(2)];
    let isUp = true;
    const printed: NodeEvent[] = [];
    const notices: string[] = [];
    const controller = new AbortController();
    let polls = 0;
    const actionsByPoll: Record<number, () => void> = {
      3: () => log.push(event(3)),
      6: () => {
        isUp = false;
        log.push(event(4));
      },
      12: () => {
        isUp = true;
      },
      18: () => controller.abort(),
    };
    await followAgentEvents({
      nodeAddresses: three.slice(0, 1),
      connect: async () => {
        if (!isUp) throw new Error('connect ECONNREFUSED');
        const link = agentWith(log);
        return {
          ...link,
          call: async (method, params) => {
            if (!isUp) throw new Error('the link closed');
            return link.call(method, params);
          },
        };
      },
      filter: { limit: 1, sinceMs: undefined },
      emit: (events) => printed.push(...events),
      notify: (text) => notices.push(text),
      signal: controller.signal,
      sleep: async () => {
        polls += 1;
        actionsByPoll[polls]?.();
        await new Promise((resolve) => setImmediate(resolve));
      },
    });
    expect(seqs(printed)).toEqual([2, 3, 4]);
    expect(notices).toEqual(['n0 is not responding: the link closed', 'n0 is responding again']);
  });
});

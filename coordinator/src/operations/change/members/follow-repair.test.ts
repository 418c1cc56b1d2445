/** Tests that polling follows a repair to completion across agent restarts, and stops if the repair disappears. */
import type { HealStatus, RepairView } from '@etcd-agent/protocol';
import { describe, expect, it } from 'vitest';
import { healStatusOf, peerView } from '../../../testing/healing.js';
import { followRepair } from './follow-repair.js';

const oldMemberId = 'ab'.repeat(8);
const newMemberId = 'ef'.repeat(8);
const repair: RepairView = {
  id: '5f6d3a55-6b6b-4f4e-9c0f-3a6b0b6f2d11',
  rule: 'replaceMember',
  stage: 'joining',
  startedAt: '2026-01-01T00:00:00.000Z',
  oldMemberId,
  newMemberId,
};
const past = (endedAt: string): HealStatus['history'][number] => ({
  rule: 'replaceMember',
  startedAt: '2026-01-01T00:00:00.000Z',
  endedAt,
  oldMemberId,
  newMemberId,
});
const earlier = past('2025-12-01T00:00:00.000Z');
const status = (change: Partial<HealStatus> = {}) => healStatusOf('n1', { history: [earlier], ...change });
const finished = (etcd: 'healthy' | 'starting' = 'healthy') =>
  status({ history: [earlier, past('2026-01-01T00:00:30.000Z')], view: peerView('n1', { etcd }) });

/** Returns one response per second and repeats the last. Undefined simulates an unreachable agent. */
async function after(responses: readonly (HealStatus | undefined)[], timeoutMs = 600_000) {
  let nowMs = 0;
  const notes: string[] = [];
  const end = await followRepair({
    query: async () => {
      const response = responses[Math.min(Math.floor(nowMs / 1_000), responses.length - 1)];
      if (response === undefined) throw new Error('the link closed');
      return response;
    },
    before: { history: [earlier] },
    timeoutMs,
    note: (text) => notes.push(text),
    clock: {
      now: () => new Date(nowMs),
      monotonicMs: () => nowMs,
      sleep: async (ms) => {
        nowMs += ms;
      },
    },
  });
  return { end, notes, seconds: nowMs / 1_000 };
}

describe('a command that waits for a member repair to finish', () => {
  it('returns the old and new member IDs once the member is healthy', async () => {
    const { end } = await after([status(), status({ repair }), status({ repair }), finished()]);
    expect(end).toEqual({ kind: 'healthy', oldMemberId, newMemberId });
  });

  it('waits until etcd is healthy, and ignores earlier repairs', async () => {
    const { end, notes } = await after([status(), status({ repair }), finished('starting'), finished()]);
    expect(end.kind).toBe('healthy');
    expect(notes.at(-1)).toBe('repaired; etcd is starting');
  });

  it('continues while the agent is unreachable', async () => {
    const unreachable = Array.from({ length: 60 }, () => undefined);
    expect((await after([status({ repair }), ...unreachable, finished()])).end.kind).toBe('healthy');
  });

  it("fails after 30 seconds with the agent's reason if the repair never starts", async () => {
    const waiting = [{ rule: 'replaceMember', reason: 'paused', evidence: { healthy: 1 } }];
    const { end, seconds } = await after([status({ waiting })]);
    expect(end).toEqual({ kind: 'failed', why: 'waiting (replaceMember): paused [healthy=1]' });
    expect(seconds).toBe(30);
  });

  it('distinguishes a repair that has not started from one that was abandoned', async () => {
    const { end, notes } = await after([status(), status({ repair }), status()]);
    expect(notes[0]).toBe('the repair has not started');
    expect(end).toEqual({ kind: 'failed', why: 'the repair stopped before it was complete' });
  });

  it('reports a timeout, not a failure, if the repair takes too long', async () => {
    const { end } = await after([status({ repair })], 5_000);
    expect(end.kind).toBe('timeout');
  });
});

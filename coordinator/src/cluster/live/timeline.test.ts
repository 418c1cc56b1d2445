import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { StateDir } from '../../store/state/state-dir.js';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import type { NodeLink } from '../link/dial-node.js';
import { liveStatusLimits } from './limits.js';
import { EventTimeline } from './timeline.js';

const at = (second: number) => new Date(Date.UTC(2026, 0, 1, 0, 0, second)).toISOString();

/** An agent with one event at each of `seconds`, on a clock that is `offsetMs` ahead. */
function agent(
  index: number,
  seconds: readonly number[],
  { offsetMs = 0, certificate = 'a', rule = 'r', kindAt = (_second: number): string => 'done' } = {},
): NodeLink {
  const events = seconds.map((second, seq) => ({
    seq: seq + 1,
    at: at(second),
    kind: kindAt(second),
    rule,
    message: `${second}`,
  }));
  const call = async (_: string, { after, limit }: { after: number; limit: number }) => ({
    events: events.slice(after, after + limit),
    newest: events.length,
  });
  const clock = { offsetMs, uncertainMs: 1 };
  return {
    nodeAddress: nodeAddresses(3)[index],
    certificateSha256: certificate,
    clock,
    call,
  } as unknown as NodeLink;
}

const texts = (timeline: EventTimeline) => timeline.entries(false).map(({ text }) => text);

async function emptyState(): Promise<StateDir> {
  const dir = mkdtempSync(join(tmpdir(), 'timeline-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'cluster.yaml'), '');
  return StateDir.openWithoutLock(dir);
}

test("agents' events are ordered after correcting for clock offsets, and stay in the timeline if their agent becomes unreachable", async () => {
  const timeline = new EventTimeline();
  await timeline.readEvents([agent(0, [10, 30]), agent(1, [80], { offsetMs: 60_000 })]);
  await timeline.readEvents([
    agent(0, [10, 30, 40]),
    { ...agent(1, []), call: () => Promise.reject(new Error('gone')) },
  ]);
  expect(texts(timeline)).toEqual(['40', '30', '80', '10']);
});

test("the events of a reinstalled agent are read from the start, and renewing an agent's certificate duplicates none", async () => {
  const timeline = new EventTimeline();
  await timeline.readEvents([agent(0, [1])]);
  await timeline.readEvents([agent(0, [5, 6], { certificate: 'b' })]);
  await timeline.readEvents([agent(0, [5, 6], { certificate: 'c' })]);
  expect(texts(timeline)).toEqual(['6', '5', '1']);
});

// Pruning and test restores use the rules of the snapshots, the uploads and the archive.
test.each(['snapshot', 'upload', 'archive', 'diskBudget'])(
  'routine %s events are omitted, and do not hide an earlier failure or wait',
  async (rule) => {
    const timeline = new EventTimeline();
    const seconds = Array.from({ length: 3_000 }, (_, second) => second);
    const kindAt = (second: number) => ['failed', 'waiting', 'decided'][second] ?? 'done';
    await timeline.readEvents([agent(0, seconds, { rule, kindAt })]);
    expect(timeline.entries(false).map(({ kind }) => kind)).toEqual(['waiting', 'failed']);
  },
);

test('an outage is listed among the events at the time when it began, and its recovery at the time when it ended', async () => {
  const timeline = new EventTimeline();
  await timeline.readEvents([agent(0, [10, 30])]);
  const downMs = Date.parse(at(20));
  const times = { servedMs: downMs - 2_000, downMs, stillDownMs: downMs + 14_000, backMs: downMs + 18_000 };
  const outage = {
    ...times,
    scope: 'member',
    members: ['n1'],
    origins: ['n1'],
    cause: 'disk',
    detail: '',
    delays: [],
  } as const;
  expect(timeline.entries(false, [outage])).toMatchObject([
    { at: at(38), kind: 'done', rule: 'recovery', nodes: ['n1'], text: 'the outage lasted 14 to 20 s' },
    { text: '30' },
    { at: at(20), rule: 'outage', nodes: ['n1'], text: expect.stringContaining('14 to 20 s') },
    { text: '10' },
  ]);
  const { backMs: _, ...ongoing } = outage;
  const rules = timeline.entries(false, [ongoing, { ...outage, scope: 'election' }]).map(({ rule }) => rule);
  expect(rules).not.toContain('recovery');
});

test('only the newest entries are kept', async () => {
  const timeline = new EventTimeline();
  for (const length of [700, 1_500])
    await timeline.readEvents([
      agent(
        0,
        Array.from({ length }, (_, second) => second),
      ),
    ]);
  expect(texts(timeline)).toHaveLength(liveStatusLimits.timelineEntriesMax);
  expect(texts(timeline)[0]).toBe('1499');
});

test('an unfinished command is shown as running while the state directory is locked, otherwise as failed, and without its details', async () => {
  const state = await emptyState();
  const timeline = new EventTimeline();
  const lines = [
    { at: at(1), by: 'root', action: 'token', outcome: 'ok', detail: { tokenId: 'private' } },
    { at: at(2), by: 'root', action: 'restart', operation: 'x', event: 'began', plan: ['private'] },
  ];
  for (const line of lines) await state.append(JSON.stringify(line), 'audit.jsonl');
  expect([await timeline.readAuditLog(state), await timeline.readAuditLog(state)]).toEqual([true, false]);
  expect(timeline.entries(true).map(({ kind }) => kind)).toEqual(['started', 'done']);
  expect(timeline.entries(false).map(({ kind }) => kind)).toEqual(['failed', 'done']);
  expect(JSON.stringify(timeline.entries(true))).not.toContain('private');
});

test('opening the state directory without its lock fails on an interrupted write instead of completing that write', async () => {
  const state = await emptyState();
  await state.writeJson([{ path: 'new', text: 'x' }], 'commit.json');
  await expect(StateDir.openWithoutLock(state.path)).rejects.toMatchObject({ parts: { exit: 'failed' } });
  expect(await state.names()).toEqual(['cluster.yaml', 'commit.json']);
});

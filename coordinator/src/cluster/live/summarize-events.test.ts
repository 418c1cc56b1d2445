import { expect, test } from 'vitest';
import { mergeEntriesAcrossNodes, type NodeEvent, summarizeEvents } from './summarize-events.js';

type Row = [second: number, kind: NodeEvent['kind'], rule: string, message: string, node?: string];

/** Both the rows and the result are oldest first. */
function summary(...rows: Row[]) {
  const events = rows.map(([second, kind, rule, message, node = 'n0'], index) => {
    return { id: `${index}`, at: new Date(second * 1000).toISOString(), node, kind, rule, message };
  });
  return mergeEntriesAcrossNodes(summarizeEvents(events.reverse())).reverse();
}

test('each step of a repair is one timeline entry with its reason, without internal names or brief waits', () => {
  expect(
    summary(
      [0, 'waiting', 'rejoinDataGone', 'the WAL has been missing for 0.1 s'],
      [1, 'decided', 'rejoinDataGone', 'beginRepair: the WAL is missing'],
      [1, 'done', 'rejoinDataGone', 'beginRepair'],
      [2, 'decided', 'resumeRepair', 'addMember: quorum: 2 healthy; nothingInFlight: no other join'],
      [2, 'done', 'resumeRepair', 'addMember'],
      [3, 'decided', 'resumeRepair', 'promote: caught up'],
      [3, 'failed', 'resumeRepair', 'promote: timed out'],
      [4, 'decided', 'resumeRepair', 'promote: caught up'],
    ).map(({ kind, title, text }) => [kind, title, text]),
  ).toEqual([
    ['done', 'Started a repair', 'the WAL is missing'],
    ['done', 'Added a new member', '2 healthy; no other join'],
    ['failed', 'Promoting the learner', 'timed out'],
    ['started', 'Promoting the learner', 'caught up'],
  ]);
});

test("a long wait stays in the timeline, and a step that finishes on another node does not complete this node's entry", () => {
  expect(
    summary(
      [0, 'waiting', 'startEtcd', 'the unit is masked'],
      [60, 'decided', 'startEtcd', 'startEtcd: etcd is down'],
      [61, 'done', 'startEtcd', 'startEtcd', 'n1'],
    ).map(({ kind }) => kind),
  ).toEqual(['waiting', 'started', 'done']);
});

test('a manual stop is shown even if it follows a planned restart', () => {
  const stopped: Row = [1, 'waiting', 'startEtcd', 'etcd was stopped manually; starting it again in 10 s'];
  expect(summary([0, 'operator', 'restartEtcd', 'restarted by root'], stopped)).toMatchObject([
    { source: 'operator', kind: 'done' },
    { kind: 'waiting' },
  ]);
});

test('an event that several agents record at once is one entry', () => {
  const resume = (second: number, node: string): Row => [second, 'operator', 'resume', 'by root', node];
  expect(summary(resume(0, 'n1'), resume(0.2, 'n0'), resume(2, 'n2')).map(({ nodes }) => nodes)).toEqual([
    ['n0', 'n1'],
    ['n2'],
  ]);
});

test('an unknown rule or step is shown unchanged', () => {
  expect(summary([0, 'done', 'constructor', 'toString: x'])).toMatchObject([
    { title: 'constructor', text: 'toString: x' },
  ]);
});

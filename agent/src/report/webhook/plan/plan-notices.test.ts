import { problemTypes } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { buildWebhookMessage, webhookTestNotice } from './notice.js';
import { type ProblemTrackingState, planNotices, reminderIntervalMs, repairNotices } from './plan-notices.js';
import type { ClusterProblem, ProblemChecks } from './problems.js';
import { noticeAgeMsMax, queuedNoticesMax, retryDelayMs, trimNoticeQueue } from './queue.js';

const minuteMs = 60_000;
const sender = { cluster: 'prod', reporter: 'etcd0' };
const time = '2026-01-01T00:00:00.000Z';
const problem: ClusterProblem = { summary: 'down', detail: '', next: 'coordinator status' };
const none = Object.fromEntries(problemTypes.map((type) => [type, []])) as unknown as ProblemChecks;
const down = (...nodes: string[]): ProblemChecks => ({
  ...none,
  nodeUnreachable: nodes.map((node) => ({ ...problem, node })),
});

/** Checks once a minute, and returns a line for each notice. */
function replay(minutes: readonly (ProblemChecks | undefined | 'restart')[]): string[] {
  let tracking: ProblemTrackingState = { firing: [], changedAtMs: new Map() };
  return minutes.flatMap((findings, minute) => {
    if (findings === 'restart') {
      tracking = { firing: tracking.firing, changedAtMs: new Map() };
      return [];
    }
    const nowMs = minute * minuteMs;
    const moment = { cluster: 'prod', delayMs: 5 * minuteMs, nowMs, wallMs: nowMs };
    const planned = planNotices(tracking, findings, moment);
    tracking = planned;
    return planned.notices.map(({ status, key }) => `${minute} ${status} ${key}`);
  });
}
const times = <T>(count: number, value: T): T[] => Array(count).fill(value);
const fired = '5 firing prod/nodeUnreachable/a';

test('a problem is reported once after the delay, and resolved a minute after it clears', () => {
  expect(replay([...times(10, down('a')), ...times(5, none)])).toEqual([
    fired,
    '11 resolved prod/nodeUnreachable/a',
  ]);
});

test('a rolling reboot that takes longer than the delay reports nothing', () => {
  expect(replay(['a', 'b', 'c', 'a'].flatMap((node) => times(4, down(node))))).toEqual([]);
});

test('a flapping problem is reported only once', () => {
  expect(replay([...times(6, down('a')), none, down('a'), none, down('a')])).toEqual([fired]);
});

test('a notified problem stays open while its state is unknown and across an agent restart, and is resolved once it clears', () => {
  const unknown: ProblemChecks = { ...none, nodeUnreachable: 'unknown' };
  expect(
    replay([...times(6, down('a')), ...times(3, unknown), 'restart', undefined, down('a'), none, none]),
  ).toEqual([fired, '13 resolved prod/nodeUnreachable/a']);
});

test('a problem with its own shorter delay, such as quorum loss, is notified before the default delay', () => {
  const findings = {
    ...none,
    quorumLost: [problem],
    snapshotsOverdue: [problem],
  };
  expect(replay(times(10, findings))).toEqual(['1 firing prod/quorumLost', '5 firing prod/snapshotsOverdue']);
});

test('a problem with its own longer delay waits for it, and is resolved like any other', () => {
  const findings = { ...none, repairBlocked: [{ ...problem, delayMsMin: 7 * minuteMs }] };
  expect(replay([...times(8, findings), none, none])).toEqual([
    '7 firing prod/repairBlocked',
    '9 resolved prod/repairBlocked',
  ]);
});

test('a persistent problem is reported again once a day', () => {
  const day = reminderIntervalMs / minuteMs;
  expect(replay(times(day + 100, down('a')))).toEqual([fired, `${day + 5} firing prod/nodeUnreachable/a`]);
});

test('each repair is announced once, with a unique key', () => {
  const repair = { rule: 'rejoinDataGone', startedMs: 0, finishedMs: 1, oldMemberId: '0' };
  const history = ['1', '2', '3'].map((newMemberId) => ({ ...repair, newMemberId }));
  expect(repairNotices(history, ['1'], { cluster: 'prod', node: 'a' }).map(({ key }) => key)).toEqual([
    'prod/repaired/a/2',
    'prod/repaired/a/3',
  ]);
});

test('a node that the operator has added is not announced as repaired', () => {
  const joined = { rule: 'rejoinReplaced', startedMs: 0, finishedMs: 1, oldMemberId: '0', newMemberId: '1' };
  expect(repairNotices([joined], [], { cluster: 'prod', node: 'a' })).toEqual([]);
});

test('text from the cluster cannot leave its code span or become a mention', () => {
  const detail = 'key `@all` <!channel>\n<https://example.com|here>';
  const message = buildWebhookMessage({ ...webhookTestNotice(sender, 0), detail }, sender, time);
  expect(message.text.split('\n')[1]).toMatch(/^`[^`<>]+`$/);
  expect(message.detail).toBe(detail);
});

test('text is the only field of a message that chat receivers interpret', () => {
  const interpreted = ['text', 'type', 'channel', 'username', 'props', 'priority', 'attachments', 'blocks'];
  const fields = Object.keys(buildWebhookMessage(webhookTestNotice(sender, 0), sender, time));
  expect(fields.filter((field) => interpreted.includes(field))).toEqual(['text']);
});

test('the queue keeps the newest notices of the last day, and retries back off to a limit', () => {
  const notices = Array.from({ length: queuedNoticesMax + 2 }, (_, at) => webhookTestNotice(sender, at));
  expect(trimNoticeQueue(notices, 100)).toEqual({ queue: notices.slice(2), dropped: notices.slice(0, 2) });
  expect(trimNoticeQueue(notices, noticeAgeMsMax + queuedNoticesMax).queue).toEqual(notices.slice(-1));
  expect([1, 2, 3, 2_000].map(retryDelayMs)).toEqual([5_000, 10_000, 20_000, 300_000]);
});

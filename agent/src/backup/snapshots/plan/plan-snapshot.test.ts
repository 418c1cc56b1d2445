import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { planSnapshot, type SnapshotCandidate, type SnapshotPlanInput } from './plan-snapshot.js';

const hourMs = 3_600_000;
const policy = { everyMs: 6 * hourMs, keep: 8, maxAgeMs: 240 * hourMs, minFreeBytes: 1024 ** 3 };
const node = (
  name: string,
  hours: number | null,
  more: Partial<SnapshotCandidate> = {},
): SnapshotCandidate => ({
  node: name,
  ageMs: hours === null ? null : hours * hourMs,
  leads: false,
  eligible: true,
  ...more,
});
const situation = (
  localNode: SnapshotCandidate,
  peers: SnapshotCandidate[],
  more: Partial<SnapshotPlanInput> = {},
) => ({
  policy,
  localNode,
  peers,
  freeBytes: 100 * 1024 ** 3,
  dbSizeBytes: 1024 ** 3,
  watchedMs: hourMs,
  isRestored: false,
  failures: 0,
  failedAgoMs: 0,
  ...more,
});

it.each<[string, SnapshotPlanInput, RegExp]>([
  ['a peer has a recent one', situation(node('b', 30), [node('a', 2)]), /the next is due in 4 h/],
  [
    'a backup is damaged',
    situation(node('b', 0.1), [node('a', 2)], { damage: { attempts: 0, attemptedAgoMs: 0 } }),
    /^take: a backup on this host/,
  ],
  [
    'the replacements keep getting damaged',
    situation(node('b', 0.1), [node('a', 2)], { damage: { attempts: 2, attemptedAgoMs: 60_000 } }),
    /the next is due/,
  ],
  [
    'the log has a gap',
    situation(node('b', 0.1), [node('a', 2)], { missingBase: { attempts: 0 } }),
    /^take: the archived log/,
  ],
  [
    'the log keeps having gaps',
    situation(node('b', 0.1), [node('a', 2)], { missingBase: { attempts: 2 } }),
    /the next is due/,
  ],
  [
    'this leader archives its log and has the oldest one',
    situation(node('a', 12, { leads: true }), [node('b', 6.01)], { policy: { ...policy, continuous: true } }),
    /^take/,
  ],
  [
    'the test restore fits only in the space of an unverified snapshot',
    situation(node('a', null), [], { freeBytes: 2.5 * 1024 ** 3, supersededBytes: 1024 ** 3 }),
    /^take/,
  ],
  ['none exists', situation(node('a', null), [node('b', null)]), /^take: no snapshot exists/],
  [
    'none exists and a peer ranks first',
    situation(node('b', null), [node('a', null)], { watchedMs: 11_000 }),
    /waiting for a to/,
  ],
  [
    'this node has the oldest one',
    situation(node('c', 12), [node('a', 6.01), node('b', 9)]),
    /^take: the latest snapshot is/,
  ],
  [
    'a follower ranks ahead of this leader',
    situation(node('a', 12, { leads: true }), [node('b', 6.01)]),
    /waiting for b to.*takes over/,
  ],
  ['a follower missed its turn', situation(node('a', 12, { leads: true }), [node('b', 6.2)]), /^take/],
  [
    'the follower is not eligible',
    situation(node('a', 12, { leads: true }), [node('b', 6.01, { eligible: false })]),
    /^take/,
  ],
  [
    'a peer has a snapshot from after a restore',
    situation(node('b', null), [node('a', 2)], { isRestored: true }),
    /the next is due in 4 h/,
  ],
  [
    'the first-ranked agent takes none after a restore on new hosts',
    situation(node('b', null), [node('a', null)], { isRestored: true, watchedMs: 13_000 }),
    /^take: no snapshot exists since the last restore/,
  ],
  ['no peer responds', situation(node('b', 6.01), []), /^take/],
  [
    'the local etcd cannot serve reads',
    situation(node('a', 12, { eligible: false }), []),
    /cannot serve linearizable reads/,
  ],
  [
    'disk space is low',
    situation(node('a', 12), [], { freeBytes: 2 * 1024 ** 3 }),
    /^notable: .* 2\.00 GiB free/,
  ],
  [
    'an attempt has just failed',
    situation(node('a', 12), [], { failures: 2, failedAgoMs: 50_000 }),
    /retry delay is 2 min/,
  ],
  [
    'the last failure was an hour ago',
    situation(node('a', 12), [], { failures: 20, failedAgoMs: hourMs }),
    /^take/,
  ],
  [
    'the agent has just started',
    situation(node('a', null), [], { watchedMs: 5_000 }),
    /monitored the cluster for only 5 s/,
  ],
])('an agent decides whether to take a scheduled snapshot or wait if %s', (_what, given, expected) => {
  const decision = planSnapshot(given);
  const mark = decision.kind === 'take' ? 'take' : decision.notable ? 'notable' : 'wait';
  expect(`${mark}: ${decision.why}`).toMatch(expected);
});

it('exactly one agent takes a snapshot when it is due, and every agent would if it were an hour overdue', async () => {
  const candidates = fc.uniqueArray(
    fc.record({
      node: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
      ageMs: fc.option(fc.integer({ min: 6, max: 99 })),
    }),
    { selector: ({ node: name }) => name, minLength: 1, maxLength: 5 },
  );
  await fc.assert(
    fc.property(candidates, fc.nat(4), (drawn, leader) => {
      const all = drawn.map(({ node: name, ageMs }, at) => node(name, ageMs, { leads: at === leader }));
      const snapshottingNodes = (lateMs: number) =>
        all.filter((localNode) => {
          const late = (each: SnapshotCandidate) => ({
            ...each,
            ageMs: each.ageMs === null ? null : each.ageMs + lateMs,
          });
          const peers = all.filter((each) => each !== localNode).map(late);
          return (
            planSnapshot(situation(late(localNode), peers, { watchedMs: 10_000 + lateMs })).kind === 'take'
          );
        });
      const least = Math.min(...all.map(({ ageMs }) => ageMs ?? Number.POSITIVE_INFINITY));
      if (least === 6 * hourMs || least === Number.POSITIVE_INFINITY)
        expect(snapshottingNodes(0).length).toBe(1);
      expect(snapshottingNodes(hourMs).length).toBe(all.length);
    }),
  );
});

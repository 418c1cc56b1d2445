import { expect, test } from 'vitest';
import { type MemberId, memberIdFromUint64 } from './ids.js';
import { type QuorumProbe, type QuorumProgress, trackQuorum } from './quorum-state.js';

const id = (member: number): MemberId => memberIdFromUint64(BigInt(member));

/** A member whose reads time out. Member 1 is the leader unless `leader` says otherwise. */
function slow(member: number, index: number, leader: number | 'none' = 1, term = 2): QuorumProbe {
  const position = { raftTerm: String(term), raftIndex: String(index), isLearner: false };
  const status = { ...position, memberId: id(member), leader: leader === 'none' ? leader : id(leader) };
  return { servesReads: false, timedOut: true, status };
}
const blocked: QuorumProbe = { servesReads: false, timedOut: true, status: undefined };
const down: QuorumProbe = { ...blocked, timedOut: false };
const serving: QuorumProbe = { ...slow(1, 1), servesReads: true, timedOut: false };
const all = (index: number) => [1, 2, 3].map((member) => slow(member, index));

/** Returns the state after each observation. The observations are 5 s apart. */
function states(...observations: QuorumProbe[][]): string {
  let track: QuorumProgress | undefined;
  return observations
    .map((probes, at) => {
      track = trackQuorum(track, probes, at * 5_000);
      return track.state;
    })
    .join(' ');
}

test('one successful read proves a quorum', () => {
  expect(states([serving, blocked, down])).toBe('serving');
});

test('a slow leader whose status request also times out keeps its quorum', () => {
  const at = (index: number) => [blocked, slow(2, index), slow(3, index)];
  expect(states(at(5), at(6), at(6), at(7), at(8))).toBe(
    'undecided committing committing committing committing',
  );
});

test('a slow cluster keeps its quorum while every status request times out, or one member is down', () => {
  const unresponsive = [blocked, blocked, blocked];
  expect(states([serving], unresponsive, all(5), all(6), unresponsive)).toBe(
    'serving undecided undecided committing committing',
  );
  expect(states([blocked, slow(2, 5), down], [blocked, slow(2, 6), down])).toBe('undecided committing');
});

test('if a voter has no leader, only an advancing commit index disproves a loss', () => {
  const at = (index: number) => [slow(1, index), slow(2, index), slow(3, 4, 'none')];
  expect(states(at(5), at(5), at(6))).toBe('lost lost committing');
});

test('if every disk hangs, the quorum is lost 15 s after the last progress', () => {
  expect(states([serving], all(5), all(5), all(5), all(5))).toBe('serving undecided undecided lost lost');
  expect(states(all(5), all(6), all(6), all(6), all(6))).toMatch(/committing lost$/);
});

const learner = { ...slow(3, 9), status: { ...slow(3, 9).status!, isLearner: true } };
test.each<[string, QuorumProbe[]]>([
  ['two members are down', [slow(1, 9), down, down]],
  ['two members are frozen', [slow(1, 9, 'none'), blocked, blocked]],
  [
    'the leader has stepped down, but its hung followers still name it',
    [slow(1, 9, 'none'), slow(2, 9), slow(3, 9)],
  ],
  ['a newer term has begun', [slow(1, 9), slow(2, 9), slow(3, 9, 'none', 3)]],
  ['a follower only catches up', [slow(1, 9), slow(2, 9), down, down, down]],
  ['only a learner follows the leader', [slow(1, 9), down, learner]],
  ['reads fail without a timeout', all(9).map((probe) => ({ ...probe, timedOut: false }))],
])('the quorum is lost at once, despite a higher commit index, if %s', (_, probes) => {
  expect(states(all(5), all(6), probes)).toBe('undecided committing lost');
});

test('a cluster that has never responded is not assumed to be slow', () => {
  expect(states([blocked], [blocked])).toBe('lost lost');
});

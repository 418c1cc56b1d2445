import { readdirSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import type { ClusterId } from '@etcd-agent/etcd';
import { beforeEach, expect, it } from 'vitest';
import { logEntryDigest, sampleLogEnd } from '../../../member/data/log-entry.js';
import type { LogVerdict } from '../../plan/observed-state.js';
import { peer, testMemberId, unreachablePeer } from '../../plan/testdata/observed-states.js';
import { StepFixture } from '../../testing/step-fixture.js';
import { readWalSegments } from './local-facts.js';
import { LostWritesCheck } from './lost-writes.js';

type Response = 'same' | 'different' | 'purged' | 'silent';
let node: StepFixture;
let check: LostWritesCheck;
let responses: Record<string, Response>;
beforeEach(() => {
  node = new StepFixture();
  node.writeData();
  check = new LostWritesCheck(node.host);
  responses = { etcd0: 'same', etcd1: 'same' };
  node.host.peers.logEntry = async ({ name }, _identity, index) => {
    if (responses[name] === 'silent') throw new Error('timeout');
    if (responses[name] === 'same') return logEntryDigest(node.host.files, node.dataDir, index);
    return responses[name] === 'different' ? 'another digest' : null;
  };
});
async function run(commit = 3, observation = node.etcd.observation()) {
  const { lastEntries } = await readWalSegments(
    node.host,
    dirname(node.segment),
    readdirSync(dirname(node.segment)),
  );
  const end = { commit, position: undefined, samples: sampleLogEnd(lastEntries, commit) };
  return check.run(node.spec, end, { ...(await node.assess()), observation });
}
const conflictOf = (verdict: LogVerdict) => (verdict.kind === 'lost' ? verdict.why : undefined);
const find = (...args: Parameters<typeof run>) => run(...args).then(conflictOf);
const findStored = (from: LostWritesCheck, spec: typeof node.spec, commit: number) =>
  from.run(spec, { commit, position: undefined }, undefined).then(conflictOf);

it.each([
  ['different', 'different', 'lost'],
  ['different', 'silent', 'lost'],
  ['purged', 'different', 'lost'],
  ['different', 'same', 'matches'],
  ['same', 'silent', 'matches'],
  ['silent', 'purged', 'inconclusive'],
  ['silent', 'silent', 'silent'],
] as const)('the peer responses "%s" and "%s" result in: %s', async (etcd0, etcd1, kind) => {
  responses = { etcd0, etcd1 };
  expect((await run()).kind).toBe(kind);
});

it.each([
  ['has every entry', ['a', 'b', 'c'], ['a', 'b', 'c', 'd'], 2, 'matches'],
  ['lacks an entry after the stored commit index', ['a', 'b', 'c'], ['a', 'b', 'x'], 2, 'inconclusive'],
  ['lacks only an uncommitted empty entry', ['a', 'b', ''], ['a', 'b', 'x'], 2, 'matches'],
  ['has a committed empty entry', ['a', 'b', ''], ['a', 'b', ''], 3, 'matches'],
  ['lacks a committed empty entry', ['a', 'b', ''], ['a', 'b', 'x'], 3, 'lost'],
  ['has the same empty entry after another write', ['a', 'b', ''], ['a', 'x', ''], 3, 'lost'],
  ['has not stored that its last entry is committed', ['a', 'b', 'c'], ['a', 'b', 'c'], 3, 'matches'],
])('judges a cluster that %s', async (_, entries, peerEntries, commit, kind) => {
  const other = new StepFixture();
  other.writeData({ entries: peerEntries, commitsLate: true });
  node.writeData({ entries, commitsLate: true });
  node.host.peers.logEntry = (_peer, _identity, index) =>
    logEntryDigest(other.host.files, other.dataDir, index);
  expect((await run(commit)).kind).toBe(kind);
});

it('a match ends the comparison, even if another host has just left', async () => {
  const { logEntry } = node.host.peers;
  node.host.peers.logEntry = (each, ...rest) =>
    each.name === 'etcd0' ? new Promise(() => {}) : logEntry(each, ...rest);
  expect((await run()).kind).toBe('matches');
});

it('a member that no longer serves reads proves nothing, because it may lag', async () => {
  node.etcd.failOn('linearizableRead', 'deadline');
  expect((await run(4)).kind).toBe('silent');
});

it('an unreachable agent does not hide a conflict', async () => {
  responses = { etcd0: 'same', etcd1: 'different' };
  expect(await find(3, { ...node.etcd.observation(), peers: [unreachablePeer(0), peer(1)] })).toMatch(
    'another entry',
  );
});

it('a matching entry does not count if its member does not serve this cluster', async () => {
  responses = { etcd0: 'same', etcd1: 'different' };
  expect(await find(3, node.etcd.observation({ 0: { list: undefined } }))).toMatch('another entry');
  await check.clear();
  node.etcd.statuses[0] = { clusterId: 'd000000000000000' as ClusterId };
  expect(await find(3)).toMatch('another entry');
});

it('there is no conflict without a serving member or a readable local WAL', async () => {
  responses = { etcd0: 'different', etcd1: 'different' };
  expect(await find(3, { ...node.etcd.observation(), endpoints: [] })).toBeUndefined();
  rmSync(node.segment);
  expect(await find()).toBeUndefined();
});

it('a cluster that is one entry behind the local commit index has lost writes', async () => {
  expect(await find(4)).toMatch('had only reached 3');
});

it.each([
  ['has caught up since the observation', { raftIndex: '4' }],
  ['has no leader', { leader: 'none' }],
  ['has restarted with an older index', { raftIndex: '2' }],
] as const)('a low index proves nothing if the peer %s', async (_, status) => {
  const observation = node.etcd.observation();
  node.etcd.statuses[0] = status;
  expect(await find(4, observation)).toBeUndefined();
});

it('the entries are still compared if the status request fails', async () => {
  node.etcd.failOn('status', 'deadline');
  responses = { etcd0: 'different' };
  expect(await find()).toMatch('another entry');
});

it('a match is trusted only for the same WAL, term and serving members', async () => {
  await find();
  responses = { etcd0: 'different' };
  expect(await find()).toBeUndefined();
  expect(check.facts(node.spec, node.etcd.observation()).kind).toBe('matches');
  expect(check.facts(node.spec, node.etcd.observation({ 1: { list: undefined } })).kind).toBe('notCompared');
  node.etcd.statuses[0] = { raftTerm: '3' };
  expect(await find()).toMatch('another entry');
  expect(check.facts(node.spec, node.etcd.observation({ 1: { list: undefined } })).kind).toBe('lost');
});

it.each(['the peers are silent', 'the WAL is missing'])(
  'the comparison is repeated after %s',
  async (cause) => {
    responses = { etcd0: 'silent', etcd1: 'silent' };
    if (cause === 'the WAL is missing') rmSync(node.segment);
    await find();
    node.writeData();
    responses = { etcd0: 'different' };
    expect(await find()).toMatch('another entry');
  },
);

it('a finding survives an agent restart, but applies only to the same cluster, member and index', async () => {
  await find(4);
  const { spec } = node;
  const restarted = new LostWritesCheck(node.host);
  expect(await findStored(restarted, spec, 4)).toMatch('had only reached');
  expect(await findStored(restarted, spec, 5)).toBeUndefined();
  for (const change of [{ memberId: testMemberId(7) }, { cluster: { ...spec.cluster, clusterId: 'other' } }])
    expect(await findStored(restarted, { ...spec, ...change }, 4)).toBeUndefined();
});

it('a match is not reused for another WAL position, or after etcd has run', async () => {
  await find(2);
  responses = { etcd0: 'different' };
  expect(await find(3)).toMatch('another entry');
  check.forget();
  expect(check.facts(node.spec).kind).toBe('notCompared');
});

it('a finding ends when the data has been replaced', async () => {
  await find(4);
  await check.clear();
  expect(await findStored(check, node.spec, 4)).toBeUndefined();
});

it('a finding that cannot be saved is kept in memory', async () => {
  node.failOn(node.paths.lostWrites);
  await find(4);
  expect(await findStored(check, node.spec, 4)).toMatch('had only reached');
});

import { rmSync } from 'node:fs';
import type { ClusterId } from '@etcd-agent/etcd';
import { beforeEach, expect, it } from 'vitest';
import { committedEntryDigest } from '../../../member/data/committed-entry.js';
import { peer, testMemberId, unreachablePeer } from '../../plan/testdata/observed-states.js';
import { StepFixture } from '../../testing/step-fixture.js';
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
    if (responses[name] === 'same') return committedEntryDigest(node.host.files, node.dataDir, index);
    return responses[name] === 'different' ? 'another digest' : null;
  };
});
const find = async (commit = 3, observation = node.etcd.observation()) =>
  check.find(node.spec, commit, { ...(await node.assess()), observation });

it.each([
  ['different', 'different', true],
  ['different', 'silent', true],
  ['purged', 'different', true],
  ['different', 'same', false],
  ['same', 'silent', false],
  ['silent', 'purged', false],
] as const)('peer responses "%s" and "%s" prove a conflict: %s', async (etcd0, etcd1, conflicts) => {
  responses = { etcd0, etcd1 };
  expect((await find()) !== undefined).toBe(conflicts);
});

it('an unreachable agent does not hide a conflict', async () => {
  responses = { etcd0: 'same', etcd1: 'different' };
  expect(await find(3, { ...node.etcd.observation(), peers: [unreachablePeer(0), peer(1)] })).toMatch(
    'another entry',
  );
});

it('a matching entry does not count if its member does not serve this cluster', async () => {
  responses = { etcd0: 'same', etcd1: 'different' };
  expect(await find(2, node.etcd.observation({ 0: { list: undefined } }))).toMatch('another entry');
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

it('a match is trusted for five minutes, and only for the same index', async () => {
  await find();
  responses = { etcd0: 'different' };
  expect(await find()).toBeUndefined();
  expect(await find(2)).toMatch('another entry');
  node.nowMs += 5 * 60_000;
  expect(await find()).toMatch('another entry');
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
  expect(await restarted.find(spec, 4, undefined)).toMatch('had only reached');
  expect(await restarted.find(spec, 5, undefined)).toBeUndefined();
  for (const change of [{ memberId: testMemberId(7) }, { cluster: { ...spec.cluster, clusterId: 'other' } }])
    expect(await restarted.find({ ...spec, ...change }, 4, undefined)).toBeUndefined();
});

it('a finding that cannot be saved is kept in memory', async () => {
  node.failOn(node.paths.lostWrites);
  await find(4);
  expect(await check.find(node.spec, 4, undefined)).toMatch('had only reached');
});

import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { independentMembers } from '../../../member/data/independence.js';
import { testMemberId } from '../../plan/testdata/observed-states.js';
import { VoteRecords } from './vote-records.js';

const hex = (number: number) => number.toString(16).padStart(16, '0');

function fakeMember() {
  const dataDir = mkdtempSync(join(tmpdir(), 'vote-records-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const snap = join(dataDir, 'member', 'snap');
  mkdirSync(snap, { recursive: true });
  const create = (name: string) => writeFileSync(join(snap, name), '');
  create('db');
  const etcd = { version: '3.7.5' };
  const installedEtcd = async () => etcd.version;
  let polls = 0;
  const clock = { monotonicMs: () => 5_000 * polls++ };
  const paths = { independence: join(dataDir, 'independence'), dispute: join(dataDir, 'dispute') };
  const spec = { memberId: testMemberId(0), cluster: { clusterId: 'c1' }, etcd: { dataDir } };
  const startAgent = async () => {
    const records = new VoteRecords({
      clock,
      paths,
      installedEtcd,
      files: linuxFiles,
      log: { debug() {} },
    } as never);
    await records.update(spec as never);
    return records;
  };
  const snapshot = (index: number, term = 2) => create(`${hex(term)}-${hex(index)}.snap`);
  const install = (name: string) => renameSync(join(snap, name), join(snap, 'db'));
  return {
    etcd,
    spec,
    paths,
    startAgent,
    snapshot,
    hasVote: async () => (await startAgent()).copy === undefined,
    defragment() {
      create('db.tmp');
      install('db.tmp');
    },
    /** Returns etcd's last step. */
    receive(index: number) {
      create(`${hex(index)}.snap.db`);
      snapshot(index);
      return () => install(`${hex(index)}.snap.db`);
    },
  };
}

test('a restore, raft snapshots and defragmentation do not cost a member its vote', async () => {
  const { snapshot, defragment, hasVote } = fakeMember();
  for (const change of [() => snapshot(3, 1), () => snapshot(100), defragment, () => snapshot(200)]) {
    change();
    expect(await hasVote()).toBe(true);
  }
});

test('a received database has no vote, even if the agent saw it arrive and it was then defragmented', async () => {
  const { receive, defragment, hasVote } = fakeMember();
  await hasVote();
  const install = receive(100);
  expect(await hasVote()).toBe(true);
  install();
  defragment();
  expect(await hasVote()).toBe(false);
});

test.each([true, false])(
  'a match confirms only the database that was compared (replaced: %s)',
  async (isReplaced) => {
    const { receive, startAgent, hasVote, spec } = fakeMember();
    receive(100)();
    const records = await startAgent();
    if (isReplaced) receive(200)();
    records.confirm(records.copy!);
    await records.update(spec as never);
    expect(await hasVote()).toBe(!isReplaced);
  },
);

test('a damaged record costs the vote', async () => {
  const { snapshot, hasVote, paths } = fakeMember();
  await hasVote();
  snapshot(100);
  writeFileSync(paths.independence, '{');
  expect(await hasVote()).toBe(false);
});

test.each([true, false])(
  'on an unknown etcd version, a new database file has no vote until it matches (earlier .snap file: %s)',
  async (hasSnapFile) => {
    const { etcd, snapshot, defragment, startAgent, hasVote, spec } = fakeMember();
    await startAgent();
    if (hasSnapFile) snapshot(100);
    await startAgent();
    etcd.version = '3.8.0-alpha.0';
    // Without a new .snap file, a received database looks the same.
    defragment();
    expect(await hasVote()).toBe(false);
    const records = await startAgent();
    records.confirm(records.copy!);
    await records.update(spec as never);
    expect(await hasVote()).toBe(true);
  },
);

test('a dispute survives an agent restart, and ends when a side leaves or the cluster is restored', async () => {
  const { startAgent, spec } = fakeMember();
  const ids = [0, 1, 2].map(testMemberId);
  const dispute = { kind: 'disputed', groups: [ids.slice(0, 2), ids.slice(2)], copies: [] } as const;
  const records = await startAgent();
  records.setDispute(dispute);
  await records.update(spec as never);
  expect((await startAgent()).disputeAmong(ids)).toEqual(dispute);
  expect(records.disputeAmong(ids.slice(0, 2))).toBeUndefined();
  const { clusterId } = spec.cluster;
  spec.cluster.clusterId = 'c2';
  const restored = await startAgent();
  expect(restored.disputeAmong(ids)).toBeUndefined();
  restored.setDispute(undefined);
  await restored.update(spec as never);
  spec.cluster.clusterId = clusterId;
  expect((await startAgent()).disputeAmong(ids), 'after an undo').toEqual(dispute);
});

test('a member whose agent is older or unreachable has no vote', async () => {
  const independence = async ({ name }: { name: string }) => {
    if (name === 'unreachable') throw new Error('connection refused');
    return name === 'older' ? null : testMemberId(1);
  };
  const agents = ['older', 'unreachable', 'current'].map((name) => ({ name }));
  const members = await independentMembers(
    { peers: { independence } } as never,
    { agents } as never,
    {} as never,
  );
  expect([...members]).toEqual([testMemberId(1)]);
});

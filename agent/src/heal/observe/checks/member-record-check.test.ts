import { BoltError } from '@etcd-agent/etcd';
import { FileError } from '@etcd-agent/platform';
import { afterEach, expect, it, vi } from 'vitest';
import * as databases from '../../../member/data/read-database.js';
import { MemberRecordCheck } from './member-record-check.js';

afterEach(() => vi.restoreAllMocks());

const voter = (id: string) => ({ id, role: 'voter' });
const learner = (id: string) => ({ id, role: 'learner' });
const members = [voter('a'), voter('b'), learner('c')];
const staleRecords = [...members, voter('removed')];
const notWrong = { kind: 'notWrong' };

function setUp(records: typeof members) {
  const state = {
    records,
    cluster: { kind: 'known', members },
    version: '3.5.30' as string | undefined,
    nowMs: 0,
    refresh: false,
  };
  vi.spyOn(databases, 'readDatabase').mockImplementation(async () => ({ members: state.records }) as never);
  const check = new MemberRecordCheck({ clock: { monotonicMs: () => state.nowMs } } as never);
  const factsAfter = (change: Partial<typeof state> = {}) => {
    Object.assign(state, change);
    return check.facts('', state.version, state.cluster as never, state.refresh);
  };
  return { check, factsAfter };
}

it.each([
  ['a removed member', staleRecords, { learners: [], previousIds: ['removed'] }],
  ['a promoted learner', [voter('a'), learner('b'), learner('c')], { learners: ['b'], previousIds: [] }],
])(
  'only the record of %s is reported, and only etcd 3.5.30 or later can correct it',
  async (_, records, ids) => {
    const { factsAfter } = setUp(records);
    expect(await factsAfter()).toEqual({ kind: 'wrong', ...ids, writes: true });
    expect(await factsAfter({ version: '3.5.29' })).toEqual({ kind: 'wrong', ...ids, writes: false });
  },
);

it.each([
  ['etcd does not respond', { version: undefined }],
  ['etcd is not version 3.5', { version: '3.6.0' }],
  ['the membership is unknown', { cluster: { kind: 'unknown', members: [] } }],
])('no record is reported if %s', async (_, change) => {
  expect(await setUp(staleRecords).factsAfter(change)).toEqual(notWrong);
});

it.each([
  ['a minute has passed', { nowMs: 60_000 }],
  ['a refresh is requested', { refresh: true }],
  ['a role changes', { cluster: { kind: 'known', members: ['a', 'b', 'c'].map(voter) } }],
])('correct records are cached until %s', async (_, change) => {
  const { factsAfter } = setUp(members);
  expect(await factsAfter()).toEqual(notWrong);
  expect(await factsAfter({ records: staleRecords, nowMs: 59_999 })).toEqual(notWrong);
  expect(await factsAfter(change)).toMatchObject({ kind: 'wrong' });
});

it('corrections are 1 s apart, and stop after twelve attempts until the records are correct', async () => {
  const { check, factsAfter } = setUp(staleRecords);
  for (let attempt = 1; attempt <= 12; attempt++) {
    check.noteWrite();
    expect(await factsAfter({ nowMs: attempt * 1_000 - 1 })).toEqual(notWrong);
    expect(await factsAfter({ nowMs: attempt * 1_000 })).toMatchObject({ writes: attempt < 12 });
  }
  await factsAfter({ records: members });
  expect(await factsAfter({ records: staleRecords, refresh: true })).toMatchObject({ writes: true });
});

it.each([new BoltError('invalid page'), new FileError('read', 'db', 'EIO', 'I/O error')])(
  'the records are unreadable after %s',
  async (error) => {
    const { factsAfter } = setUp(members);
    vi.mocked(databases.readDatabase).mockRejectedValue(error);
    expect(await factsAfter()).toEqual({ kind: 'unreadable' });
  },
);

import { expect, test } from 'vitest';
import { EtcdError } from '../admin.js';
import { compareMembers } from './compare-members.js';

/** Each string has one character per member. */
function fakeMembers({
  versions = '111',
  hashes = 'aaa',
  keys = 'aaa',
  revisions = '777',
  compactions = '555',
}) {
  return [0, 1, 2].map((at) => {
    const status = { memberId: `${at}`, version: `3.5.${versions[at]}`, revision: revisions[at] };
    const admin = {
      status: async () => status,
      async hashKV(requested: string) {
        const revision = requested === '0' ? status.revision : requested;
        return { hash: `${hashes[at]}${revision}`, revision, compactRevision: compactions[at] };
      },
      async records() {
        if (keys[at] === '!') throw new EtcdError('deadline', '', 'no response');
        return { keys: [{ key: Buffer.from('key'), bytes: Buffer.from(keys[at]!) }], count: 1 };
      },
    };
    return { status, admin } as never;
  });
}

/** Returns each member's side, or the error message. */
async function sides(members: never[], needsHistory = false, method: 'hashKV' | 'pages' = 'hashKV') {
  const result = await compareMembers(members, { method, needsHistory });
  if (result instanceof Error) return result.message;
  return result.map(({ hash }) => 'abc'[result.findIndex((each) => each.hash === hash)]).join('');
}

test('hashes are read at the lowest revision, and only if every member has the same compaction', async () => {
  const hashes = await compareMembers(fakeMembers({ revisions: '989' }), {
    method: 'hashKV',
    needsHistory: false,
  });
  expect(hashes).toEqual(['0', '1', '2'].map((id) => ({ id, hash: 'a8' })));
  expect(await sides(fakeMembers({ compactions: '554' }))).toContain('a compaction has not reached');
});

test.each([
  ['equal hashes need no pages', { versions: '123', keys: '!!!' }, 'aaa'],
  ['the only member of a version can be wrong', { versions: '121', hashes: 'aba', keys: 'aba' }, 'aba'],
  [
    'a wrong value is found although every hash differs',
    { versions: '112', hashes: 'abc', keys: 'aba' },
    'aba',
  ],
  ['a wrong old revision is found if the versions share a hash', { versions: '112', hashes: 'aba' }, 'aba'],
])('between different versions, %s', async (_, members, expected) => {
  for (const needsHistory of [false, true])
    expect(await sides(fakeMembers(members), needsHistory)).toBe(expected);
});

test.each(['112', '123'])(
  'versions %s that hash equal keys differently prove no difference, and no equal history',
  async (versions) => {
    const members = fakeMembers({ versions, hashes: 'aab' });
    expect(await sides(members)).toBe('aaa');
    expect(await sides(members, true)).toContain('the current keys match');
  },
);

test('a comparison without members, or with one that fails, is inconclusive', async () => {
  expect(await sides([])).toBe('no voter is responding');
  expect(await sides(fakeMembers({ keys: 'a!a' }), false, 'pages')).toContain('no response');
});

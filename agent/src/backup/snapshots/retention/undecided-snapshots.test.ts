import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles } from '@etcd-agent/platform';
import { expect, onTestFinished, test } from 'vitest';
import { recordUndecided, settleUndecided } from './undecided-snapshots.js';

test.each([
  ['its member is discarded for the other side', 'replaceMember', ['new', 'other'], ['a.snapshot.db']],
  ['its member only lost its disk', 'rejoinDataGone', ['new', 'other'], []],
  ['the other side was discarded first', 'replaceMember', ['new', 'newer'], []],
])('an undecided snapshot is wrong only if its side lost: %s', async (_, rule, members, expected) => {
  const stateDir = mkdtempSync(join(tmpdir(), 'undecided-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const history: object[] = [{ rule: 'replaceMember', oldMemberId: 'earlier' }];
  const host = { files: linuxFiles, paths: { stateDir }, heal: { read: async () => ({ history }) } } as never;
  const marked: string[] = [];
  const settle = (ids: string[]) => settleUndecided(host, ids, async ({ name }) => void marked.push(name));
  await recordUndecided(host, {
    name: 'a.snapshot.db',
    reason: 'differs',
    memberId: 'own',
    against: ['other', 'gone'],
  });
  await recordUndecided(host, {
    name: 'won.snapshot.db',
    reason: 'differs',
    memberId: 'own',
    against: ['gone'],
  });
  await settle(['own', 'other']);
  history.push({ rule, oldMemberId: 'own' });
  await settle(members);
  await settle(members);
  expect(marked).toEqual(expected);
});

/** Tests the expiry of an operator's replacement request. */

import { existsSync } from 'node:fs';
import { FileError } from '@etcd-agent/platform';
import { expect, it } from 'vitest';
import { journal, testMemberId } from '../../heal/plan/testdata/observed-states.js';
import { FakeNode, writeFile } from '../../member/testing/fake-node.js';
import { HealStore, pendingReplaceRequest } from './heal-store.js';

const order = { by: 'ann', at: '2030-01-01T12:00:00.000Z' };
const at = (time: string) => pendingReplaceRequest({ order }, Date.parse(`2030-01-01T${time}.000Z`));

it("an operator's request to replace the member expires after ten minutes", () => {
  expect([at('12:00:00'), at('12:09:59'), at('12:10:00')]).toEqual([order, order, undefined]);
});

it('a request to replace the member is ignored if the clock is set back to long before the request', () => {
  expect([at('11:55:00'), at('11:00:00')]).toEqual([order, undefined]);
});

it('no member replacement is pending if none was requested', () => {
  expect(pendingReplaceRequest({}, 0)).toBeUndefined();
});

it('concurrent updates are all stored, and a failed one has no effect', async () => {
  const node = new FakeNode();
  const { heal } = node.host;
  await Promise.all([
    heal.change((state) => ({ ...state, order })),
    heal.change((state) => ({ ...state, fencedBy: 2 })),
  ]);
  node.failOn(node.paths.healing);
  await expect(heal.forget()).rejects.toThrow('injected');
  expect(await heal.read()).toMatchObject({ order, fencedBy: 2 });
});

it('damaged state is never treated as empty', async () => {
  const {
    host: { heal },
    paths,
  } = new FakeNode();
  for (const path of [paths.healing, paths.repair, paths.positions]) writeFile(path, '{');
  for (const method of ['read', 'journal', 'observations'] as const)
    await expect(heal[method]()).rejects.toThrow('not JSON');
});

it.each(['ENOSPC', 'EDQUOT'])('after %s, the reserved space is released for the journal', async (code) => {
  const node = new FakeNode();
  const { repair, reserve } = node.paths;
  writeFile(reserve);
  node.beforeChange = (path) => {
    if (path === repair && existsSync(reserve)) throw new FileError('write', path, code, 'full');
  };
  await node.host.heal.saveJournal(journal());
  expect(existsSync(repair)).toBe(true);
});

it('the newest repairs and positions are kept until the member is forgotten', async () => {
  const { host, paths } = new FakeNode();
  const memberId = testMemberId(2);
  const members = Array.from({ length: 40 }, (_, index) => ({ memberId, term: '2', index: String(index) }));
  const history = members.map(({ index }) => ({
    rule: index,
    startedAt: order.at,
    endedAt: order.at,
    oldMemberId: memberId,
    newMemberId: memberId,
    quarantines: [],
  }));
  await host.heal.change((state) => ({ ...state, history }));
  await host.heal.saveObservations({ members });
  const restarted = new HealStore(host.files, paths);
  const stored = async () => [(await restarted.read()).history, (await restarted.observations()).members];
  expect(await stored()).toEqual([history.slice(-20), members.slice(-32)]);
  await restarted.forget();
  expect(await stored()).toEqual([[], []]);
});

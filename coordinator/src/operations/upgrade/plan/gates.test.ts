/** What stands against an upgrade, member by member. */
import { parseEtcdVersion } from '@etcd-agent/etcd';
import { describe, expect, it } from 'vitest';
import { needsShorterLogs, type UpgradeFacts, upgradeBlockers } from './gates.js';

const version = (text: string) => parseEtcdVersion(text)!;
const GiB = 1024 ** 3;

function member(running: string, change: Partial<UpgradeFacts> = {}): UpgradeFacts {
  return {
    ...{ node: 'n0', running: version(running), fileBytes: GiB, freeBytes: 10 * GiB },
    ...{ rowsAreWrong: false, v2Keys: 0, v2Requests: 0 },
    ...change,
  };
}

const reasons = (to: string, ...members: UpgradeFacts[]) =>
  upgradeBlockers(members, version(to)).map(({ why }) => why);

it.each([
  ['3.3.25', '3.4.23'],
  ['3.4.23', '3.5.36'],
  ['3.5.32', '3.6.17'],
  ['3.6.11', '3.7.4'],
  ['3.5.16', '3.5.36'],
  // A patch release is taken back like any other.
  ['3.5.36', '3.5.30'],
  ['3.7.4', '3.6.10'],
  ['3.6.17', '3.5.30'],
])('from %s to %s nothing stands against it', (from, to) => {
  expect(reasons(to, member(from), member(from))).toEqual([]);
});

describe('an upgrade does not begin', () => {
  it.each([
    ['3.4.23', '3.6.17', {}, /from 3\.4\.23 etcd goes to 3\.5 first/],
    ['3.5.36', '3.4.23', {}, /does not go back to 3\.4, only from 3\.6 on/],
    ['3.7.4', '3.5.36', {}, /does not go back to 3\.5, only .* by one minor version/],
    ['3.5.30', '3.6.17', {}, /upgrade to 3\.5\.32 or later of 3\.5 first/],
    ['3.6.10', '3.7.4', {}, /upgrade to 3\.6\.11/],
    ['3.5.36', '3.6.17', { rowsAreWrong: true }, /member list in its database is wrong/],
    ['3.3.25', '3.4.23', { v2Keys: 3 }, /clients keep 3 keys by the API of etcd 2/],
    ['3.5.36', '3.6.17', { v2Keys: 1 }, /has 1 key by the API of etcd 2, with which 3\.6 does not start/],
    ['3.6.17', '3.7.3', {}, /take 3\.7\.4 or later/],
    ['3.4.23', '3.5.2', {}, /take 3\.5\.3 or later/],
    ['3.5.36', '3.5.37', { freeBytes: GiB }, /1\.00 GiB free; 2\.00 GiB are needed/],
  ])('from %s to %s %j', (from, to, change, why) => {
    expect(reasons(to, member(from, change))).toEqual([expect.stringMatching(why)]);
  });

  it('for a member that is ahead, where another one would skip a minor version', () => {
    expect(reasons('3.6.17', member('3.4.23'), member('3.5.36'))).toEqual([
      expect.stringContaining('goes to 3.5 first'),
      expect.stringContaining('goes to 3.5 first'),
    ]);
  });
});

it('one that was interrupted is given up, as long as a member has the former version', () => {
  expect(reasons('3.3.25', member('3.4.23'), member('3.3.25'))).toEqual([]);
});

it('one that was interrupted goes on with the members that are left', () => {
  expect(reasons('3.6.17', member('3.6.17', { freeBytes: 0 }), member('3.5.36'))).toEqual([]);
});

it('requests by the API of etcd 2 leave the log before etcd 3.6 reads it', () => {
  const needs = (to: string, running: string, v2Requests: number | null) =>
    needsShorterLogs([{ running: version(running), v2Requests }], version(to));
  expect(needs('3.6.17', '3.5.36', 3)).toBe(true);
  expect(needs('3.6.17', '3.5.36', null)).toBe(true);
  expect(needs('3.6.17', '3.5.36', 0)).toBe(false);
  expect(needs('3.5.36', '3.4.23', 3)).toBe(false);
  expect(needs('3.7.4', '3.6.17', null)).toBe(false);
});

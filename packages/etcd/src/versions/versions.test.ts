import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { replayBlocker } from '../history/raft-append.js';
import { checkVersionSupport, compareVersions, featuresOf, minorOf, parseEtcdVersion } from './versions.js';

const version = (text: string) => parseEtcdVersion(text)!;

describe('etcd versions', () => {
  it.each([
    ['etcd Version: 3.3.25\nGit SHA: Not provided\nGo Version: go1.15.9\n', [3, 3, 25], '3.3.25'],
    ['3.4.23', [3, 4, 23], '3.4.23'],
    ['v3.5.16-rc.0', [3, 5, 16], '3.5.16-rc.0'],
    ['3.5.16-rc', [3, 5, 16], '3.5.16-rc'],
    [' 3.4.23+dfsg \n', [3, 4, 23], '3.4.23+dfsg'],
    ['etcd Version: 3.6.0\r\nGit SHA: abc\r\n', [3, 6, 0], '3.6.0'],
  ])('%j is parsed', (text, [major, minor, patch], full) => {
    expect(parseEtcdVersion(text)).toEqual({ major, minor, patch, text: full });
  });

  it.each([
    '',
    '3.4',
    'Go Version: go1.15.9',
    'bash: etcd: command not found',
    '3.4.x',
    '3.4.23 3.5.1',
    '-3.4.1',
  ])('%j is not parsed as a version', (text) => {
    expect(parseEtcdVersion(text)).toBeUndefined();
  });

  it('versions are ordered numerically', async () => {
    const numbers = fc.tuple(fc.nat(20), fc.nat(20), fc.nat(200));
    await fc.assert(
      fc.property(numbers, numbers, (a, b) => {
        const expected = a[0] - b[0] || a[1] - b[1] || a[2] - b[2];
        expect(Math.sign(compareVersions(version(a.join('.')), version(b.join('.'))))).toBe(
          Math.sign(expected),
        );
      }),
    );
    expect(compareVersions(version('3.4.9'), version('3.4.10'))).toBeLessThan(0);
  });

  it.each([
    ['3.2.32', 'refuse', /too old/],
    ['2.3.8', 'refuse', /too old/],
    ['3.3.0', 'warn', /does not reload certificates/],
    ['3.3.3', 'warn', /does not reload certificates/],
    ['3.3.4', 'ok', undefined],
    ['3.4.23', 'ok', undefined],
    ['3.4.23+dfsg', 'ok', undefined],
    ['3.5.0', 'refuse', /consistency/],
    ['3.5.2', 'refuse', /consistency/],
    ['3.5.2-rc.1', 'refuse', /consistency/],
    ['3.5.3', 'ok', undefined],
    ['3.5.30', 'ok', undefined],
    ['3.5.30-rc.1', 'warn', /pre-release/],
    ['3.6.1', 'ok', undefined],
    ['3.7.0', 'ok', undefined],
    ['3.8.0', 'warn', /newer than any/],
    ['4.0.0', 'refuse', /major/],
  ])('the support check for %s returns %s', (text, kind, why) => {
    const support = checkVersionSupport(version(text));
    expect(support.kind).toBe(kind);
    if (support.kind !== 'ok') expect(support.why).toMatch(why!);
  });

  it('every accepted version has a feature table entry', async () => {
    const any = fc.tuple(fc.nat(5), fc.nat(12), fc.nat(40)).map((numbers) => version(numbers.join('.')));
    await fc.assert(
      fc.property(any, (each) => {
        if (checkVersionSupport(each).kind !== 'refuse')
          expect(featuresOf(each).restorePrograms.length).toBeGreaterThan(0);
      }),
    );
  });

  it.each([
    ['3.3.25', false, 'everyVoter'],
    ['3.4.0', true, 'everyVoter'],
    ['3.4.45', true, 'everyVoter'],
    ['3.5.29', true, 'everyVoter'],
    ['3.5.30', true, 'quorum'],
    ['3.5.31', true, 'quorum'],
    ['3.6.0', true, 'everyVoter'],
    ['3.6.10', true, 'everyVoter'],
    ['3.6.11', true, 'quorum'],
    ['3.7.0', true, 'quorum'],
    ['3.9.0', true, 'quorum'],
  ] as const)(
    'the feature table for etcd %s says that learners are supported: %s, and that adding a member needs a connection to: %s',
    (text, learners, addNeeds) => {
      expect(featuresOf(version(text))).toMatchObject({ learners, addNeeds });
    },
  );

  it('an unknown newer minor version gets the API of the newest known one, but not its internals', () => {
    expect(minorOf(version('3.9.1'))).toBe('3.9');
    expect(featuresOf(version('3.9.1'))).toEqual({
      ...featuresOf(version('3.7.0')),
      replaysLog: false,
      writesSnapFiles: false,
    });
    expect(() => featuresOf(version('3.2.9'))).toThrow(RangeError);
  });
});

it.each(['3.2.17', '3.3.25', '3.8.0-alpha.0', '4.0.0'])('the log is not replayed on etcd %s', (text) => {
  expect(replayBlocker(version(text))).toBe(`point-in-time recovery supports etcd 3.4 to 3.7, not ${text}`);
});

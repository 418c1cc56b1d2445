import { expect, it } from 'vitest';
import { parseMoment } from '../../base/moments.js';
import { rebuildAliases, refuseOtherPoint } from './refuse-other-point.js';
import type { RebuildRequest } from './request.js';

const nowMs = Date.parse('2026-01-01T12:00:00Z');
const request = (until?: string, more = {}) =>
  ({
    snapshot: 'latest',
    exact: false,
    recoveryFile: 'r.txt',
    until: until && parseMoment(until, nowMs),
    ...more,
  }) as RebuildRequest;
const started = { ...rebuildAliases(request('10m')), exact: false, restoredRevision: '19' };

it('an interrupted rebuild resumes with the same age, or with the time that it printed', () => {
  for (const until of ['10m', started.pinnedAlias.split(' ').at(-1)])
    expect(() => refuseOtherPoint(started, request(until), false)).not.toThrow();
  expect(started.pinnedAlias).toContain('2026-01-01T');
});

it('an interrupted rebuild refuses another point, snapshot or --exact', () => {
  for (const other of [request('12'), request(), request('10m', { snapshot: 'other' })])
    expect(() => refuseOtherPoint(started, other, false)).toThrow('being rebuilt from revision 19');
  expect(() => refuseOtherPoint(started, request('10m', { exact: true }), false)).toThrow('without --exact');
});

it('a finished rebuild refuses only an explicit other point', () => {
  expect(() => refuseOtherPoint(started, request(), true)).not.toThrow();
  expect(() => refuseOtherPoint(started, request('12'), true)).toThrow('already rebuilt from revision 19');
});

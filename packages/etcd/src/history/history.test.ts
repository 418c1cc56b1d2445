import { describe, expect, it } from 'vitest';
import { changesData } from '../disk/raft-request.js';
import { encodeMessage } from '../protobuf.js';
import { decodeRevisionSamples, encodeRevisionSamples, resolveTimeToRevision } from './revision-samples.js';
import { decodeSegment, encodeSegment } from './segment.js';
import { contiguousSegmentsAfter, logExtent, parseSegmentName, segmentName } from './segment-names.js';

const sample = (seconds: number, revision: number) => ({
  atMs: seconds * 1_000,
  revision,
  minIndex: revision,
  maxIndex: revision,
});

describe('resolving a time', () => {
  const samples = [sample(10, 5), sample(100, 5), sample(102, 6), sample(200, 9)];

  it.each([
    ['before the first sample is unknown', 9, { kind: 'unknown', before: null }],
    ['in an idle period gives the unchanged revision', 60, { sample: sample(60, 5) }],
    ['just before a sample never gives its revision', 101.999, { sample: { revision: 5 } }],
    ['5 s after a sample gives its revision', 107, { sample: sample(102, 6) }],
    [
      'while the agent missed changes is unknown',
      107.001,
      { kind: 'unknown', before: { revision: 6 }, after: { revision: 9 } },
    ],
    ['long after the last sample is unknown', 206, { kind: 'unknown', after: null }],
  ])('%s', (_, seconds, expected) => {
    expect(resolveTimeToRevision(samples, seconds * 1_000)).toMatchObject(expected);
  });

  it('that occurred twice is ambiguous', () => {
    expect(resolveTimeToRevision([...samples, sample(50, 10), sample(70, 10)], 60_000)).toEqual({
      kind: 'ambiguous',
    });
  });

  it('ignores a sample that a power cut has torn', () => {
    expect(
      decodeRevisionSamples(
        `${encodeRevisionSamples([sample(1, 22)]).slice(0, -3)}\0\0${encodeRevisionSamples(samples)}`,
      ),
    ).toEqual(samples);
  });
});

describe('a segment', () => {
  const segment = {
    history: 'h',
    after: 4,
    last: 2 ** 40,
    samples: [sample(1, 2)],
    entries: [{ index: 2 ** 40, data: Buffer.from('value') }],
  };
  const bytes = encodeSegment(segment);

  it('and its name decode to what was encoded', () => {
    expect(decodeSegment(bytes, 'S', segment)).toEqual(segment);
    const name = { after: 0, last: 9, revision: 3, atMs: 1_798_342_066_675 };
    expect(segmentName(name)).toBe('000000000000009-1-rev3-1798342066675');
    expect(parseSegmentName(`${segmentName(name)}.log`, '.log')).toEqual(name);
  });

  it('is rejected if any byte is altered or missing', () => {
    for (const at of bytes.keys())
      for (const damaged of [bytes.with(at, bytes[at]! ^ 1), bytes.subarray(0, at)])
        expect(() => decodeSegment(damaged, 'S', segment)).toThrow('S is truncated or altered');
  });

  it.each([{ history: 'other' }, { after: 3 }, { last: 9 }])(
    'is rejected if it was renamed to %o',
    (name) => {
      expect(() => decodeSegment(bytes, 'S', { ...segment, ...name })).toThrow('other entries');
    },
  );
});

it('the log continues across overlapping segments, and stops at a gap', () => {
  const segments = [
    [0, 5],
    [5, 10],
    [12, 14],
    [8, 15],
    [16, 20],
  ].map(([after, last]) => ({ after: after!, last: last!, revision: last!, atMs: 0 }));
  expect(contiguousSegmentsAfter(segments, 6).map(({ last }) => last)).toEqual([10, 15]);
  expect(logExtent(segments, 6, { revision: 6, at: '' })).toMatchObject({
    until: { revision: 15 },
    afterGap: 20,
  });
  expect(logExtent(segments, 21, { revision: 20, at: '' })).toMatchObject({
    until: { revision: 20 },
    afterGap: null,
  });
});

it.each([
  ['a password change', 1103, encodeMessage('u'), true],
  ['disabling authentication', 1011, encodeMessage(), true],
  ['a lease checkpoint', 11, encodeMessage(), true],
  ['a login', 1012, encodeMessage('u', 'password'), false],
  ['a cluster version', 1300, encodeMessage('3.6.0'), false],
  ['listing the alarms', 10, encodeMessage(), false],
])('whether %s (field %i) is archived', (_, number, request, expected) => {
  const field = (at: number, value: Uint8Array) => encodeMessage(...new Array(at - 1).fill(undefined), value);
  const data = Buffer.concat([field(100, encodeMessage(7n)), field(number, request)]);
  expect(changesData({ index: 1, term: 1, type: 0, data })).toBe(expected);
});

import { escapeControlCharacters, problemLines } from '@etcd-agent/protocol';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { LiveCluster, LiveStatusDocument } from '../../cluster/live/document.js';
import { healStatusOf } from '../../testing/healing.js';
import { liveSamples } from '../../testing/live-samples.js';
import { truncateToWidth, wrapToWidth } from '../output/terminal-text.js';
import { agentActivity } from './live-activity.js';
import { statusChangeFormatter } from './watch-changes.js';
import { renderWatchFrame } from './watch-frame.js';
import { repaintChangedRows } from './watch-screen.js';

const { healthy, partition, noQuorum, repairing, slow, stale, starting, writesFail } = liveSamples;
const status = { kind: 'Status' };
const changed = (document: LiveStatusDocument, change: Partial<LiveCluster>) => ({
  ...document,
  cluster: { ...document.cluster!, ...change },
});
const frameText = (document: LiveStatusDocument, columns: number, rows: number) =>
  renderWatchFrame(document, { columns, rows })
    .map(({ text }) => text)
    .join('\n');

const escapes = '\x1b[2J\x1b]0;title\x07\x9b2J\r\u202e';
const textFields = [
  'name',
  'headline',
  'text',
  'title',
  'what',
  'node',
  'every',
  'cause',
  'detail',
  'consequence',
  'nodes',
  'next',
];
const withEscapes = (document: LiveStatusDocument): LiveStatusDocument => {
  const add = (value: unknown): unknown =>
    Array.isArray(value) ? value.map(add) : typeof value === 'string' ? value + escapes : value;
  return JSON.parse(JSON.stringify(document), (key, value) =>
    textFields.includes(key) ? add(value) : value,
  );
};

describe('the live status view in a terminal', () => {
  test('every frame fills the window exactly', async () => {
    const sizes = fc.record({
      columns: fc.integer({ min: 1, max: 200 }),
      rows: fc.integer({ min: 1, max: 70 }),
    });
    await fc.assert(
      fc.property(
        fc.constantFrom<LiveStatusDocument>(...Object.values(liveSamples)),
        sizes,
        (document, size) => {
          const lines = renderWatchFrame(document, size);
          expect(lines).toHaveLength(size.rows);
          expect(Math.max(...lines.map(({ text }) => text.length))).toBeLessThanOrEqual(size.columns);
        },
      ),
      { numRuns: 40 },
    );
  });

  test('a small window keeps the verdict and the first action, and drops the timeline first', () => {
    const { headline, problems, timeline } = repairing.cluster!;
    const small = frameText(repairing, 100, 6);
    expect(small).toContain(headline);
    expect(small).toContain(problems[0]!.action.text);
    expect(small).not.toContain(timeline[0]!.text);
    expect(frameText(repairing, 100, 24)).toContain(timeline[0]!.text);
  });

  test('the problems of status come between the verdict and the members, and notes are faint', () => {
    const lines = renderWatchFrame(writesFail, { columns: 200, rows: 24 }).filter(({ text }) => text !== '');
    expect(lines.slice(0, 7).map(({ text }) => text)).toEqual([
      expect.stringContaining('WRITES FAIL'),
      ...writesFail.cluster!.problems.flatMap(problemLines),
      expect.stringMatching(/^NODE/),
    ]);
    expect(lines.slice(0, 6).map(({ tone }) => tone ?? 'plain')).toEqual([
      'bad',
      'bad',
      'plain',
      'plain',
      'faint',
      'faint',
    ]);
  });

  test('many problems leave space for the members', () => {
    const problems = Array.from({ length: 9 }, () => noQuorum.cluster!.problems).flat();
    expect(frameText(changed(noQuorum, { problems }), 80, 24)).toMatch(/next: .*more lines.*^etcd3 +voter/ms);
  });

  test('a table that does not fit loses its header before its rows', () => {
    expect(frameText(healthy, 80, 6).match(/^(etcd\d|NODE)/gm)).toEqual(['etcd1', 'etcd2', 'etcd3']);
  });

  test('stale data is labeled STALE and is not colored as healthy', () => {
    const old = changed(healthy, { observedAt: '2026-03-02T09:00:00.000Z' });
    for (const document of [old, stale]) {
      expect(frameText(document, 80, 24)).toMatch(/^STALE/);
      expect(renderWatchFrame(document, { columns: 80, rows: 24 }).map(({ tone }) => tone)).not.toContain(
        'good',
      );
    }
    expect(frameText(healthy, 80, 24)).not.toContain('STALE');
  });

  test('only changed rows are rewritten', () => {
    expect(repaintChangedRows(['a', 'b'], ['a', 'b'])).toBe('');
    expect(repaintChangedRows(['a', 'b'], ['a', 'c'])).toBe('\x1b[2;1H\x1b[2Kc');
  });

  test('wide characters take two columns', () => {
    expect(truncateToWidth('机房维护', 6)).toBe('机房>');
    expect(wrapToWidth('机房维护', 5)).toEqual(['机房', '维护']);
  });
});

test.each(Object.entries(liveSamples))(
  'control characters in the %s sample never reach the output',
  (_, sample) => {
    const document = withEscapes(sample);
    const controls = /[^\P{Cc}\n]/u;
    for (const text of [frameText(document, 300, 70), statusChangeFormatter('table')(document, status)]) {
      expect(text).not.toMatch(controls);
      expect(text).not.toContain('\u202e');
    }
    for (const format of ['json', 'yaml'] as const)
      expect(
        escapeControlCharacters(statusChangeFormatter(format)(document, { ...status, escapes })),
      ).not.toMatch(controls);
  },
);

describe('the live status view in a pipe', () => {
  test('prints nothing new if only ages, durations and sizes have changed', () => {
    const print = statusChangeFormatter('table');
    expect(print(starting, undefined)).toBe('');
    expect(print(partition, status)).toContain(partition.cluster!.headline);
    const later = JSON.stringify(partition)
      .replaceAll('48s', '2m')
      .replace(/("(ageMs|sizeBytes)":)/g, '$11');
    expect(print(JSON.parse(later), status)).toBe('');
    expect(print(noQuorum, status)).toContain(noQuorum.cluster!.headline);
  });

  test('prints the problems above the members', () => {
    expect(statusChangeFormatter('table')(noQuorum, status)).toMatch(
      /NO QUORUM.*hostDown.*next: .*or: .*NODE/s,
    );
  });

  test.each(['table', 'json'] as const)(
    '%s output repeats a problem if the words of its evidence change, but not the numbers',
    (format) => {
      const print = statusChangeFormatter(format);
      const printDetail = (detail: string) => {
        const problems = [{ ...partition.cluster!.problems[0]!, detail }];
        return print(changed(partition, { problems }), { ...status, problems, advice: [{ cause: detail }] });
      };
      expect(printDetail('etcd1: failing for 59s, 9 queued, 1.0 GiB free')).toContain('59s');
      for (const age of ['1m1s', '1 min 3 s', '2h'])
        expect(printDetail(`etcd1: failing for ${age}, 10 queued, 990 MiB free`)).toBe('');
      expect(printDetail('etcd2: failing for 2h, 10 queued, 990 MiB free')).toContain('etcd2: failing');
    },
  );

  test('a changed number in the headline is printed', () => {
    const print = statusChangeFormatter('table');
    print(changed(healthy, { headline: '5 of 7 voters healthy' }), status);
    expect(print(changed(healthy, { headline: '4 of 7 voters healthy' }), status)).toContain('4 of 7');
  });

  test('a change in the links, which the table does not show, prints nothing', () => {
    const print = statusChangeFormatter('table');
    print(partition, status);
    expect(print(changed(partition, { links: [], partition: [] }), status)).toBe('');
  });

  test('a member that becomes slow is printed once, although its figures keep changing', () => {
    const print = statusChangeFormatter('table');
    print(healthy, status);
    expect(print(slow, status)).toMatch(/^ {2}etcd2 +voter +slow /m);
    const later = JSON.stringify(slow).replaceAll('302', '417').replaceAll('14.2 MiB', '19.0 MiB');
    expect(print(JSON.parse(later), status)).toBe('');
  });

  test('a slow member is not printed again if agents alternate between down and unhealthy', () => {
    const print = statusChangeFormatter('table');
    const observedAs = (state: string) =>
      changed(slow, { problems: [{ ...slow.cluster!.problems[0]!, detail: `etcd ${state} 6s` }] });
    print(observedAs('down'), status);
    expect(print(observedAs('unhealthy'), status)).toBe('');
    expect(print(slow, status)).not.toBe('');
  });

  test('each new timeline entry is printed once, oldest first', () => {
    const print = statusChangeFormatter('table');
    print(healthy, status);
    const { timeline } = repairing.cluster!;
    const lines = print(changed(healthy, { timeline }), status).trimEnd().split('\n');
    expect(lines).toEqual([2, 1, 0].map((at) => expect.stringContaining(timeline[at]!.text)));
    expect(print(changed(healthy, { timeline }), status)).toBe('');
  });

  test.each(['json', 'yaml'] as const)(
    '%s output has one document per change, and stale data has the kind StatusUnknown instead of Status',
    (format) => {
      const print = statusChangeFormatter(format);
      const text = [healthy, healthy, stale, stale, noQuorum]
        .map((each) => print(each, { ...status, escapes }))
        .join('');
      const documents =
        format === 'json'
          ? text
              .trimEnd()
              .split('\n')
              .map((line) => JSON.parse(line))
          : parseAllDocuments(text).map((each) => each.toJS());
      expect(documents).toMatchObject([
        { kind: 'Status', exitCode: 0, escapes },
        { kind: 'StatusUnknown', why: stale.error.what },
        { kind: 'Status', exitCode: 4 },
      ]);
    },
  );
});

test('the live status view shows whether a waiting agent needs an operator', () => {
  const waitingFor = (rule: string) =>
    agentActivity(healStatusOf('n0', { waiting: [{ rule, reason: 'x' }] }), new Date());
  expect(waitingFor('newDisk')).toMatchObject({ kind: 'waiting', needsPerson: true });
  expect(waitingFor('startEtcd')).toMatchObject({ kind: 'waiting', needsPerson: false });
  const waiting = ['startEtcd', 'newDisk', 'quorumLost'].map((rule) => ({ rule, reason: rule }));
  expect(agentActivity(healStatusOf('n0', { waiting }), new Date()).text).toBe('newDisk');
  expect(waitingFor('slowMember').kind).toBe('idle');
  expect(agentActivity(healStatusOf('n0'), new Date()).kind).toBe('idle');
});

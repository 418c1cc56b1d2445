/** Tests the stdout formats: a single JSON or YAML document, awk-friendly tables and etcdctl-compatible lines. */
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { endpointHealthLine, formatGoDuration } from './members.js';
import { printView, renderView } from './render.js';
import { renderTable } from './table.js';

describe('a view', () => {
  const view = {
    document: { kind: 'Thing', id: '00ff', big: '18446744073709551615', text: 'ä: #x' },
    table: 'T',
  };
  const document = { apiVersion: 'etcd-agent/v1', ...view.document };

  it('is one JSON document with apiVersion and kind first', () => {
    const text = renderView(view, 'json');
    expect(JSON.parse(text)).toEqual(document);
    expect(Object.keys(JSON.parse(text) as object).slice(0, 2)).toEqual(['apiVersion', 'kind']);
    expect(text.endsWith('}\n')).toBe(true);
  });

  it('is one YAML document with the same content, and IDs remain strings', () => {
    expect(parse(renderView(view, 'yaml'))).toEqual(document);
  });

  it('is only its table in table format', () => {
    expect(renderView(view, 'table')).toBe('T\n');
  });

  it('prints nothing if it has no document and no table', () => {
    for (const format of ['table', 'json', 'yaml'] as const)
      expect(renderView({ document: undefined, table: undefined }, format)).toBe('');
  });
});

describe('a table', () => {
  it('separates columns by two spaces, prints a dash for empty cells and has no trailing spaces', () => {
    expect(
      renderTable(
        ['NAME', 'ID', 'X'],
        [
          ['a', '', 'long one'],
          ['bbbbbb', '1', ''],
        ],
      ),
    ).toBe(['NAME    ID  X', 'a       -   long one', 'bbbbbb  1   -'].join('\n'));
  });

  it('has as many columns in every row as in its header, for any cells without spaces', async () => {
    const cell = fc.stringMatching(/^[a-zA-Z0-9:/.,_-]{0,30}$/);
    await fc.assert(
      fc.property(fc.array(fc.tuple(cell, cell, cell), { maxLength: 8 }), (rows) => {
        const lines = renderTable(['A', 'B', 'C'], rows).split('\n');
        expect(lines).toHaveLength(rows.length + 1);
        for (const line of lines) expect(line.split(/ {2,}/)).toHaveLength(3);
      }),
    );
  });

  it('does not escape cell text', () => {
    const text = 'C:\\dir "quoted" <x> & 100%';
    expect(renderTable(['A'], [[text]])).toContain(text);
  });
});

describe('etcdctl-compatible output', () => {
  it.each([
    [0.000_5, '500ns'],
    [0.870_1, '870.1µs'],
    [3.852_481, '3.852481ms'],
    [12, '12ms'],
    [999.999_999, '999.999999ms'],
    [1_200, '1.2s'],
    [61_500, '1m1.5s'],
    [0, '0s'],
  ])('formats %d ms as %s', (ms, text) => {
    expect(formatGoDuration(ms)).toBe(text);
  });

  it('formats any duration with nanosecond precision', async () => {
    const units = { ns: 1e-6, µs: 1e-3, ms: 1, s: 1e3, m: 6e4 };
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 3_000_000_000 }), (nanoseconds) => {
        const text = formatGoDuration(nanoseconds / 1e6);
        expect(text).toMatch(/^(\d+m)?\d+(\.\d+)?(ns|µs|ms|s)$/);
        const ms = [...text.matchAll(/([\d.]+)(ns|µs|ms|s|m)/g)].reduce(
          (sum, [, value, unit]) => sum + Number(value) * units[unit as keyof typeof units],
          0,
        );
        expect(ms).toBeCloseTo(nanoseconds / 1e6, 5);
      }),
    );
  });

  it('matches etcdctl for healthy and unhealthy endpoints', () => {
    const endpoint = { name: 'a', endpoint: 'https://10.0.0.1:2379', status: undefined };
    expect(endpointHealthLine({ ...endpoint, health: { kind: 'healthy', tookMs: 3.852_481 } })).toBe(
      'https://10.0.0.1:2379 is healthy: successfully committed proposal: took = 3.852481ms',
    );
    expect(
      endpointHealthLine({ ...endpoint, health: { kind: 'unhealthy', why: 'context deadline exceeded' } }),
    ).toBe('https://10.0.0.1:2379 is unhealthy: failed to commit proposal: context deadline exceeded');
  });
});

describe('control characters', () => {
  const text = 'a\x1b]0;title\x07\r\n\x9b2J\x7f\\\x85';

  it.each(['table', 'json', 'yaml'] as const)('are escaped in %s output and its notes', (format) => {
    const streams = [process.stdout, process.stderr].map((each) =>
      vi.spyOn(each, 'write').mockReturnValue(true),
    );
    const document = { kind: 'Thing', text, alone: '\x9b', lines: 'a\n\x85\nb' };
    printView({ document, table: text, notes: [text] }, format);
    const [stdout, stderr] = streams.map(({ mock }) => String(mock.calls[0]![0]));
    vi.restoreAllMocks();
    expect(stderr).toBe('a\\u001b]0;title\\u0007\n\\u009b2J\\u007f\\\\u0085\n');
    expect(stdout).not.toMatch(/(?!\n)\p{Cc}/u);
    if (format !== 'table') expect(parse(stdout!)).toMatchObject(document);
  });

  it('in a cell cannot add a row or reorder the text', () => {
    expect(renderTable(['USER', 'N'], [['a\nroot\u202e', '1']])).toBe('USER     N\na root?  1');
  });
});

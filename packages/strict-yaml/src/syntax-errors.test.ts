/** Tests common encodings and typos. Each file must either parse or produce a single error with a line number. */
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { decodeText, readStrictYaml } from './index.js';

const node = z.strictObject({ name: z.string(), address: z.string(), port: z.int().max(65535).optional() });
const schema = z.strictObject({
  name: z.string(),
  nodes: z.array(node).min(1),
  ratio: z.number().optional(),
  on: z.boolean().optional(),
  key: z
    .union([z.strictObject({ size: z.literal(256) }), z.strictObject({ size: z.literal(384) })], {
      error: 'is no key',
    })
    .optional(),
});
const lines = [
  'name: c1',
  'nodes:',
  '  - name: a',
  '    address: 10.0.0.1',
  '  - name: b',
  '    address: 10.0.0.2',
];
const good = `${lines.join('\n')}\n`;

/** Returns each problem as `line message`, or the parsed value if there are no problems. */
function parseOrProblems(text: string): unknown {
  const reading = readStrictYaml(text, schema, 'c');
  if (reading.kind === 'ok') return reading.value;
  return reading.problems.map(({ where, path, message }) => `${where} ${path} ${message}`.replace('  ', ' '));
}
const withLine = (at: number, line: string) => parseOrProblems(lines.with(at - 1, line).join('\n'));

describe('file decoding', () => {
  const utf16 = Buffer.from(`\ufeff${good}`, 'utf16le');
  it('accepts UTF-8, and UTF-16 with a BOM', () => {
    for (const bytes of [Buffer.from(good), Buffer.from(`\ufeff${good}`), utf16, Buffer.from(utf16).swap16()])
      expect(decodeText(bytes)).toEqual({ kind: 'text', text: good });
  });

  it('accepts a replacement character that an earlier conversion left in a valid file', () => {
    expect(decodeText(Buffer.from('# M\ufffdller'))).toEqual({ kind: 'text', text: '# M\ufffdller' });
  });

  it('accepts CRLF and CR line endings', () => {
    for (const end of ['\r\n', '\r'])
      expect(parseOrProblems(good.replaceAll('\n', end))).toEqual(parseOrProblems(good));
  });

  it('rejects other encodings instead of guessing', () => {
    expect(decodeText(utf16.subarray(2))).toMatchObject({ message: 'is not UTF-8 text: save it as UTF-8' });
    expect(decodeText(Buffer.from('name: a\nO: Müller\n', 'latin1'))).toEqual({
      kind: 'problem',
      line: 2,
      message: 'contains invalid UTF-8: save the file as UTF-8',
    });
  });
});

describe('a single typo produces a single message', () => {
  it.each([
    [1, 'name:\u00a0c1', 'c:1 has a no-break space (U+00A0): type a plain space instead'],
    [
      4,
      '\u00a0\u00a0\u00a0 address: 10.0.0.1',
      'c:4 has a no-break space (U+00A0): type a plain space instead',
    ],
    [1, 'name:\u00a0c1\n\n# comment', 'c:1 has a no-break space (U+00A0): type a plain space instead'],
    [1, 'name：c1', 'c:1 has ： (U+FF1A): type a plain colon and a space instead'],
    [3, '  – name: a', 'c:3 has – (U+2013): type a plain dash and a space instead'],
    [4, '\taddress: 10.0.0.1', 'c:4 is indented with a tab: use spaces'],
    [1, 'name:c1', 'c:1 needs a space after the colon'],
    [3, '  -name: a', 'c:3 needs a space after the dash'],
    [
      4,
      '   address: 10.0.0.1',
      'c:4 has inconsistent indentation: align it with the other entries in its block',
    ],
    [
      4,
      '      address: 10.0.0.1',
      'c:4 is indented deeper than line 3, which already has a value: align the two lines',
    ],
    [2, ' nodes:', 'c:2 is indented deeper than line 1, which already has a value: align the two lines'],
    [5, ' - name: b', 'c:5 has inconsistent indentation: align it with the other entries in its block'],
    [1, 'name: "c1', 'c:1 has an unclosed "'],
  ])('the typo on line %i, %j, is reported once with the line number and the cause', (at, line, message) => {
    expect(withLine(at, line)).toEqual([message]);
  });

  it('an invisible character in an invalid value is shown escaped in the message', () => {
    expect(parseOrProblems(`${good}ratio: 1\u200b\n`)).toEqual([
      'c:7 ratio must be a number, not "1\\u200b"',
    ]);
  });
});

describe('a quoted value', () => {
  it('is converted if the schema expects a number or a boolean', () => {
    const quoted = 'ratio: "1.5"\non: "true"\nkey: { size: "256" }\n';
    expect(parseOrProblems(`${good}${quoted}`)).toMatchObject({ ratio: 1.5, on: true, key: { size: 256 } });
    expect(parseOrProblems(good.replace('c1', '"5"'))).toMatchObject({ name: '5' });
  });

  it('has the same limits as an unquoted one, and gives one error if it cannot be converted', () => {
    expect(withLine(6, '    address: x\n    port: "70000"')).toEqual([
      'c:7 nodes[1].port must be at most 65535, not 70000',
    ]);
    expect(parseOrProblems(`${good}ratio: "1,5"\non: "1"\nkey: { size: "100" }\n`)).toEqual([
      'c:7 ratio must be a number, not "1,5"',
      'c:8 on must be a boolean, not "1"',
      'c:9 key is no key',
    ]);
  });
});

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseEnvFile, quoteEnvValue, replaceEnvValues } from './env-file.js';

const valuesOf = (text: string) => Object.fromEntries(parseEnvFile(text).values);

/** Statements that do not assign STATE, although some appear to, and some are malformed. */
const otherStatement = fc.constantFrom(
  '',
  ' \t',
  'A=',
  'A=it"s',
  'A=$STATE',
  'A=STATE=1',
  'A="x\nSTATE=1\n"',
  'A="\\"\nSTATE=1"',
  "A='x\nSTATE=1\\'",
  'A=x\\\nSTATE=1',
  'A=x\\\\',
  '#STATE="1',
  " ;STATE='1",
  'STATE',
  'STATES=1',
  'export STATE=1',
  '="',
);
const space = fc.constantFrom('', ' ', '\t');
const oldValue = fc.constantFrom('new', '"new"', "'n'ew", '"a" "b"', '"a\nB=1"', 'a\\\nb', '"\\""', 'a # b');

/** An assignment to STATE, before and after its value is replaced. */
const assignment = fc.tuple(space, space, oldValue, space).map(([indent, gap, value, trailing]) => ({
  before: `${indent}STATE${gap}=${gap}${value}${trailing}`,
  after: `${indent}STATE${gap}=${gap}"existing"${trailing}`,
}));

describe('environment files', () => {
  it.each([
    ['KEY="value"', { KEY: 'value' }],
    ['KEY=500', { KEY: '500' }],
    ['KEY=existing                        ', { KEY: 'existing' }],
    ["KEY='a b'", { KEY: 'a b' }],
    ['KEY = v', { KEY: 'v' }],
    ['KEY=', { KEY: '' }],
    ['KEY=a=b', { KEY: 'a=b' }],
    ['KEY=it"s', { KEY: 'it"s' }],
    ['KEY="a" "b"', { KEY: 'ab' }],
    ['KEY="a\\"b\\n"', { KEY: 'a"b\\n' }],
    ['KEY=one\\\ntwo', { KEY: 'onetwo' }],
    ['KEY="one\ntwo"', { KEY: 'one\ntwo' }],
    ['KEY=a # not a comment', { KEY: 'a # not a comment' }],
    ['#KEY=1\n;KEY=2\n  # KEY=3\n', {}],
    ['A=1\r\nB=2\r\n', { A: '1', B: '2' }],
    ['A=1\nA=2\n', { A: '2' }],
  ])('%j is parsed as systemd parses it', (text, values) => {
    expect(valuesOf(text)).toEqual(values);
  });

  it.each([
    ['A=1\nexport B=2\n', 2, /not a valid variable name/],
    ['A=1\n\nB\n', 3, /missing "="/],
    ['="\nA=1\n', 1, /missing "="/],
    ['A="1\nB=2\n', 1, /missing closing quote/],
    ['A=1\nA=2\n', 2, /more than once/],
    ['# see C:\\\nA=1\n', 1, /backslash/],
    ['A=\0\n', 1, /NUL/],
  ])('%j has a problem reported on line %d', (text, line, message) => {
    expect(parseEnvFile(text).problems).toEqual([{ line, message: expect.stringMatching(message) }]);
  });

  it('a quoted value either round-trips or is rejected', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'binary' }), (value) => {
        let quoted: string;
        try {
          quoted = quoteEnvValue(value);
        } catch (error) {
          expect(error).toBeInstanceOf(RangeError);
          return;
        }
        const file = parseEnvFile(`A=1\nKEY=${quoted}\nB=2\n`);
        expect(file.problems).toEqual([]);
        expect(Object.fromEntries(file.values)).toEqual({ A: '1', KEY: value, B: '2' });
      }),
    );
  });

  it.each([
    'a"b',
    "a'b",
    'a\\b',
    'a\nb',
    'a\rb',
    'a\0b',
    'a\u007fb',
    'a\u2028b',
    'a\ud800b',
    '$HOME',
    '`id`',
  ])('the value %j is rejected', (value) => {
    expect(() => quoteEnvValue(value)).toThrow(RangeError);
  });

  it('replacing a value leaves all other bytes unchanged', () => {
    const text = '# mine\r\n\tODD =  1 \\\n  2\nSTATE = "new"  \n;note\nUNKNOWN=\'x\'\nlast';
    expect(replaceEnvValues(text, { STATE: 'existing' })).toBe(text.replace('"new"', '"existing"'));
  });

  it.each(['STATE=new   \n', 'STATE= new\t\nB=1', 'STATE=new', "STATE='n'ew # x  \r\n", 'STATE=new\\\n  \n'])(
    'replacing the value in %j keeps the surrounding whitespace',
    (text) => {
      const edited = replaceEnvValues(text, { STATE: 'existing' });
      expect(edited).toBe(text.replace(/(?<==\s*)[^\s=].*?(?=\s*$)/ms, '"existing"'));
    },
  );

  it('replacing a value among any other statements changes only that variable', async () => {
    const unchanged = otherStatement.map((text) => ({ before: text, after: text }));
    const statements = fc.array(fc.oneof(unchanged, assignment));
    await fc.assert(
      fc.property(
        statements,
        assignment,
        statements,
        fc.constantFrom('\n', '\r\n'),
        (head, middle, tail, newline) => {
          const all = [...head, middle, ...tail];
          const text = all.map(({ before }) => before).join(newline);
          expect(replaceEnvValues(text, { STATE: 'existing' })).toBe(
            all.map(({ after }) => after).join(newline),
          );
        },
      ),
      { numRuns: 2_000 },
    );
  });

  it('replacing an unassigned variable fails, even if a comment mentions it', () => {
    expect(() => replaceEnvValues('#STATE=new\nA=1\n', { STATE: 'existing' })).toThrow(/missing.*STATE/);
  });
});

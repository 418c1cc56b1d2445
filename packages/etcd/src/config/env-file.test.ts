import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseEnvFile, quoteEnvValue, replaceValues } from './env-file.js';

const valuesOf = (text: string) => Object.fromEntries(parseEnvFile(text).values);

/** Fragments that are tricky to parse in combination. Any text built from them must survive an edit. */
const trickyText = fc
  .array(
    fc.constantFrom(
      'A',
      'B',
      '=',
      '"',
      "'",
      '\\',
      '\n',
      '\r\n',
      ' ',
      '\t',
      '#',
      ';',
      'x',
      '$',
      'STATE="new"\n',
      'STATE=1',
    ),
    { maxLength: 40 },
  )
  .map((pieces) => pieces.join(''));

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

  it('a quoted value either round-trips or is rejected', () => {
    fc.assert(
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
    expect(replaceValues(text, { STATE: 'existing' })).toBe(text.replace('"new"', '"existing"'));
  });

  it.each(['STATE=new   \n', 'STATE= new\t\nB=1', 'STATE=new', "STATE='n'ew # x  \r\n", 'STATE=new\\\n  \n'])(
    'replacing the value in %j keeps the surrounding whitespace',
    (text) => {
      const edited = replaceValues(text, { STATE: 'existing' });
      expect(edited).toBe(text.replace(/(?<==\s*)[^\s=].*?(?=\s*$)/ms, '"existing"'));
    },
  );

  it('replacing a value in arbitrary text changes only that variable', () => {
    fc.assert(
      fc.property(trickyText, trickyText, (before, after) => {
        const text = `${before}\nSTATE="new"\n${after}`;
        const old = parseEnvFile(text);
        fc.pre(old.values.has('STATE'));
        const edited = replaceValues(text, { STATE: 'existing' });
        const now = parseEnvFile(edited);
        expect(Object.fromEntries(now.values)).toEqual({
          ...Object.fromEntries(old.values),
          STATE: 'existing',
        });
        expect(outsideOf('STATE', edited)).toEqual(outsideOf('STATE', text));
      }),
      { numRuns: 2_000 },
    );
  });

  it('replacing an unassigned variable fails, even if a comment mentions it', () => {
    expect(() => replaceValues('#STATE=new\nA=1\n', { STATE: 'existing' })).toThrow(/missing.*STATE/);
  });
});

/** Returns the parts of the text that surround a variable's values. */
function outsideOf(key: string, text: string): string[] {
  const pieces: string[] = [];
  let kept = 0;
  for (const line of parseEnvFile(text).lines) {
    if (line.kind !== 'assignment' || line.key !== key) continue;
    pieces.push(text.slice(kept, line.start));
    kept = line.end;
  }
  return [...pieces, text.slice(kept)];
}

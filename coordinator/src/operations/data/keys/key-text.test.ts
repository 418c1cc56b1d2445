import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { formatKey, parseEscapedKey } from './key-text.js';

it.each<[string, Uint8Array, string]>([
  ['a path', Buffer.from('/kubernetes.io/pods/ä'), '/kubernetes.io/pods/ä'],
  ['non-text bytes', Uint8Array.of(0x61, 0xff, 0x00), 'a\\xff\\x00'],
  ['a line feed', Buffer.from('a\nb'), 'a\\x0ab'],
  ['a backslash', Buffer.from('a\\xff'), 'a\\\\xff'],
  ['a right-to-left override', Buffer.from('a\u202eb'), 'a\\xe2\\x80\\xaeb'],
])('a key with %s is printed as readable text that parses back', (_name, key, text) => {
  expect(formatKey(key)).toBe(text);
  expect([...parseEscapedKey(text)]).toEqual([...key]);
});

it('every key round-trips through its text form', async () => {
  const keys = fc.oneof(
    fc.uint8Array(),
    fc
      .string({ unit: fc.constantFrom('a', '\\', 'x', 'ä', '\n', '\u{10ffff}', '\ufeff') })
      .map((text) => Buffer.from(text)),
  );
  await fc.assert(
    fc.property(keys, (key) => {
      expect([...parseEscapedKey(formatKey(key))]).toEqual([...key]);
    }),
  );
});

it.each(['a\\', '\\q', '\\x4', '\\xzz'])('the invalid escape in %s is rejected', (text) => {
  expect(() => parseEscapedKey(text)).toThrow('backslash');
});

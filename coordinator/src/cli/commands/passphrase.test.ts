import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../../operations/recovery/testing/test-state.js';
import { readOldFormatPassphrase, readPassphrase } from './passphrase.js';

const passphrase = 'süße Passphrase';

function fileWith(bytes: Buffer): string {
  const file = join(temporaryDirectory(), 'passphrase');
  writeFileSync(file, bytes);
  return file;
}

test.each([
  ['UTF-8', Buffer.from(`${passphrase}\n`)],
  ['a byte order mark and CRLF', Buffer.from(`\ufeff${passphrase}\r\n`)],
  ['UTF-16', Buffer.from(`\ufeff${passphrase}\r\n`, 'utf16le')],
  ['Latin-1 in a later line', Buffer.concat([Buffer.from(`${passphrase}\n`), Buffer.from('für', 'latin1')])],
])('a file with %s gives the passphrase as it would be typed', async (_, bytes) => {
  expect(await readPassphrase(fileWith(bytes), { confirm: true })).toBe(passphrase);
});

test.each([
  ['invalid UTF-8', Buffer.from(passphrase, 'latin1')],
  ['binary or not UTF-8', Buffer.from(passphrase, 'utf16le')],
  ['first line is empty', Buffer.from(`\n${passphrase}`)],
])('a file is refused with the cause: %s', async (cause, bytes) => {
  await expect(readPassphrase(fileWith(bytes), { confirm: true })).rejects.toThrow(cause);
});

test('the undecoded line is offered for an earlier export only if it can differ', async () => {
  expect(await readOldFormatPassphrase(fileWith(Buffer.from(passphrase)))).toBeUndefined();
  const marked = `\ufeff${passphrase}`;
  expect(await readOldFormatPassphrase(fileWith(Buffer.from(`${marked}\n`)))).toBe(marked);
});

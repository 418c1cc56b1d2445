import { createInterface } from 'node:readline/promises';
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { promptOnTerminal } from './terminal.js';

function answerTo(keys: string | undefined): Promise<string> {
  const input = new PassThrough();
  const response = promptOnTerminal(
    createInterface({ input, output: new PassThrough(), terminal: true }),
    '?',
  );
  if (keys === undefined) input.end();
  else input.write(keys);
  return response;
}

it('a terminal prompt returns the typed line', async () => {
  expect(await answerTo('yes\r')).toBe('yes');
});

it.each([
  ['Ctrl-C', '\u0003'],
  ['Ctrl-D', '\u0004'],
  ['a hangup', undefined],
  ['Ctrl-C after a letter', 'y\u0003'],
])('%s at a terminal prompt exits with code 130', async (_name, keys) => {
  await expect(answerTo(keys)).rejects.toMatchObject({ exitCode: 130 });
});

import { expect, it } from 'vitest';
import { isConfirmedByFlags, promptForConfirmation } from './confirm.js';

const simple = { question: 'Continue?' };
const named = { question: 'Delete?', name: 'prod-eu' };
const typing = (answer: string) => ({ show() {}, prompt: async () => answer });

it.each(['', 'prod', 'eu', 'prod-eu2', 'preprod-eu', 'PROD-EU', 'yes'])(
  '%j is not accepted as the name of the cluster prod-eu',
  async (name) => {
    expect(() => isConfirmedByFlags(named, { yes: true, confirm: name })).toThrow('is not the name');
    await expect(promptForConfirmation(named, typing(name))).rejects.toThrow('is not the name');
  },
);

it('a destructive change skips the prompt only with the cluster name', () => {
  expect(isConfirmedByFlags(named, { yes: true, confirm: 'prod-eu' })).toBe(true);
  expect(isConfirmedByFlags(named, { confirm: 'prod-eu' })).toBe(true);
  expect(isConfirmedByFlags(named, {})).toBe(false);
  expect(() => isConfirmedByFlags(named, { yes: true })).toThrow('requires the cluster name');
});

it('any other change skips the prompt only with --yes', () => {
  expect(isConfirmedByFlags(simple, { yes: true })).toBe(true);
  expect(isConfirmedByFlags(simple, { confirm: 'prod-eu' })).toBe(false);
});

it.each([
  ['y', true],
  [' YES ', true],
  ['nay', false],
  ['yes?', false],
  ['', false],
])('the answer %j confirms a change: %s', async (answer, expected) => {
  expect(await promptForConfirmation(simple, typing(answer))).toBe(expected);
});

it('nothing is confirmed without a terminal', async () => {
  await expect(promptForConfirmation(simple, { show() {}, prompt: undefined })).rejects.toThrow(
    'no terminal',
  );
});
it('the cluster name also confirms a yes/no question, but an empty or wrong one does not', () => {
  const question = { question: 'Apply?', cluster: 'prod' };
  expect(isConfirmedByFlags(question, { confirm: 'prod' })).toBe(true);
  expect(isConfirmedByFlags(question, { yes: true })).toBe(true);
  for (const confirm of ['', 'staging'])
    expect(() => isConfirmedByFlags(question, { confirm })).toThrow('is not the name');
});

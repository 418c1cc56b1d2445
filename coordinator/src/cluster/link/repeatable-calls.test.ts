import { expect, it } from 'vitest';
import { isRepeatable } from './repeatable-calls.js';

it.each([
  ['adopt.take', {}, false],
  ['defrag.offline', { dryRun: false }, false],
  ['member.remove', { dryRun: false }, false],
  ['member.replace', { dryRun: false }, false],
  ['member.replace', { dryRun: true }, true],
  ['pki.replace', { rollBack: false }, false],
  ['pki.replace', { rollBack: true }, true],
] as const)('after a lost response, %s with %j is repeated: %s', (method, params, expected) => {
  expect(isRepeatable(method, params as never)).toBe(expected);
});

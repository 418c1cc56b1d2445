import { expect, it } from 'vitest';
import { noKeysFailure } from './restore-failures.js';

const advice = (prefix: string) =>
  String(noKeysFailure({ prefix, source: { revision: '7' }, overwrite: true }).parts.next);

it.each([
  ['/app/*', '/app/'],
  ['/app/usrs/', '/app/'],
  ['/ap/', '/'],
  ['app/', '/'],
])('if the source has no keys under %s, a dry run with %s is suggested', (prefix, parent) => {
  expect(advice(prefix)).toContain(` data restore ${parent} --revision 7 --dry-run `);
});

it('the prefix that has just failed is not suggested again', () => {
  expect(advice('/')).not.toContain('data restore');
});

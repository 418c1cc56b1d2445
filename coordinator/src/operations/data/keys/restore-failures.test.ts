import { expect, it } from 'vitest';
import { noKeysFailure } from './restore-failures.js';
import { fullRestoreCommand } from './restore-request.js';

const advice = (prefix: string) =>
  String(noKeysFailure({ prefix, source: { revision: '7' }, overwrite: true }).parts.next);

it.each([
  ['/app/*', '/app/'],
  ['/app/usrs/', '/app/'],
  ['/ap/', '/'],
  ['app/', '/'],
])(
  'if the restore source has no keys under %s, the error suggests a dry run with the broader prefix %s',
  (prefix, parent) => {
    expect(advice(prefix)).toContain(` data restore ${parent} --revision 7 --dry-run `);
  },
);

it('if the restore source has no keys under /, the error does not suggest another data restore command', () => {
  expect(advice('/')).not.toContain('data restore');
});

it('advice keeps --exact for the key, and omits it for the broader prefix', () => {
  const request = { prefix: '/app/a', exact: true, source: { revision: '7' }, overwrite: true };
  expect(fullRestoreCommand(request)).toContain(' /app/a --exact --revision 7 --overwrite');
  expect(noKeysFailure(request).parts.next).toContain(' /app/ --revision 7 --dry-run');
});

import { afterEach, expect, it } from 'vitest';
import { withUnmet } from '../view.js';
import { setCommandArgs } from './suggested-commands.js';
import { refuseHarm, warningText } from './warning.js';

const harm = { what: 'db1 would lose etcd', where: ['10.0.0.9'], next: 'restart db1' };
const override = { flag: '--disconnect-clients', isGiven: false, effect: 'disconnects it' };

afterEach(() => setCommandArgs([]));

it('refuses a harm with the safe step first, and then the typed command with its override', () => {
  setCommandArgs(['apply', '-f', 'my cluster.yaml', '--yes']);
  expect(() => refuseHarm(harm, override)).toThrow(
    expect.objectContaining({
      exitCode: 6,
      parts: expect.objectContaining({
        next: expect.stringMatching(
          /^restart db1\nor: \S*coordinator\S* apply -f 'my cluster.yaml' --disconnect-clients {3}# disconnects it$/,
        ),
      }),
    }),
  );
});

it('still names a harm that the operator has accepted', () => {
  const shown = refuseHarm(harm, { ...override, isGiven: true });
  expect(shown).toBe('warning: db1 would lose etcd\n  10.0.0.9');
  expect(warningText(shown)).toBe('db1 would lose etcd\n  10.0.0.9');
});

it('exits with 3 if a command leaves its purpose unmet, unless it has already failed', () => {
  const view = { document: undefined, table: undefined, notes: ['a note'] };
  expect(withUnmet(view, [])).toBe(view);
  expect(withUnmet(view, ['etcd2 was skipped'])).toMatchObject({
    exit: 'degraded',
    notes: ['warning: etcd2 was skipped', 'a note'],
  });
  expect(withUnmet({ ...view, exit: 'noQuorum' }, ['etcd2 was skipped']).exit).toBe('noQuorum');
});

import { afterEach, expect, it } from 'vitest';
import { setCommandArgs } from '../../base/advice/coordinator.js';
import { requireReport } from '../../operations/recover/plan/refuse-recovery.js';
import { noRecoveryView } from './recovery-refusal.js';

afterEach(() => setCommandArgs([]));

it('silent nodes are to be given up beside those that were given up already', () => {
  setCommandArgs(['recover', '--give-up', 'n2', '--from', 'n0', '--dry-run']);
  const seen = { candidates: [], empty: [], silent: [], voters: [] };
  const { notes } = noRecoveryView('c1', { kind: 'silent', missing: ['n3', 'n4'], enough: false, ...seen });
  expect(notes?.[0]).toMatch(/: coordinator recover --give-up n2 --from n0 --give-up n3 --give-up n4$/);
});

it('a survivor that is none is not followed by names between which a shell sees pipes', () => {
  const plan = { kind: 'noSuchSurvivor', from: 'n2', survivors: ['n0', 'n1'] } as const;
  expect(() => requireReport('c1', plan)).toThrow(
    expect.objectContaining({
      parts: expect.objectContaining({ next: 'coordinator recover --from NODE   # one of n0, n1' }),
    }),
  );
});

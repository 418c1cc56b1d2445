import { expect, test } from 'vitest';
import { decideRestoreStart, type InterruptedRestore, type RestoreAttempt } from './rerun.js';

const interrupted = (kind = 'restore') =>
  ({
    record: {
      underWay: { kind: 'restore', snapshot: { sha256: 'edited' } },
      edited: { originalSha256: 'same' },
    },
    operation: { id: '1', kind, title: 'a restore', resume: 'resume', canUndo: true },
    options: { alias: 'latest', exact: false },
  }) as InterruptedRestore;
const snapshot = (sha256: string) => ({ snapshot: { name: 'a.db', sha256 } });
const decide = (attempt: Partial<RestoreAttempt>, facts = interrupted()) =>
  decideRestoreStart(facts, { dryRun: false, exact: false, ...attempt });

test('a restore resumes if it has the same alias or snapshot, but a dry run never does', () => {
  expect([decide({ alias: 'latest' }), decide(snapshot('same'))]).toEqual(['resume', 'resume']);
  expect(decide({ alias: 'latest', dryRun: true })).toBe('begin');
});

test('a restore begins if nothing was interrupted, or while its snapshot is unknown', () => {
  expect(decide(snapshot('other'), { record: undefined, operation: undefined, options: {} })).toBe('begin');
  expect(decide({ alias: 's3:latest' })).toBe('begin');
});

test("another snapshot or --exact is refused, unless the interrupted operation restores the members' own data", () => {
  expect(() => decide(snapshot('other'))).toThrow('has not finished');
  expect(() => decide({ alias: 'latest', exact: true })).toThrow('without --exact');
  expect(decide(snapshot('other'), interrupted('recover'))).toBe('begin');
});

test('a restore that was started with --restore-users does not resume without it', () => {
  const facts = { ...interrupted(), options: { alias: 'latest', restoreUsers: true } };
  expect(() => decide({ alias: 'latest' }, facts)).toThrow('with --restore-users');
  expect(decide({ alias: 'latest', restoreUsers: true }, facts)).toBe('resume');
});

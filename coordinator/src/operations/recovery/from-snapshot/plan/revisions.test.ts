import { describe, expect, it } from 'vitest';
import {
  countChangesSinceSnapshot,
  currentRevisionHistory,
  requiredRevisionBump,
  revisionHistoryAfterRestore,
} from './revisions.js';

const billion = 1_000_000_000;

describe('revisions across restores', () => {
  it('each repeated restore continues above the highest revision of any member', () => {
    let revisions = currentRevisionHistory(['1437', '1436'], undefined, 0);
    let highest = 1437;
    for (let restores = 0; restores < 3; restores += 1) {
      const bump = requiredRevisionBump(revisions.highest, '1400');
      expect(1400 + bump).toBeGreaterThan(highest);
      highest = 1400 + bump + 20;
      revisions = currentRevisionHistory(
        [String(highest)],
        revisionHistoryAfterRestore(revisions, '1400', bump),
        1,
      );
    }
  });

  it('the highest revision is remembered after the members go back to a lower one', () => {
    const remembered = { highest: String(3 * billion), raises: [] };
    expect(currentRevisionHistory(['1437'], remembered, 1).highest).toBe(String(3 * billion));
  });

  it("if no member reports a revision, the next restore still continues above the previous restore's revision bump", () => {
    const first = revisionHistoryAfterRestore(
      currentRevisionHistory(['1437'], undefined, 0),
      '1400',
      billion,
    );
    const { highest } = currentRevisionHistory([], first, 1);
    // Clients have seen a few thousand writes since that restore.
    expect(1400 + requiredRevisionBump(highest, '1400')).toBeGreaterThan(1400 + billion + 5_000);
  });

  it('lost revisions count writes, not the revisions that a restore skipped', () => {
    const first = revisionHistoryAfterRestore(currentRevisionHistory(['600'], undefined, 0), '500', billion);
    expect(first.raises).toEqual([{ from: '500', to: String(billion + 500) }]);
    const now = String(billion + 1070);
    // Compare with the restored snapshot, an older snapshot, and a snapshot saved after the restore.
    expect(countChangesSinceSnapshot(now, '500', first)).toBe(570n);
    expect(countChangesSinceSnapshot(now, '430', first)).toBe(640n);
    expect(countChangesSinceSnapshot(now, String(billion + 1000), first)).toBe(70n);
    // A snapshot of the previous cluster, containing writes that the current data lacks.
    expect(countChangesSinceSnapshot(now, '590', first)).toBe(570n);
  });

  it('lost revisions are counted correctly after a restore is undone', () => {
    let revisions = currentRevisionHistory(['12'], undefined, 0);
    let now = 12n;
    /** Simulates restoring a snapshot at revision `from`, followed by 10 writes. */
    const restore = (from: bigint) => {
      const bump = requiredRevisionBump(revisions.highest, String(from));
      now = from + BigInt(bump) + 10n;
      revisions = currentRevisionHistory(
        [String(now)],
        revisionHistoryAfterRestore(revisions, String(from), bump),
        1,
      );
    };
    restore(10n);
    const first = now;
    restore(10n);
    restore(first);
    expect(countChangesSinceSnapshot(String(now), '10', revisions)).toBe(20n);
    expect(countChangesSinceSnapshot(String(now), '7', revisions)).toBe(23n);
  });

  it('the bump of a restore is inferred if it was not recorded', () => {
    const revisions = currentRevisionHistory([String(billion + 1140)], undefined, 1);
    expect(BigInt(revisions.highest)).toBeGreaterThan(BigInt(2 * billion));
    expect(countChangesSinceSnapshot(String(billion + 1140), '570', revisions)).toBe(570n);
  });
});

it('a restore that reuses revisions records that, and forgets the later bumps', () => {
  const raises = [
    { from: '10', to: '100' },
    { from: '110', to: '200' },
  ];
  expect(revisionHistoryAfterRestore({ highest: '210', raises }, '100', 0)).toEqual({
    highest: '210',
    raises: [raises[0]],
    repeated: true,
  });
  expect(revisionHistoryAfterRestore({ highest: '210', raises }, '210', 0).repeated).toBe(true);
});

/** A sample of `npm run bench -- lost-writes`, which measures the share of flagged files. */

import { expect, test } from 'vitest';
import { defaultEtcdVersion, etcdBinaries } from '../../support/etcd-binaries.js';
import { isFlagged, runLostWrites } from './lost-writes.js';

test('databases that lost writes are flagged, and no sound one is', async () => {
  const { trials, originals } = await runLostWrites(etcdBinaries(defaultEtcdVersion), 'sample', 18);
  const sound = [...originals, ...trials.filter(({ isIntact }) => isIntact).map(({ verdict }) => verdict)];
  for (const verdict of sound) expect(verdict).toEqual({ kind: 'sound', warnings: [] });
  const harmful = trials.filter(({ outcome, isIntact }) => outcome !== 'sameKeys' && !isIntact);
  // A stale part of a value can pass every rule, so a small sample cannot require the measured share.
  expect(harmful.filter(({ verdict }) => isFlagged(verdict)).length).toBeGreaterThan(harmful.length / 2);
});

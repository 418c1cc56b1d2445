/** A sample of `npm run bench -- salvage`, which reports the counts. */

import { expect, test } from 'vitest';
import { etcdBinaries, rotatingEtcdVersion } from '../support/etcd-binaries.js';
import { runSalvageTrials } from '../worlds/damage/salvage/salvage-trials.js';

const binaries = etcdBinaries(rotatingEtcdVersion('3.7.5', '3.6.18', '3.5.37', '3.4.23'));

if (binaries.version >= '3.4')
  test('generated damage is salvaged exactly with an older snapshot, and repaired without one', async () => {
    const faults = ['zeroedMetaPages', 'lostWrites', 'zeroedPage', 'truncatedFile'] as const;
    const damages = faults.map((fault) => ({ fault, isStarted: false }));
    for await (const trial of runSalvageTrials({
      binaries,
      workload: 'kubernetes',
      seed: 'sample',
      damages,
    })) {
      const { fault, withSnapshot, withoutSnapshot } = trial;
      const report = JSON.stringify(trial);
      expect(withSnapshot.verdict, report).toBe('exact');
      // The other outcomes depend on which pages the damage hits.
      expect(['exact', 'wrongButExact'], report).not.toContain(withoutSnapshot.verdict);
      if (fault !== 'zeroedMetaPages') continue;
      expect(withoutSnapshot, report).toMatchObject({
        returned: withoutSnapshot.keys,
        renumbered: 0,
        wrong: 0,
      });
      expect(withoutSnapshot.detail).toMatch(/^repaired/);
      expect(trial.etcdutl.verdict).toBe('fails');
    }
  });

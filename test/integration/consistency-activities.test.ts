/** Each activity of `npm run test:consistency`, and the checker's own Go tests. */
import { describe, test } from 'vitest';
import { consistencyMsMax, expectConsistentHistory } from '../support/consistency.js';
import { expectExit, repoRoot, runProgram } from '../support/index.js';
import { needs } from '../tools/needs.js';

const activities = [
  ['faults', '3.7.5', 'etcd'],
  ['settings', '3.6.18', 'kubernetes'],
  ['moves', '3.5.37', 'etcd'],
  ['members', '3.7.5', 'kubernetes'],
  ['versions', '3.5.37', 'etcd'],
  ['faults', '3.5.37', 'kubernetes'],
] as const;

describe.runIf(needs('etcd 3.5.37', 'etcd 3.6.18', 'etcd 3.7.5'))(
  'the consistency checker',
  { timeout: consistencyMsMax },
  () => {
    test('parses a log in which a lock was contended and renewed', async () => {
      const env = {
        ...process.env,
        GOTOOLCHAIN: 'local',
        GOFLAGS: '-mod=readonly',
        GOWORK: 'off',
        CGO_ENABLED: '0',
      };
      const args = ['-C', `${repoRoot}/test/consistency`, 'test', '-trimpath', '-vet=off', '.'];
      expectExit(await runProgram('go', args, { env, timeoutMs: consistencyMsMax }), 0);
    });

    test.each(activities)(
      'finds no violation during %s on etcd %s, with %s traffic',
      expectConsistentHistory,
    );
  },
);

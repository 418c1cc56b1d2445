/** One complete activity of `npm run test:consistency` per rotation, and the checker's own Go tests. */
import { describe, test } from 'vitest';
import { consistencyMsMax, expectConsistentHistory } from '../support/consistency.js';
import { expectExit, repoRoot, runProgram } from '../support/index.js';
import { rotatingVariant } from '../support/rotation.js';
import { needs } from '../tools/needs.js';

const [during, etcd] = rotatingVariant([
  ['faults', '3.7.5'],
  ['settings', '3.6.18'],
  ['moves', '3.5.37'],
  ['members', '3.7.5'],
  ['versions', '3.5.37'],
  ['faults', '3.5.37'],
] as const);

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

    test(`finds no violation during ${during} on etcd ${etcd}`, () => expectConsistentHistory(during, etcd));
  },
);

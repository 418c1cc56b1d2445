/** Runs `npm run test:consistency` from a test, with this rotation's seed. */
import { expect } from 'vitest';
import type { EtcdVersion } from './etcd-binaries.js';
import { expectExit } from './expectations.js';
import { repoRoot, runProgram } from './programs.js';
import { testRotation } from './rotation.js';

/** The first run compiles etcd's test packages. */
export const consistencyMsMax = 1_200_000;

export async function expectConsistentHistory(
  during: string,
  etcd: EtcdVersion,
  traffic: 'etcd' | 'kubernetes',
): Promise<void> {
  const options = ['--during', during, '--etcd', etcd, '--traffic', traffic, '--seed', String(testRotation)];
  const outcome = await runProgram(
    process.execPath,
    [`${repoRoot}/scripts/test-consistency.mjs`, ...options],
    {
      env: { ...process.env, ETCD_AGENT_TEST_CONSISTENCY_NAME: `consistency-${during}` },
      timeoutMs: consistencyMsMax,
    },
  );
  expectExit(outcome, 0);
  expect(outcome.stdout).toMatch(/strict serializability +Success/);
}

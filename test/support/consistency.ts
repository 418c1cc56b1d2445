/** Runs `npm run test:consistency` from a test, with this rotation's seed. */
import { expect } from 'vitest';
import type { EtcdVersion } from './etcd-binaries.js';
import { expectExit } from './expectations.js';
import { root, runProgram } from './programs.js';
import { rotating, rotation } from './rotation.js';

/** The first run compiles etcd's test packages. */
export const consistencyMsMax = 1_200_000;

export async function expectConsistentHistory(during: string, etcd: EtcdVersion): Promise<void> {
  const traffic = rotating(['etcd', 'kubernetes']);
  const options = ['--during', during, '--etcd', etcd, '--traffic', traffic, '--seed', String(rotation)];
  const outcome = await runProgram(process.execPath, [`${root}/scripts/test-consistency.mjs`, ...options], {
    env: { ...process.env, ETCD_AGENT_TEST_CONSISTENCY_NAME: `consistency-${during}` },
    timeoutMs: consistencyMsMax,
  });
  expectExit(outcome, 0);
  expect(outcome.stdout).toMatch(/strict serializability +Success/);
}

/** Runs `npm run test:consistency` with each activity, on a rotating etcd version and traffic pattern. */
import { expect, test } from 'vitest';
import { describeOutcome, etcdVersions, root, runProgram } from '../support/index.js';
import { rotating, rotation } from '../support/rotation.js';

const versions = ['3.7.5', '3.6.18', '3.5.37'] as const;
const traffic = rotating(['etcd', 'kubernetes']);
/** The first run compiles etcd's test packages. */
const timeoutMs = 1_200_000;

if (!versions.every((version) => etcdVersions.includes(version)))
  test.skip('consistency checks (not run here: Go could not build etcd)');
else {
  test('the judge parses a log in which a lock was contended and renewed', {
    timeout: timeoutMs,
  }, async () => {
    const go = { GOTOOLCHAIN: 'local', GOFLAGS: '-mod=readonly', GOWORK: 'off', CGO_ENABLED: '0' };
    const args = ['-C', `${root}/test/consistency`, 'test', '-trimpath', '-vet=off', '.'];
    const outcome = await runProgram('go', args, {
      env: { ...(process.env as Record<string, string>), ...go },
      timeoutMs,
    });
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
  });

  test.each(['faults', 'settings', 'moves', 'members', 'versions'])(
    `the client history is strictly serializable and watches miss no event during %s (${traffic} traffic)`,
    { timeout: timeoutMs + 60_000 },
    async (during) => {
      const etcd = during === 'versions' ? '3.5.37' : rotating(versions);
      const options = ['--during', during, '--etcd', etcd, '--traffic', traffic, '--seed', String(rotation)];
      const outcome = await runProgram(
        process.execPath,
        [`${root}/scripts/test-consistency.mjs`, ...options],
        {
          env: process.env as Record<string, string>,
          timeoutMs,
        },
      );
      expect(outcome.code, describeOutcome(outcome)).toBe(0);
      expect(outcome.stdout).toMatch(/strict serializability +Success/);
    },
  );
}

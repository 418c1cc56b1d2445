/** Fixed seeds of the certificate modes of the careless operator test. */
import { afterAll, expect, test } from 'vitest';
import { rotatingEtcd } from '../support/index.js';
import { HierarchyRunner } from '../worlds/careless/certificates/run-hierarchies.js';
import { runSeed, versionOfSeed } from '../worlds/careless/run-seed.js';

const runner = new HierarchyRunner();
afterAll(() => runner.close());

// Three ordinary hierarchies, a serverAuth-only root and a SHA-1 signature.
test.each([3, 12, 15, 34, 85])(
  'a randomly generated CA hierarchy (seed %i) either works for all clients or is refused',
  async (seed) => {
    const { failure } = await runner.run(seed, rotatingEtcd(versionOfSeed(2)));
    if (failure !== undefined) expect.fail(failure);
  },
);

test('random certificate commands lock no client out', { timeout: 900_000 }, async () => {
  const { failure } = await runSeed({
    mode: 'certificates',
    seed: 1,
    commands: 4,
    version: rotatingEtcd(versionOfSeed(1)),
  });
  if (failure !== undefined) expect.fail(failure);
});

/** Fixed seeds of the careless operator test. `npm run test:careless` runs any others. */

import { afterAll, expect, test } from 'vitest';
import { requestedEtcdVersionOr, rotatingEtcdVersion } from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import { CaHierarchyRunner } from '../worlds/careless/certificates/run-hierarchies.js';
import { runSeed, versionOfSeed } from '../worlds/careless/run-seed.js';

const seeds = rotatingSample([1, 2, 3, 4], 4).map((seed) => ({
  seed,
  commands: 3,
  version: requestedEtcdVersionOr(versionOfSeed(seed)),
}));

test.each(seeds)(
  'a cluster on etcd $version survives a random sequence of careless operator commands (seed $seed)',
  { timeout: 900_000 },
  async (options) => {
    const { failure } = await runSeed(options);
    if (failure !== undefined) expect.fail(failure);
  },
);

const runner = new CaHierarchyRunner();
afterAll(() => runner.close());

// Seeds 34 and 85 generate a serverAuth-only root and a SHA-1 signature. The other hierarchies are ordinary.
test.each(rotatingSample([34, 85, 15, 3, 12, 15], 6))(
  'a randomly generated CA hierarchy (seed %i) either works for all clients or is refused',
  async (seed) => {
    const { failure } = await runner.run(seed, rotatingEtcdVersion(versionOfSeed(2)));
    if (failure !== undefined) expect.fail(failure);
  },
);

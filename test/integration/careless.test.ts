/** Fixed seeds of the careless operator test. `npm run test:careless` runs any others. */

import { expect, test } from 'vitest';
import { requestedOr } from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import { runSeed, versionOfSeed } from '../worlds/careless/run-seed.js';

const seeds = rotatingSample([1, 2, 3, 4], 2).map((seed) => ({
  seed,
  commands: 6,
  version: requestedOr(versionOfSeed(seed)),
}));

test.each(seeds)(
  'a cluster on etcd $version survives a random sequence of careless operator commands (seed $seed)',
  { timeout: 900_000 },
  async (options) => {
    const { failure } = await runSeed(options);
    if (failure !== undefined) expect.fail(failure);
  },
);

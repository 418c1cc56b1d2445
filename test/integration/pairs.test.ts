/** A sample of the generated pairs of faults. `npm run test:pairs` runs any others. */
import { test } from 'vitest';
import { askedOr } from '../support/index.js';
import { runRealPair } from '../worlds/pairs/run-real-pair.js';
import { pairs } from '../worlds/pairs/tables.js';

test.each([
  ['interrupted-restore+host-dead', '3.7.5'],
  ['paused-healing+host-dead@other', '3.5.30'],
  ['nospace+host-dead', '3.5.16'],
  ['interrupted-rotation+stale-state', '3.5.30'],
] as const)('the agents or the printed commands end %s', async (name, version) => {
  await runRealPair(pairs.find((pair) => pair.name === name)!, askedOr(version));
});

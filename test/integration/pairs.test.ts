/** Fault pairs that run in every rotation. pairs-rotating.test.ts covers the whole table. */
import { test } from 'vitest';
import { rotatingEtcd } from '../support/index.js';
import { runRealPair } from '../worlds/pairs/run-real-pair.js';
import { pairs } from '../worlds/pairs/tables.js';

test.each([
  'interrupted-restore+host-dead',
  'paused-healing+host-dead@other',
  'nospace+host-dead',
  'interrupted-rotation+stale-state',
])(
  'the agents, or the commands that the CLI suggests, recover the cluster from two simultaneous faults: %s',
  async (name) => {
    await runRealPair(pairs.find((pair) => pair.name === name)!, rotatingEtcd('3.7.5'));
  },
);

/** Three fault pairs on the rotation's etcd version. pairs-generated.test.ts covers every kind of fault. */
import { test } from 'vitest';
import { rotatingEtcdVersion } from '../support/index.js';
import { runRealFaultPair } from '../worlds/pairs/run-real-pair.js';
import { faultPairs } from '../worlds/pairs/tables.js';

test.each([
  'interrupted-restore+host-dead',
  'paused-healing+host-dead@other',
  'interrupted-rotation+stale-state',
])(
  'the agents, or the commands that the CLI suggests, recover the cluster from two simultaneous faults: %s',
  async (name) => {
    await runRealFaultPair(faultPairs.find((pair) => pair.name === name)!, rotatingEtcdVersion('3.7.5'));
  },
);

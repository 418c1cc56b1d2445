/** Each rotation runs one of three fault pairs. pairs-rotating.test.ts samples the whole table. */
import { test } from 'vitest';
import { rotatingEtcdVersion } from '../support/index.js';
import { rotatingSample } from '../support/rotation.js';
import { runRealFaultPair } from '../worlds/pairs/run-real-pair.js';
import { faultPairs } from '../worlds/pairs/tables.js';

test.each(
  rotatingSample(
    ['interrupted-restore+host-dead', 'paused-healing+host-dead@other', 'interrupted-rotation+stale-state'],
    3,
  ),
)(
  'the agents, or the commands that the CLI suggests, recover the cluster from two simultaneous faults: %s',
  async (name) => {
    await runRealFaultPair(faultPairs.find((pair) => pair.name === name)!, rotatingEtcdVersion('3.7.5'));
  },
);

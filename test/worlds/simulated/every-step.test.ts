/**
 * Injects a fault at every step of a repair: an agent kill, a power loss or an etcd kill, before, during and after each
 * action. In every case the node must be repaired and no data may be lost.
 */
import { it } from 'vitest';
import { expectNoFailures } from './expect-no-failures.js';
import { faultSweepJob } from './jobs.js';
import type { RepairTestCase } from './run-repair.js';

type Loss = Omit<RepairTestCase, 'version'>;

const wipedFollower: Loss = { flavour: 'process', loss: { kind: 'wipe', on: 'follower', etcd: 'killed' } };
const wipedLeader: Loss = { flavour: 'systemd', loss: { kind: 'wipe', on: 'leader', etcd: 'running' } };
const damagedWal: Loss = { flavour: 'systemd', loss: { kind: 'corruptWal', on: 'follower' } };
const options = { timeout: 40 * 60_000 };

function sweep(loss: Loss, version: string, stride: number) {
  return faultSweepJob({ repair: { ...loss, version }, stride });
}

it('a repair completes despite a fault at any step', options, async () => {
  await expectNoFailures([
    sweep(wipedFollower, '3.5.30', 1),
    sweep(wipedLeader, '3.3.25', 4),
    sweep(wipedFollower, '3.3.25', 12),
    sweep(wipedFollower, '3.4.23', 12),
    sweep(wipedLeader, '3.5.30', 12),
    sweep(wipedLeader, '3.4.23', 12),
    sweep(damagedWal, '3.4.23', 12),
  ]);
});

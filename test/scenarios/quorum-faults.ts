/** Scenarios in which quorum is lost or a member is unreachable. They mainly check what the agents must not do. */
import type { FaultScenario } from './scenario.js';

export const quorumScenarios: readonly FaultScenario[] = [
  {
    name: 'with two of three members wiped, no agent changes anything',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
      { atMs: 0, fault: { kind: 'wipe', on: 'secondFollower', etcd: 'killed' } },
    ],
    ends: { kind: 'quiet' },
    losesWrites: true,
  },
  {
    name: 'with one of three members wiped and one partitioned, the repair waits until the partition heals',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'silence', on: 'secondFollower' } },
      { atMs: 5_000, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
      { atMs: 180_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 180_000 },
  },
  {
    name: 'with one of five members wiped and one partitioned, the cluster recovers once the partition heals',
    nodes: 5,
    faults: [
      { atMs: 0, fault: { kind: 'silence', on: 'secondFollower' } },
      { atMs: 5_000, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
      { atMs: 180_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 180_000 },
  },
  {
    name: 'a partitioned leader is not removed, and recovers when the partition heals',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'silence', on: 'leader' } },
      { atMs: 240_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
  {
    name: 'a follower whose outbound packets are dropped is not replaced, and recovers when the partition heals',
    nodes: 3,
    faults: [
      {
        atMs: 0,
        fault: { kind: 'partition', from: ['follower'], to: ['leader', 'secondFollower'], oneWay: true },
      },
      { atMs: 120_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
  {
    name: 'no write is lost when all hosts lose power and one boots from a rolled-back disk',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 60_000, fault: { kind: 'powerCut', on: 'leader', forMs: 20_000 } },
      { atMs: 60_000, fault: { kind: 'powerCut', on: 'secondFollower', forMs: 20_000 } },
      { atMs: 60_000, fault: { kind: 'rollBack', on: 'follower' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'no write is lost when a disk is rolled back and the only up-to-date host boots last',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'copyDisk', on: 'follower' } },
      // From here on, the quorum consists of the leader and the follower.
      { atMs: 25_000, fault: { kind: 'silence', on: 'secondFollower' } },
      { atMs: 65_000, fault: { kind: 'powerCut', on: 'leader', forMs: 200_000 } },
      { atMs: 65_000, fault: { kind: 'powerCut', on: 'secondFollower', forMs: 60_000 } },
      { atMs: 65_000, fault: { kind: 'rollBack', on: 'follower' } },
      { atMs: 66_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'no write is lost when etcd crashes on rolled-back data while the only up-to-date host is down',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'silence', on: 'secondFollower' } },
      { atMs: 25_000, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 45_000, fault: { kind: 'powerCut', on: 'leader', forMs: 90_000 } },
      { atMs: 45_500, fault: { kind: 'putUnder', on: 'follower' } },
      { atMs: 46_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'no write is lost when a disk is rolled back and the up-to-date host boots soon after a stale one',
    nodes: 3,
    faults: [
      // From here on, the quorum consists of the leader and the follower, and only they know each other's log
      // positions.
      { atMs: 0, fault: { kind: 'silence', on: 'secondFollower' } },
      { atMs: 25_000, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 65_000, fault: { kind: 'powerCut', on: 'leader', forMs: 40_000 } },
      { atMs: 65_000, fault: { kind: 'powerCut', on: 'secondFollower', forMs: 5_000 } },
      { atMs: 65_000, fault: { kind: 'rollBack', on: 'follower' } },
      { atMs: 66_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'no write is lost when a disk is rolled back and both peers boot late, the stale one first',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'silence', on: 'secondFollower' } },
      { atMs: 25_000, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 65_000, fault: { kind: 'powerCut', on: 'leader', forMs: 110_000 } },
      { atMs: 65_000, fault: { kind: 'powerCut', on: 'secondFollower', forMs: 80_000 } },
      { atMs: 65_000, fault: { kind: 'rollBack', on: 'follower' } },
      { atMs: 66_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'no write is lost when a disk is rolled back and the only reachable peer was cut off from the last quorum',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'silence', on: 'secondFollower' } },
      { atMs: 25_000, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 65_000, fault: { kind: 'powerCut', on: 'leader', forMs: 50_000 } },
      { atMs: 65_000, fault: { kind: 'rollBack', on: 'follower' } },
      { atMs: 66_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'no write is lost when a disk is rolled back after its member returned while its witness was cut off',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'powerCut', on: 'follower', forMs: 40_000 } },
      { atMs: 30_000, fault: { kind: 'silence', on: 'secondFollower' } },
      { atMs: 70_000, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 120_000, fault: { kind: 'powerCut', on: 'leader', forMs: 50_000 } },
      { atMs: 120_000, fault: { kind: 'rollBack', on: 'follower' } },
      { atMs: 121_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'no write is lost when a disk is rolled back and its witness could not reach it, but the leader could',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'partition', from: ['secondFollower'], to: ['follower'], oneWay: false } },
      { atMs: 5_000, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 20_000, fault: { kind: 'silence', on: 'secondFollower' } },
      { atMs: 70_000, fault: { kind: 'powerCut', on: 'leader', forMs: 50_000 } },
      { atMs: 70_000, fault: { kind: 'rollBack', on: 'follower' } },
      { atMs: 71_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'a rolled-back member stays stopped if the disk of its witness is rolled back too',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 0, fault: { kind: 'copyDisk', on: 'secondFollower' } },
      { atMs: 60_000, fault: { kind: 'powerCut', on: 'follower', forMs: 60_000 } },
      { atMs: 61_000, fault: { kind: 'rollBack', on: 'follower' } },
      { atMs: 90_000, fault: { kind: 'powerCut', on: 'leader', forMs: 60_000 } },
      { atMs: 90_000, fault: { kind: 'rollBack', on: 'secondFollower' } },
    ],
    ends: { kind: 'quiet' },
    losesWrites: true,
  },
  {
    name: 'two rolled-back members stay stopped after the intact host has gone, and after their own reboot',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 0, fault: { kind: 'copyDisk', on: 'secondFollower' } },
      { atMs: 90_000, fault: { kind: 'rollBack', on: 'follower' } },
      { atMs: 90_000, fault: { kind: 'rollBack', on: 'secondFollower' } },
      { atMs: 130_000, fault: { kind: 'powerCut', on: 'leader', forMs: 3_600_000 } },
      { atMs: 250_000, fault: { kind: 'powerCut', on: 'follower', forMs: 5_000 } },
      { atMs: 250_000, fault: { kind: 'powerCut', on: 'secondFollower', forMs: 5_000 } },
    ],
    ends: { kind: 'quiet' },
    losesWrites: true,
  },
];

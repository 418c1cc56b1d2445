/** Scenarios in which a member's data is lost, corrupted or rolled back. */
import type { FaultScenario } from './scenario.js';

export const dataScenarios: readonly FaultScenario[] = [
  {
    name: 'a follower that is killed and wiped rejoins',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } }],
    ends: { kind: 'healed', withinMs: 60_000 },
  },
  {
    name: 'a leader that is killed and wiped rejoins',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'wipe', on: 'leader', etcd: 'killed' } }],
    ends: { kind: 'healed', withinMs: 60_000 },
  },
  {
    name: 'a leader that is wiped while running rejoins',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'wipe', on: 'leader', etcd: 'running' } }],
    ends: { kind: 'healed', withinMs: 90_000 },
  },
  {
    name: 'a follower that is wiped while running rejoins',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'running' } }],
    ends: { kind: 'healed', withinMs: 90_000 },
  },
  {
    name: 'two of five members that are wiped at once both rejoin',
    nodes: 5,
    faults: [
      { atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
      { atMs: 0, fault: { kind: 'wipe', on: 'secondFollower', etcd: 'killed' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'two of five members that are wiped two seconds apart both rejoin',
    nodes: 5,
    faults: [
      { atMs: 0, fault: { kind: 'wipe', on: 'leader', etcd: 'killed' } },
      { atMs: 2_000, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'a member with a corrupt WAL rejoins',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'corruptWal', on: 'follower' } }],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
  {
    name: 'a member whose WAL is corrupted twice rejoins both times',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'corruptWal', on: 'follower' } },
      { atMs: 120_000, fault: { kind: 'corruptWal', on: 'follower' } },
    ],
    // The first repair is less than ten minutes old, so the second waits for a cooldown.
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'a member with a truncated database rejoins',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'truncateBolt', on: 'follower' } }],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
  {
    name: 'a host that boots from a rolled-back disk rejoins without losing writes',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 60_000, fault: { kind: 'rollBack', on: 'follower' } },
    ],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
  {
    name: 'a member that is manually restarted on an older copy of its data rejoins without losing writes',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 60_000, fault: { kind: 'putBack', on: 'follower' } },
    ],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
  {
    name: 'an etcd that crashes after a data rollback rejoins as a new member without losing writes',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'copyDisk', on: 'follower' } },
      { atMs: 60_000, fault: { kind: 'putUnder', on: 'follower' } },
    ],
    ends: { kind: 'healed', withinMs: 120_000, withNewId: 'follower' },
  },
  {
    name: 'a member with diverged data rejoins, and the CORRUPT alarm is cleared',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'diverge', on: 'follower' } }],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'a member whose data diverges without an alarm is replaced after the other members restart',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'diverge', on: 'follower', silently: true } },
      { atMs: 1_000, fault: { kind: 'kill', on: 'secondFollower' } },
      { atMs: 20_000, fault: { kind: 'kill', on: 'leader' } },
    ],
    ends: { kind: 'healed', withinMs: 120_000, withNewId: 'follower' },
  },
  {
    name: 'a node with data from another cluster keeps the data and waits for an operator',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'foreignData', on: 'follower' } }],
    ends: { kind: 'waits', on: 'follower', rule: 'foreignData' },
  },
  {
    name: 'a reinstalled host replaces its previous member',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'reinstall', on: 'follower', forMs: 60_000 } }],
    ends: { kind: 'healed', withinMs: 120_000, withNewId: 'follower' },
  },
  {
    name: 'a new disk mounted on the data directory is not used until an operator accepts it',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'newDisk', on: 'follower' } }],
    ends: { kind: 'waits', on: 'follower', rule: 'newDisk' },
  },
  {
    name: 'a member rejoins on a new disk after an operator accepts the disk',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'newDisk', on: 'follower' } },
      { atMs: 30_000, fault: { kind: 'acceptDisk', on: 'follower' } },
    ],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
];

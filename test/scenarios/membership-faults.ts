/** Scenarios in which an operator changes the membership before or during a repair. */
import type { FaultScenario } from './scenario.js';

export const membershipScenarios: readonly FaultScenario[] = [
  {
    name: 'a manually removed follower rejoins after a minute',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'removeMember', on: 'follower' } }],
    ends: { kind: 'healed', withinMs: 180_000 },
  },
  {
    name: 'a manually removed leader rejoins after a minute',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'removeMember', on: 'leader' } }],
    ends: { kind: 'healed', withinMs: 180_000 },
  },
  {
    name: 'an agent that is suspended during a manual repair does not repeat the repair',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
      { atMs: 3_000, fault: { kind: 'stopAgent', on: 'follower', forMs: 180_000 } },
      { atMs: 60_000, fault: { kind: 'repairByHand', on: 'follower' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'a follower is replaced once when an operator runs member replace',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'replaceMember', on: 'follower' } }],
    ends: { kind: 'healed', withinMs: 60_000, withNewId: 'follower' },
  },
  {
    name: 'a leader transfers leadership and is replaced when an operator runs member replace',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'replaceMember', on: 'leader' } }],
    ends: { kind: 'healed', withinMs: 60_000, withNewId: 'leader' },
  },
  {
    name: 'a member entry whose host never starts is removed after 15 minutes',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'addForNobody' } }],
    ends: { kind: 'healed', withinMs: 16 * 60_000 },
  },
  {
    name: 'a member wiped while healing is paused rejoins only after the pause expires',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'pause', on: 'follower', forMs: 60_000 } },
      { atMs: 1_000, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
    ],
    ends: { kind: 'healed', withinMs: 150_000 },
  },
];

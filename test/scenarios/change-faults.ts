/** Scenarios in which an operator changes a running cluster. */
import type { FaultScenario } from './scenario.js';

const healed = { kind: 'healed', withinMs: 180_000 } as const;

export const changeScenarios: readonly FaultScenario[] = [
  {
    name: 'a change of etcd settings restarts all members, and the cluster is healthy afterwards',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'changeSettings' } }],
    ends: healed,
  },
  {
    name: 'an etcd that skips minor versions is not started when its host boots',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'exchangeEtcd', on: 'follower', to: '3.7.5' } },
      { atMs: 1_000, fault: { kind: 'powerCut', on: 'follower', forMs: 5_000 } },
    ],
    ends: { kind: 'waits', on: 'follower', rule: 'startEtcd' },
  },
  {
    name: 'the leader moves to a new address, and the cluster is healthy afterwards',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'moveNode', on: 'leader' } }],
    ends: healed,
  },
  {
    name: 'a move finishes although its member booted at the new address before the command rolled back',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'moveNode', on: 'follower' } },
      { atMs: 0, fault: { kind: 'stopAgent', on: 'leader', forMs: 55_000 } },
      { atMs: 2_000, fault: { kind: 'powerCut', on: 'follower', forMs: 3_000 } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'a wiped member is repaired while a rolled-back move has left another at its new address',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'moveNode', on: 'follower' } },
      { atMs: 11, fault: { kind: 'powerCut', on: 'follower', forMs: 10_000 } },
      { atMs: 11, fault: { kind: 'wipe', on: 'secondFollower', etcd: 'killed' } },
      { atMs: 11, fault: { kind: 'powerCut', on: 'leader', forMs: 25_000 } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'a move finishes although the member loses its configuration files as it starts',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'moveNode', on: 'follower' } },
      { atMs: 900, fault: { kind: 'loseConf', on: 'follower' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'an interrupted move is resumed while the quorum is lost',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'moveNode', on: 'follower' } },
      { atMs: 10, fault: { kind: 'killCoordinator', forMs: 20_000 } },
      { atMs: 10, fault: { kind: 'stopByHand', on: 'secondFollower' } },
      { atMs: 10, fault: { kind: 'hang', on: 'leader' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'new settings are applied although the first restart brings back the quorum during the second',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'changeSettings' } },
      { atMs: 10, fault: { kind: 'killCoordinator', forMs: 3_000 } },
      { atMs: 10, fault: { kind: 'stopByHand', on: 'secondFollower' } },
      { atMs: 10, fault: { kind: 'hang', on: 'leader' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
  {
    name: 'a node is added and a new host later replaces the leader, and the cluster is healthy afterwards',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'addNode' } },
      { atMs: 30_000, fault: { kind: 'replaceNode', on: 'leader' } },
    ],
    ends: healed,
  },
];

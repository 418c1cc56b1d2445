/** Scenarios in which etcd exits, hangs or is stopped with its data intact. It must be restarted, never replaced. */
import type { FaultScenario } from './scenario.js';

export const processScenarios: readonly FaultScenario[] = [
  {
    name: 'a killed follower is restarted',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'kill', on: 'follower' } }],
    ends: { kind: 'healed', withinMs: 20_000 },
  },
  {
    name: 'a killed leader is restarted',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'kill', on: 'leader' } }],
    ends: { kind: 'healed', withinMs: 20_000 },
  },
  {
    name: 'all members are restarted after being killed at once',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'kill', on: 'all' } }],
    ends: { kind: 'healed', withinMs: 30_000 },
  },
  {
    name: 'a hung follower is restarted',
    nodes: 3,
    faults: [{ atMs: 10_000, fault: { kind: 'hang', on: 'follower' } }],
    ends: { kind: 'healed', withinMs: 90_000 },
  },
  {
    name: 'a hung leader is restarted',
    nodes: 3,
    faults: [{ atMs: 10_000, fault: { kind: 'hang', on: 'leader' } }],
    ends: { kind: 'healed', withinMs: 90_000 },
  },
  {
    name: 'a manually stopped etcd is restarted after a delay',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'stopByHand', on: 'follower' } }],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
  {
    name: 'a deleted /etc/etcd is recreated',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'loseConf', on: 'follower' } }],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
  {
    name: 'a host that loses power for a minute recovers automatically',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'powerCut', on: 'leader', forMs: 60_000 } }],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
  {
    name: 'a host that boots without its address does not start etcd',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'loseAddress', on: 'follower', forMs: 10_000 } }],
    ends: { kind: 'waits', on: 'follower', rule: 'wrongAddress' },
  },
  {
    name: 'a host that regains its address starts etcd',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'loseAddress', on: 'follower', forMs: 10_000 } },
      { atMs: 60_000, fault: { kind: 'regainAddress', on: 'follower' } },
    ],
    ends: { kind: 'healed', withinMs: 30_000 },
  },
  {
    name: 'the cluster recovers automatically after all hosts lose power',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'powerCut', on: 'all', forMs: 30_000 } }],
    ends: { kind: 'healed', withinMs: 120_000 },
  },
  {
    name: 'a NOSPACE alarm is reported, and no member is replaced',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'raiseNospace', on: 'follower' } }],
    ends: { kind: 'waits', on: 'follower', rule: 'noSpace' },
  },
];

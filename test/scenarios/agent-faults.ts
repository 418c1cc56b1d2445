/** Scenarios in which the agent is killed or suspended during a repair. */
import type { FaultScenario } from './scenario.js';

/** Offsets that hit the phases of a repair: observation, guards, remove, quarantine, add, start and promote. */
const momentsMs = [1_200, 2_000, 2_500, 3_000, 3_500, 4_000, 5_000, 6_500, 8_000, 10_000];

export const agentScenarios: readonly FaultScenario[] = [
  ...momentsMs.map(
    (atMs): FaultScenario => ({
      name: `an agent killed ${atMs} ms after a data wipe resumes its repair`,
      nodes: 3,
      faults: [
        { atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
        { atMs, fault: { kind: 'killAgent', on: 'follower', forMs: 1_000 } },
      ],
      ends: { kind: 'healed', withinMs: 120_000 },
    }),
  ),
  ...momentsMs.map(
    (atMs): FaultScenario => ({
      name: `a host that loses power ${atMs} ms after a data wipe resumes its repair`,
      nodes: 3,
      faults: [
        { atMs: 0, fault: { kind: 'wipe', on: 'leader', etcd: 'killed' } },
        { atMs, fault: { kind: 'powerCut', on: 'leader', forMs: 15_000 } },
      ],
      ends: { kind: 'healed', withinMs: 180_000 },
    }),
  ),
  {
    name: 'an agent suspended for two minutes mid-repair resumes from the current cluster state',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
      { atMs: 2_500, fault: { kind: 'stopAgent', on: 'follower', forMs: 120_000 } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
  },
];

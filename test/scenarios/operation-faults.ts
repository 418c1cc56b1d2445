/** Scenarios in which an operator restores a snapshot or undoes a restore while faults occur. */
import type { FaultScenario, FaultTarget } from './scenario.js';

const healed = { kind: 'healed', withinMs: 180_000 } as const;

/** Ways for a node to be unavailable during a restore and well after it. */
const outages: readonly {
  readonly how: string;
  readonly faults: (on: FaultTarget) => FaultScenario['faults'];
}[] = [
  {
    how: 'powered off',
    faults: (on) => [{ atMs: 0, fault: { kind: 'powerCut', on, forMs: 40_000 } }],
  },
  {
    how: 'partitioned',
    faults: (on) => [
      { atMs: 0, fault: { kind: 'silence', on } },
      { atMs: 40_000, fault: { kind: 'mendNetwork' } },
    ],
  },
  {
    how: 'running a suspended agent',
    faults: (on) => [{ atMs: 0, fault: { kind: 'stopAgent', on, forMs: 40_000 } }],
  },
];

export const operationScenarios: readonly FaultScenario[] = [
  {
    name: 'a snapshot is restored on a healthy cluster',
    nodes: 3,
    faults: [{ atMs: 0, fault: { kind: 'restore' } }],
    ends: healed,
  },
  {
    name: 'a node that the coordinator loses after the start of a restore stops its previous etcd',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'restore' } },
      { atMs: 40, fault: { kind: 'partition', from: ['coordinator'], to: ['follower'], oneWay: false } },
      { atMs: 150_000, fault: { kind: 'mendNetwork' } },
    ],
    ends: healed,
  },
  {
    name: 'restoring a snapshot that was saved during a NOSPACE alarm leaves no active alarm',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'raiseNospace', on: 'follower' } },
      { atMs: 2_000, fault: { kind: 'restore' } },
    ],
    ends: healed,
  },
  {
    name: 'a restore right after a wipe blocks the repair, even while the coordinator is down',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
      { atMs: 900, fault: { kind: 'restore' } },
      { atMs: 960, fault: { kind: 'killCoordinator', forMs: 15_000 } },
    ],
    ends: healed,
  },
  {
    name: 'a restore that starts during a repair supersedes the repair',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'running' } },
      { atMs: 1_800, fault: { kind: 'restore' } },
    ],
    ends: healed,
  },
  ...outages.map(
    ({ how, faults }): FaultScenario => ({
      name: `a node that is ${how} during a restore serves no requests until restore --resume makes it rejoin`,
      nodes: 3,
      faults: [
        ...faults('follower'),
        { atMs: 1_000, fault: { kind: 'restore', without: ['follower'] } } as const,
        { atMs: 80_000, fault: { kind: 'resumeRestore' } } as const,
      ].sort((a, b) => a.atMs - b.atMs),
      ends: healed,
    }),
  ),
  {
    name: 'a majority excluded from a restore is fenced once it learns of it, and rejoins on restore --resume',
    nodes: 3,
    faults: [
      {
        atMs: 0,
        fault: {
          kind: 'partition',
          from: ['leader', 'coordinator'],
          to: ['follower', 'secondFollower'],
          oneWay: false,
        },
      },
      { atMs: 5_000, fault: { kind: 'restore', without: ['follower', 'secondFollower'] } },
      { atMs: 40_000, fault: { kind: 'mendNetwork' } },
      { atMs: 80_000, fault: { kind: 'resumeRestore' } },
    ],
    ends: { kind: 'healed', withinMs: 240_000 },
    needsLearners: true,
  },
  {
    name: 'with two of three members wiped, the cluster is recovered from the survivor',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
      { atMs: 0, fault: { kind: 'wipe', on: 'secondFollower', etcd: 'killed' } },
      { atMs: 20_000, fault: { kind: 'restore', from: 'leader' } },
    ],
    ends: healed,
    losesWrites: true,
  },
  {
    name: 'undoing a restore recovers every write that was acknowledged before the restore',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'restore' } },
      { atMs: 40_000, fault: { kind: 'undoRestore' } },
    ],
    ends: healed,
  },
  {
    name: 'a node that is partitioned while a restore is undone serves no requests and then rejoins',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'restore' } },
      { atMs: 40_000, fault: { kind: 'silence', on: 'follower' } },
      { atMs: 41_000, fault: { kind: 'undoRestore', without: ['follower'] } },
      { atMs: 80_000, fault: { kind: 'mendNetwork' } },
      { atMs: 120_000, fault: { kind: 'resumeRestore' } },
    ],
    ends: healed,
  },
  {
    name: 'a node that has no data when a restore excludes it joins the restored cluster',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'killAgent', on: 'follower', forMs: 40_000 } },
      { atMs: 0, fault: { kind: 'wipe', on: 'follower', etcd: 'killed' } },
      { atMs: 5_000, fault: { kind: 'restore', without: ['follower'] } },
      { atMs: 60_000, fault: { kind: 'resumeRestore' } },
    ],
    ends: healed,
  },
  {
    name: 'a node that an undo excludes in the middle of its rejoin joins the resulting cluster',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'restore', without: ['follower'] } },
      { atMs: 5_000, fault: { kind: 'killAgent', on: 'follower', forMs: 30_000 } },
      { atMs: 10_000, fault: { kind: 'undoRestore', without: ['follower'] } },
      { atMs: 60_000, fault: { kind: 'resumeRestore' } },
    ],
    ends: healed,
  },
  {
    name: 'undoing an unfinished restore leaves a healthy cluster',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'restore' } },
      { atMs: 400, fault: { kind: 'killAgent', on: 'follower', forMs: 3_000 } },
      { atMs: 600, fault: { kind: 'killCoordinator', forMs: 60_000 } },
      { atMs: 20_000, fault: { kind: 'undoRestore' } },
    ],
    ends: healed,
  },
  {
    name: 'all hosts lose power during a restore, which resumes after they boot',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'restore' } },
      { atMs: 500, fault: { kind: 'powerCut', on: 'all', forMs: 10_000 } },
    ],
    ends: healed,
  },
  {
    name: 'a restore does not quarantine data from another cluster',
    nodes: 3,
    faults: [
      { atMs: 0, fault: { kind: 'foreignData', on: 'follower' } },
      { atMs: 5_000, fault: { kind: 'restore', without: ['follower'] } },
      { atMs: 40_000, fault: { kind: 'resumeRestore' } },
    ],
    ends: { kind: 'waits', on: 'follower', rule: 'foreignData' },
  },
];

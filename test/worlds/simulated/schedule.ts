/**
 * Chooses a seed's cluster and its rounds of faults. Each round must heal before the next begins. Data is lost on no
 * more nodes than the quorum can tolerate, so healing is required. The exception is a rare last round that destroys the
 * data of a majority, after which the agents must do nothing.
 */
import type { HealingPolicy } from '@etcd-agent/protocol';
import type { Fault, FaultTarget, TimedFault } from '../../scenarios/scenario.js';
import type { SimChance } from './chance.js';
import { topologyChangeRound } from './change-round.js';
import { operationRound } from './operation-round.js';
import type { ServiceManagerKind } from './sim-services.js';

export interface FaultSchedule {
  readonly nodes: 3 | 5;
  readonly version: string;
  readonly flavour: ServiceManagerKind;
  readonly policy: Partial<HealingPolicy>;
  readonly rounds: readonly FaultRound[];
  /** The probability that an agent is killed or suspended right after an action. */
  readonly agentDanger: number;
}

export interface FaultRound {
  readonly faults: readonly TimedFault[];
  readonly ends: 'healed' | 'quiet';
  /** Agents are only suspended briefly after their actions, because the round cannot tolerate another loss. */
  readonly briefSuspensions?: true;
}

const versions = ['3.3.25', '3.4.23', '3.5.16', '3.5.30'];
/** The share of three-node clusters. Five nodes take three times as long and rarely reveal more. */
const threeShare = 0.85;
/** The faults of one round start within this time. */
const spreadMs = 12_000;
const quietShare = 0.06;
const outShare = 0.08;
/**
 * The share of rounds in which two of three members need replacing at once. These detect an agent that relies on the
 * lock alone.
 */
const twoShare = 0.3;

/** The operator activity during which a seed's faults occur. */
export type OperatorActivity = 'restores' | 'changes';

export function randomFaultSchedule(chance: SimChance, operated?: OperatorActivity): FaultSchedule {
  const nodes = chance.happens(threeShare) ? 3 : 5;
  const names = Array.from({ length: nodes }, (_, index): FaultTarget => `etcd${index}`);
  const rounds: FaultRound[] = Array.from({ length: chance.int(1, 2) }, () => {
    if (nodes === 3 && chance.happens(twoShare)) return twoOfThree(chance, names);
    const faults = chance.happens(outShare) ? oneOut(chance, names) : healableRound(chance, names);
    return { faults, ends: 'healed' };
  });
  if (chance.happens(quietShare)) rounds.push({ faults: quorumLoss(chance, names), ends: 'quiet' });
  const version = chance.pick(versions);
  const operatedRounds = {
    restores: () => operationRound(chance.stream('operation'), names),
    changes: () => topologyChangeRound(chance.stream('change'), names, version),
  };
  return {
    nodes,
    version,
    flavour: chance.happens(0.5) ? 'systemd' : 'process',
    policy: {
      // Shorter grace periods for operators exercise the same logic in a tenth of the time.
      ...(chance.happens(0.8)
        ? { stoppedMs: 10_000, removedMs: 10_000, hangUptimeMs: 15_000, orphanMs: 20_000 }
        : {}),
      holdMs: 0,
      repairsPerDayMax: 100,
    },
    rounds: operated === undefined ? rounds : [operatedRounds[operated]()],
    agentDanger: chance.happens(0.5) ? chance.between(0.02, 0.25) : 0,
  };
}

type FaultGenerator = (chance: SimChance, on: FaultTarget, atMs: number) => TimedFault[];

const at = (atMs: number, fault: Fault): TimedFault => ({ atMs, fault });

/**
 * Faults that destroy a member's data or membership. A round applies them to no more nodes than the quorum can
 * tolerate.
 */
const losses: readonly (readonly [weight: number, harm: FaultGenerator])[] = [
  [5, (_, on, ms) => [at(ms, { kind: 'wipe', on, etcd: 'killed' })]],
  [4, (_, on, ms) => [at(ms, { kind: 'wipe', on, etcd: 'running' })]],
  [2, (_, on, ms) => [at(ms, { kind: 'corruptWal', on })]],
  [2, (_, on, ms) => [at(ms, { kind: 'truncateBolt', on })]],
  [
    3,
    (chance, on, ms) => [
      at(0, { kind: 'copyDisk', on }),
      at(ms + chance.between(22_000, 40_000), { kind: 'rollBack', on }),
    ],
  ],
  [2, (_, on, ms) => [at(ms, { kind: 'removeMember', on })]],
  [1, (_, on, ms) => [at(ms, { kind: 'replaceMember', on })]],
  [
    1,
    (chance, on, ms) => [
      at(ms, { kind: 'newDisk', on }),
      at(ms + chance.between(5_000, 30_000), { kind: 'acceptDisk', on }),
    ],
  ],
  [1, (_, on, ms) => [at(ms, { kind: 'diverge', on })]],
  // Not a loss, but a hung process is restarted only while the other members have quorum.
  [2, (_, on, ms) => [at(ms, { kind: 'hang', on })]],
  [
    2,
    (chance, on, ms) => {
      const asleepMs = chance.between(40_000, 90_000);
      const stopMs = ms + chance.between(0, 8_000);
      return [
        at(ms, { kind: 'wipe', on, etcd: 'killed' }),
        at(stopMs, { kind: 'stopAgent', on, forMs: asleepMs }),
        at(stopMs + chance.between(1_000, 30_000), { kind: 'repairByHand', on }),
      ];
    },
  ],
  [
    1,
    (chance, on, ms) => [
      at(ms, { kind: 'pause', on, forMs: chance.between(5_000, 30_000) }),
      at(ms + 500, { kind: 'wipe', on, etcd: 'killed' }),
    ],
  ],
];

/** Faults that clear by themselves or with a restart. They can hit any node at any time. */
const transientFaults: readonly (readonly [weight: number, harm: FaultGenerator])[] = [
  [3, (_, on, ms) => [at(ms, { kind: 'kill', on })]],
  [1, (_, on, ms) => [at(ms, { kind: 'stopByHand', on })]],
  [2, (_, on, ms) => [at(ms, { kind: 'loseConf', on })]],
  [3, (chance, on, ms) => [at(ms, { kind: 'powerCut', on, forMs: chance.between(2_000, 30_000) })]],
  [1, (chance, _, ms) => [at(ms, { kind: 'powerCut', on: 'all', forMs: chance.between(2_000, 30_000) })]],
  [5, (chance, on, ms) => [at(ms, { kind: 'killAgent', on, forMs: chance.between(200, 10_000) })]],
  [
    4,
    (chance, on, ms) => [
      at(ms, {
        kind: 'stopAgent',
        on,
        forMs: chance.happens(0.1) ? chance.between(60_000, 180_000) : chance.between(500, 30_000),
      }),
    ],
  ],
  [
    2,
    (chance, on, ms) => [
      at(ms, { kind: 'silence', on }),
      at(ms + chance.between(1_000, 30_000), { kind: 'mendNetwork' }),
    ],
  ],
];

export function healableRound(chance: SimChance, names: readonly FaultTarget[]): TimedFault[] {
  const spare = Math.floor((names.length - 1) / 2);
  const victims = chance.shuffled(names).slice(0, chance.happens(0.15) ? 0 : chance.int(1, spare));
  const together = chance.happens(0.4);
  const faults = victims.flatMap((on) =>
    weighted(chance, losses)(chance, on, together ? 0 : chance.between(0, spreadMs)),
  );
  // A diverged member can be identified only if it is the only one, so any second one is wiped instead.
  const [, ...others] = faults.filter(({ fault }) => fault.kind === 'diverge');
  for (const each of others) {
    const { on } = each.fault as Extract<Fault, { kind: 'diverge' }>;
    faults[faults.indexOf(each)] = at(each.atMs, { kind: 'wipe', on, etcd: 'killed' });
  }
  const extra = victims.length === 0 ? chance.int(1, 4) : chance.happens(0.5) ? chance.int(1, 3) : 0;
  faults.push(...randomTransientFaults(chance, names, extra));
  if (chance.happens(0.15)) faults.push(...oneCut(chance, names));
  return faults.sort((a, b) => a.atMs - b.atMs);
}

export function randomTransientFaults(
  chance: SimChance,
  names: readonly FaultTarget[],
  count: number,
): TimedFault[] {
  return Array.from({ length: count }, () =>
    weighted(chance, transientFaults)(chance, chance.pick(names), chance.between(0, 2 * spreadMs)),
  ).flat();
}

/**
 * One node is down for a while, and another loses its data meanwhile. The cluster size determines whether the repair
 * must wait for the first.
 */
function oneOut(chance: SimChance, names: readonly FaultTarget[]): TimedFault[] {
  const [out, victim] = chance.shuffled(names);
  const forMs = chance.between(25_000, 45_000);
  const outage: TimedFault[] = chance.happens(0.5)
    ? [at(0, { kind: 'powerCut', on: out!, forMs })]
    : [at(0, { kind: 'silence', on: out! }), at(forMs, { kind: 'mendNetwork' })];
  const etcd = chance.happens(0.6) ? 'running' : 'killed';
  return [...outage, at(chance.between(6_500, 15_000), { kind: 'wipe', on: victim!, etcd } as const)].sort(
    (a, b) => a.atMs - b.atMs,
  );
}

/**
 * Two of three members lose their files but keep running. Both need replacing, and each is required for quorum while
 * the other is replaced. Sometimes an alarm is active, which makes the lock unavailable.
 */
function twoOfThree(chance: SimChance, names: readonly FaultTarget[]): FaultRound {
  const [first, second] = chance.shuffled(names);
  const apartMs = chance.happens(0.5) ? 0 : chance.between(0, 1_500);
  const wipes = [
    at(2_000, { kind: 'wipe', on: first!, etcd: 'running' }),
    at(2_000 + apartMs, { kind: 'wipe', on: second!, etcd: 'running' }),
  ];
  if (!chance.happens(0.5)) return { faults: wipes, ends: 'healed', briefSuspensions: true };
  const on = chance.pick(names);
  const faults = [at(0, { kind: 'raiseNospace', on }), ...wipes, at(60_000, { kind: 'makeRoom', on })];
  return { faults, ends: 'healed', briefSuspensions: true };
}

function oneCut(chance: SimChance, names: readonly FaultTarget[]): TimedFault[] {
  const [from, ...others] = chance.shuffled(names);
  const begin = chance.between(0, spreadMs);
  const to = chance.happens(0.5) ? others : others.slice(0, 1);
  return [
    at(begin, { kind: 'partition', from: [from!], to, oneWay: chance.happens(0.5) }),
    at(begin + chance.between(1_000, 30_000), { kind: 'mendNetwork' }),
  ];
}

function quorumLoss(chance: SimChance, names: readonly FaultTarget[]): TimedFault[] {
  const gone = chance.shuffled(names).slice(0, Math.floor(names.length / 2) + 1);
  return gone.map((on) => at(0, { kind: 'wipe', on, etcd: 'killed' }));
}

function weighted<T>(chance: SimChance, choices: readonly (readonly [number, T])[]): T {
  const total = choices.reduce((sum, [weight]) => sum + weight, 0);
  let left = chance.between(0, total);
  for (const [weight, choice] of choices) {
    left -= weight;
    if (left < 0) return choice;
  }
  return choices.at(-1)![1];
}

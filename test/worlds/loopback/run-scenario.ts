/** Runs the scenarios of `test/scenarios` in sequence on one cluster of real etcd members and agents. */
import { expect } from 'vitest';
import type { Fault, FaultKind, FaultScenario, FaultTarget } from '../../scenarios/scenario.js';
import { freePorts, sleep, type TestNode } from '../../support/index.js';
import { changeMembers } from './etcd-access.js';
import { corruptWal, deleteEtcdConfig, truncateDb, wipeDataDir } from './faults.js';
import type { HealingWorld } from './healing-world.js';

/**
 * The latest time by which a scenario's faults must be injected and its temporary faults over, to keep the tests short.
 */
const faultsMsMax = 4_500;
/** Faults after which the node has a new member ID. */
const replacingFaults: readonly FaultKind[] = [
  'wipe',
  'corruptWal',
  'truncateBolt',
  'removeMember',
  'replaceMember',
];

type Injectors = {
  readonly [K in FaultKind]?: (
    node: TestNode,
    fault: Extract<Fault, { kind: K }>,
    world: HealingWorld,
  ) => Promise<unknown>;
};

/** Injects each supported fault into one node. A temporary fault resolves only when it is over. */
const injectors: Injectors = {
  kill: (node) => node.killEtcd(),
  wipe: (node, { etcd }) => wipeDataDir(node, etcd),
  corruptWal: (node) => corruptWal(node),
  truncateBolt: (node) => truncateDb(node),
  loseConf: (node) => deleteEtcdConfig(node),
  removeMember: async (node, _fault, world) => {
    const through = world.nodes.find((other) => other !== node)!;
    await changeMembers(world.cluster, through, 'remove', await world.memberId(node));
  },
  replaceMember: (node, _fault, { cluster }) =>
    cluster.must(['member', 'replace', node.name, '--yes', '--timeout', '60s']),
  addForNobody: async (node, _fault, { cluster }) => {
    const [port] = await freePorts(1);
    await changeMembers(cluster, node, 'add', 'nobody', `--peer-urls=https://127.0.0.1:${port}`);
  },
  killAgent: async (node, { forMs }) => {
    await node.terminateAgent();
    await sleep(forMs);
    await node.startAgent();
  },
};

/** Whether this world supports the scenario's faults and can observe its outcome within a test's time limit. */
export function runsOnLoopback({ nodes, faults, ends }: FaultScenario): boolean {
  const isSupported = ({ atMs, fault }: FaultScenario['faults'][number]) =>
    fault.kind in injectors && atMs + ('forMs' in fault ? fault.forMs : 0) <= faultsMsMax;
  return nodes === 3 && ends.kind === 'healed' && faults.every(isSupported);
}

/**
 * Injects the faults while a client writes. The cluster must become healthy again without losing an acknowledged write.
 */
export async function runScenario(world: HealingWorld, { faults, ends }: FaultScenario): Promise<void> {
  const leader = await world.leader();
  const [follower, secondFollower] = world.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
  const roles = {
    leader: [leader],
    follower: [follower],
    secondFollower: [secondFollower],
    all: world.nodes,
  };
  const nodesOf = (fault: Fault): readonly TestNode[] => {
    const on: FaultTarget = 'on' in fault ? fault.on : 'leader';
    return on in roles ? roles[on as keyof typeof roles] : world.nodes.filter(({ name }) => name === on);
  };
  const replaced = new Set(
    faults.flatMap(({ fault }) => (replacingFaults.includes(fault.kind) ? nodesOf(fault) : [])),
  );
  const ids = () => Promise.all(world.nodes.map((node) => world.memberId(node)));
  const before = await ids();
  await world.round(
    async () => {
      const startMs = performance.now();
      await Promise.all(
        faults.map(async ({ atMs, fault }) => {
          await sleep(Math.max(0, startMs + atMs - performance.now()));
          const inject = injectors[fault.kind] as (
            node: TestNode,
            fault: Fault,
            world: HealingWorld,
          ) => unknown;
          await Promise.all(nodesOf(fault).map((node) => inject(node, fault, world)));
        }),
      );
    },
    // The simulation enforces the scenario's time limit. Here the timeout only ends a stuck test.
    { repaired: [...replaced], withinMs: ends.kind === 'healed' ? ends.withinMs + 60_000 : 0 },
  );
  const after = await ids();
  for (const [at, node] of world.nodes.entries())
    expect(after[at] !== before[at], `${node.name} has a new member ID`).toBe(replaced.has(node));
}

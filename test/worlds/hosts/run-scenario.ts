/** Runs the scenarios of `test/scenarios` in sequence on one cluster of booted hosts. */

import type { LabHost } from '../../hosts/lab/host.js';
import { healPartitions, partitionNetwork } from '../../hosts/lab/partition.js';
import type { Fault, FaultKind, FaultScenario, FaultTarget } from '../../scenarios/scenario.js';
import { sleep } from '../../support/wait.js';
import {
  copyDisk,
  isolateHost,
  killAgent,
  loseAddress,
  powerCut,
  regainAddress,
  reinstallHost,
  rollBackDisk,
  wipeDataDir,
} from './faults.js';
import type { HostsWorld } from './hosts-world.js';

/** The node's member is replaced after these faults. */
const replacing: readonly FaultKind[] = ['wipe', 'rollBack', 'reinstall'];
/** A scenario without one of these faults runs equally well, and faster, on loopback addresses. */
const hostOnlyFaults: readonly FaultKind[] = [
  'powerCut',
  'rollBack',
  'reinstall',
  'loseAddress',
  'silence',
  'partition',
];
/** The simulation cuts the power at ten points of a repair. On booted hosts, a repair is in progress at this one. */
const midRepairMs = [3_500];

const coveredElsewhere = [
  // `test/hosts/healing.test.ts` covers this in more detail.
  'the cluster recovers automatically after all hosts lose power',
  // Another scenario covers this with peers whose logs differ.
  'no write is lost when all hosts lose power and one boots from a rolled-back disk',
  // Another scenario covers this with returning hosts that are unaware of the last writes.
  'no write is lost when a disk is rolled back and the only up-to-date host boots last',
  // These depend on delays of minutes, which are shortened to seconds here.
  'no write is lost when a disk is rolled back and both peers boot late, the stale one first',
  'no write is lost when a disk is rolled back after its member returned while its witness was cut off',
  'no write is lost when a disk is rolled back and its witness could not reach it, but the leader could',
  // It takes the same steps on a host as the scenario in which the up-to-date host boots soon after a stale one.
  'no write is lost when a disk is rolled back and the only reachable peer was cut off from the last quorum',
];

type Running = {
  readonly copies: Map<LabHost, string>;
  /** Hosts that are partitioned from all others. */
  readonly silenced: Set<LabHost>;
  readonly hostsOf: (on: FaultTarget) => readonly LabHost[];
};
type Injectors = {
  readonly [K in FaultKind]?: (
    host: LabHost,
    fault: Extract<Fault, { kind: K }>,
    world: HostsWorld,
    running: Running,
  ) => Promise<unknown>;
};

/** Injects a fault on one host. Each promise resolves after the fault's delayed actions have finished too. */
const injectors: Injectors = {
  wipe: (host, { etcd }) => wipeDataDir(host, etcd),
  powerCut: (host, { forMs }) => powerCut(host, shortened(forMs)),
  loseAddress: (host, { forMs }) => loseAddress(host, shortened(forMs)),
  regainAddress: (host) => regainAddress(host),
  reinstall: (host, { forMs }, world) => reinstallHost(host, world, shortened(forMs)),
  copyDisk: async (host, _fault, world, { copies, silenced }) => {
    const others = world.hosts.filter((each) => each !== host && !silenced.has(each));
    copies.set(host, await copyDisk(host, world, others));
  },
  rollBack: (host, _fault, _world, { copies }) => rollBackDisk(host, copies.get(host)!),
  silence: async (host, _fault, world, { silenced }) => {
    silenced.add(host);
    await isolateHost(host, world);
  },
  killAgent: (host, { forMs }) => killAgent(host, forMs),
  partition: async (_host, { from, to, oneWay }, _world, { hostsOf }) => {
    const [fromHosts, toHosts] = [from, to].map((side) => side.flatMap(hostsOf).map(({ name }) => name));
    await partitionNetwork(fromHosts!, toHosts!, { oneWay });
  },
  mendNetwork: async (_host, _fault, _world, { silenced }) => {
    await healPartitions();
    silenced.clear();
  },
};

/** Whether booted hosts support the scenario's faults, and test more with them than the loopback world does. */
export function runsOnHosts({ name, faults, ends }: FaultScenario): boolean {
  const isRepair = faults.some(({ fault }) => fault.kind === 'wipe');
  const cutMs = faults.find(({ fault }) => fault.kind === 'powerCut')?.atMs;
  return (
    ends.kind === 'healed' &&
    !coveredElsewhere.includes(name) &&
    faults.every(({ fault }) => fault.kind in injectors) &&
    faults.some(({ fault }) => hostOnlyFaults.includes(fault.kind)) &&
    !(isRepair && cutMs !== undefined && !midRepairMs.includes(cutMs))
  );
}

/**
 * Injects the faults while the application writes. The cluster must recover in time and keep every acknowledged write.
 */
export async function runScenario(world: HostsWorld, { faults }: FaultScenario): Promise<void> {
  const leader = await world.leader();
  const [follower, secondFollower] = world.hosts.filter((host) => host !== leader);
  const roles = {
    leader: [leader],
    follower: [follower!],
    secondFollower: [secondFollower!],
    all: world.hosts,
  };
  const hostsOf = (on: FaultTarget) =>
    on in roles ? roles[on as keyof typeof roles] : world.hosts.filter(({ name }) => name === on);
  const hostsHit = (fault: Fault) => ('on' in fault ? hostsOf(fault.on) : [leader]);
  const hit = faults.flatMap(({ fault }) => (replacing.includes(fault.kind) ? hostsHit(fault) : []));
  const running: Running = { copies: new Map(), silenced: new Set(), hostsOf };
  await world.round(
    async () => {
      let startMs = performance.now();
      const injections: Promise<unknown>[] = [];
      try {
        for (const { atMs, fault } of faults) {
          await sleep(Math.max(0, startMs + shortened(atMs) - performance.now()));
          const inject = injectors[fault.kind] as (
            host: LabHost,
            fault: Fault,
            world: HostsWorld,
            running: Running,
          ) => Promise<unknown>;
          const injection = Promise.all(hostsHit(fault).map((host) => inject(host, fault, world, running)));
          injections.push(injection);
          // Later faults need the copy, so their schedule shifts by the time that it takes.
          const startedMs = performance.now();
          if (fault.kind === 'copyDisk') await injection;
          startMs += performance.now() - startedMs;
        }
      } finally {
        await Promise.all(injections);
      }
    },
    { replaced: hit },
  );
}

/** Shortens long delays to limit the test's duration. The healing timeouts are short here too. */
function shortened(ms: number): number {
  const keptMs = 5_000;
  return ms <= keptMs ? ms : keptMs + (ms - keptMs) / 20;
}

/** Chooses the cluster, maintenance policy, write load and faults of a maintenance seed. */
import type { MaintenancePolicy } from '@etcd-agent/protocol';
import type { FaultTarget, TimedFault } from '../../scenarios/scenario.js';
import type { SimChance } from './chance.js';
import { type FaultSchedule, healableRound, randomFaultSchedule, randomTransientFaults } from './schedule.js';
import type { WriteWorkload } from './sim-load.js';

/**
 * - `history`: a few keys are overwritten until more than the quota has been written.
 * - `liveData`: new keys fill the quota, and an operator deletes them much later.
 * - `fragmentation`: the file stays well below the quota, but a compaction leaves most of it unused.
 */
type Workload = 'history' | 'liveData' | 'fragmentation';

export interface MaintenanceSchedule extends Omit<FaultSchedule, 'nodes' | 'rounds'> {
  readonly nodes: 1 | 2 | 3 | 5;
  readonly workload: Workload;
  readonly load: WriteWorkload;
  /** Undefined for a topology without the `maintenance` key. */
  readonly maintenance: MaintenancePolicy | undefined;
  /** When the policy's window is open, in milliseconds since the start of the run. */
  readonly window: { readonly fromMs: number; readonly toMs: number } | undefined;
  readonly defragmentMsMax: number;
  /** Timed from the moment at which maintenance first becomes due. */
  readonly faults: readonly TimedFault[];
  /** If true, the only fault outlasts the load, which must finish without the host or agent that it removes. */
  readonly isPartMissing?: boolean;
}

const mebibyte = 1024 ** 2;
export const quotaBytes = 64 * mebibyte;
const minuteMs = 60_000;

export function maintenanceScheduleOf(chance: SimChance): MaintenanceSchedule {
  const { rounds: _, ...cluster } = randomFaultSchedule(chance.stream('cluster'));
  const nodes = chance.pick([1, 2, 3, 3, 3, 3, 3, 3, 3, 5] as const);
  const workload = chance.pick<Workload>([
    'history',
    'history',
    'fragmentation',
    'fragmentation',
    'liveData',
  ]);
  const { window, configured } = windowOf(chance);
  const maintenance: MaintenancePolicy = {
    minReclaimableBytes: 8 * mebibyte,
    minReclaimablePercent: 50,
    ...(configured === undefined ? {} : { window: configured }),
    ...(chance.happens(0.8) ? { emergencyRetention: chance.int(1, 20) } : {}),
  };
  const schedule: MaintenanceSchedule = {
    ...cluster,
    nodes,
    workload,
    load: loadOf(chance, workload),
    maintenance: chance.happens(0.92) ? maintenance : undefined,
    window,
    // The longest ones outlast both the hang timeout and the agent's request.
    defragmentMsMax: chance.pick([1_000, 5_000, 30_000, 30_000, 90_000]),
    faults: faultsOf(chance, nodes),
  };
  return withPartMissing(schedule, chance.stream('missing'));
}

function withPartMissing(schedule: MaintenanceSchedule, chance: SimChance): MaintenanceSchedule {
  const { workload, nodes, maintenance } = schedule;
  if (workload !== 'history' || nodes < 3 || maintenance === undefined || chance.happens(0.6))
    return schedule;
  const kind = chance.pick(['powerCut', 'killAgent', 'stopAgent'] as const);
  const on = chance.pick<FaultTarget>(['leader', 'follower', 'secondFollower']);
  return {
    ...schedule,
    maintenance: { ...maintenance, emergencyRetention: chance.pick(['auto', 5] as const) },
    defragmentMsMax: Math.min(schedule.defragmentMsMax, 5_000),
    faults: [{ atMs: chance.between(0, 5_000), fault: { kind, on, forMs: 12 * minuteMs } }],
    isPartMissing: true,
  };
}

function loadOf(chance: SimChance, workload: Workload): WriteWorkload {
  const writes = { history: chance.int(70, 160), liveData: 80, fragmentation: chance.int(20, 40) }[workload];
  // A slow load lets the agents act before the alarm; a fast one does not.
  const load = { writes, valueBytes: mebibyte, everyMs: chance.pick([20, 200, 1_000]) };
  if (workload === 'liveData') return { ...load, keys: writes };
  // A member with 17 MiB of live data is defragmented offline.
  if (chance.stream('size').happens(0.5)) return { ...load, keys: 3 };
  return { ...load, keys: 17, writes: Math.max(writes, 38) };
}

/** Runs start on a Monday at 08:00 UTC, which is 17:00 in Tokyo. */
function windowOf(chance: SimChance) {
  if (chance.happens(0.4)) return { window: undefined, configured: undefined };
  const from = chance.int(0, 3);
  const to = from + chance.pick([1, 2, 30]);
  const [timeZone, hour] = chance.pick([
    ['UTC', '08'],
    ['Asia/Tokyo', '17'],
  ] as const);
  const isToday = chance.happens(0.7);
  const time = (minute: number) => `${hour}:${String(minute).padStart(2, '0')}`;
  const configured: MaintenancePolicy['window'] = {
    days: [isToday ? 'mon' : 'tue'],
    from: time(from),
    to: time(to),
    timeZone,
  };
  const dayMs = isToday ? 0 : 24 * 60 * minuteMs;
  return { window: { fromMs: dayMs + from * minuteMs, toMs: dayMs + to * minuteMs }, configured };
}

function faultsOf(chance: SimChance, nodes: number): TimedFault[] {
  const names = Array.from({ length: nodes }, (_, index): FaultTarget => `etcd${index}`);
  const faults: TimedFault[] = [];
  if (chance.happens(0.75)) {
    const delayMs = chance.between(0, 20_000);
    const round =
      nodes >= 3 && chance.happens(0.6)
        ? healableRound(chance, names)
        : randomTransientFaults(chance, names, chance.int(1, 4));
    faults.push(...round.map(({ atMs, fault }) => ({ atMs: atMs + delayMs, fault })));
  }
  if (chance.happens(0.25)) {
    const on = chance.pick<FaultTarget>(['all', ...names]);
    const fault = { kind: 'pause', on, forMs: chance.between(10_000, 90_000) } as const;
    faults.push({ atMs: chance.pick([0, chance.between(0, 20_000)]), fault });
  }
  return faults.sort((a, b) => a.atMs - b.atMs);
}

/**
 * Stages each cause of an outage on booted hosts with packaged agents and the template's timers, and compares what
 * `status` lists with what a writing client saw.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { readOptions } from '../../bench/support/options.js';
import type { LoopDisk } from '../../worlds/damage/loop-disk.js';
import { HostsWorld } from '../../worlds/hosts/hosts-world.js';
import {
  gapsOf,
  type ListedOutage,
  listedOutages,
  mountDataDisk,
  unseenOutages,
} from '../../worlds/hosts/listed-outages.js';
import { type OutageFault, type OutageFaultName, outageFaults } from '../../worlds/hosts/outage-faults.js';
import { installEtcdctl } from '../lab/etcd-packages.js';
import { agentFromPackage, type LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { initCoordinator } from '../lab/operator.js';
import { withLab } from './with-lab.js';

const writePauseMs = 100;
/** The client notices a recovery at most one request timeout and one pause late. */
const clientDelayMs = 1_000 + 2 * writePauseMs;
/** Allows for a poll of every agent after the recovery. */
const settleMs = 14_000;

/** Nothing writes during an `idle` stage, which affects all members. */
type Scope = 'follower' | 'leader' | 'all' | 'idle';
const stages: readonly (readonly [OutageFaultName, Scope])[] = [
  ...(Object.keys(outageFaults) as OutageFaultName[]).flatMap((fault, at) => [
    [fault, at % 2 === 0 ? 'follower' : 'leader'] as const,
    [fault, 'all'] as const,
  ]),
  ['paused', 'idle'],
  ['cut-off', 'idle'],
  ['stopped', 'idle'],
];

const usage = `npm run bench -- outages [options]
  --seconds N       length of each fault (16)
  --only A,B        some of: ${Object.keys(outageFaults).join(', ')}; or quiet, which stages no fault
  --minutes N       length of the quiet run (60)
`;

interface Row {
  readonly fault: string;
  readonly scope: Scope;
  /** The longest pause between writes, or the length of the fault in an idle cluster. */
  readonly trueMs: number;
  readonly listed: readonly ListedOutage[];
  readonly isInRange: boolean | null;
  readonly verdict: 'right' | 'unknown' | 'wrong' | 'missed';
}

const { asJson, seconds, minutes, only } = readOptions({ seconds: 16, minutes: 60 }, usage, ['only']);
const names = only?.split(',') ?? Object.keys(outageFaults);
if (only !== 'quiet' && !names.every((name) => Object.hasOwn(outageFaults, name))) {
  process.stderr.write(usage);
  process.exit(2);
}
const disks = new Map<LabHost, LoopDisk>();
await withLab('outages', prepare, measure, { equip: () => agentFromPackage });

function prepare(host: LabHost): void {
  installEtcdctl(host);
  disks.set(host, mountDataDisk(host));
}

async function measure(lab: Lab): Promise<void> {
  await initCoordinator(lab);
  const world = await HostsWorld.start(lab, writePauseMs);
  try {
    await sleep(settleMs);
    if (only === 'quiet') return await watchQuietly(world);
    const rows: Row[] = [];
    for (const [fault, scope] of stages.filter(([name]) => names.includes(name))) {
      if (scope === 'idle') await world.close();
      rows.push(await stage(world, fault, scope));
      process.stderr.write(`${lineOf(rows.at(-1)!)}\n`);
    }
    const head = `${'FAULT'.padEnd(14)}${'SCOPE'.padEnd(10)}${'TRUE'.padEnd(9)}IN RANGE  VERDICT  LISTED`;
    print({ rows }, [head, ...rows.map(lineOf)]);
  } finally {
    await world.close();
  }
}

async function stage(world: HostsWorld, name: OutageFaultName, scope: Scope): Promise<Row> {
  const { lab, application } = world;
  const fault: OutageFault = outageFaults[name];
  const hosts = scope === 'leader' || scope === 'follower' ? [await world[scope]()] : lab.hosts;
  const forMs = seconds * 1_000;
  // The rounds must not add up to a crash loop.
  await lab.onAll((host) => host.must('systemctl', 'reset-failed', 'etcd'));
  const startedMs = Date.now();
  await fault.run({ lab, hosts, disks: hosts.map((host) => disks.get(host)!), forMs });
  await (scope === 'idle' ? sleep(settleMs) : world.waitUntilHealthy());
  await sleep(settleMs);
  const listed = await listedOutages(lab, startedMs);
  const gaps = gapsOf(application, hosts, startedMs).map(({ fromMs, untilMs }) => untilMs - fromMs);
  const trueMs = scope === 'idle' ? forMs : Math.max(0, ...gaps);
  const main = listed.find((each) => each.scope === (hosts.length > 1 ? 'cluster' : 'member'));
  const isInRange =
    main === undefined
      ? null
      : (scope === 'idle' || main.minMs <= trueMs) && (main.maxMs ?? 0) >= trueMs - clientDelayMs;
  return { fault: name, scope, trueMs, listed, isInRange, verdict: verdictOf(fault, main, listed) };
}

function verdictOf(
  { causes }: OutageFault,
  main: ListedOutage | undefined,
  listed: readonly ListedOutage[],
): Row['verdict'] {
  if (causes.includes('none')) return listed.length === 0 ? 'right' : 'wrong';
  if (listed.some(({ cause }) => cause !== 'unknown' && !causes.includes(cause))) return 'wrong';
  if (main === undefined) return 'missed';
  return main.cause === 'unknown' ? 'unknown' : 'right';
}

async function watchQuietly({ lab, application }: HostsWorld): Promise<void> {
  const startedMs = Date.now();
  await sleep(minutes * 60_000);
  const listed = await listedOutages(lab, startedMs);
  const unseen = unseenOutages(lab, application, listed);
  const pauses = gapsOf(application, lab.hosts, startedMs);
  print({ minutes, pauses, listed, unseen }, [
    ...listed.map(({ startedAt, text }) => `${startedAt} ${text}`),
    `${minutes} min: ${pauses.length} pauses of the client, ${listed.length} rows, ${unseen.length} that the client did not see`,
  ]);
}

function lineOf({ fault, scope, trueMs, listed, isInRange, verdict }: Row): string {
  const range = isInRange === null ? '-' : isInRange ? 'yes' : 'no';
  const texts = listed.map(({ text }) => text).join(' | ');
  return `${fault.padEnd(14)}${scope.padEnd(10)}${`${(trueMs / 1_000).toFixed(1)} s`.padEnd(9)}${range.padEnd(10)}${verdict.padEnd(9)}${texts}`;
}

function print(result: object, lines: readonly string[]): void {
  const document = { apiVersion: 'etcd-agent/v1', kind: 'OutageBenchmark', ...result };
  process.stdout.write(`${asJson ? JSON.stringify(document, null, 2) : lines.join('\n')}\n`);
}

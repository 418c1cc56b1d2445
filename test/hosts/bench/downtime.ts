/**
 * Runs the same events on the same booted hosts, with packaged agents and with a plain `Restart=always` unit. A client
 * writes through every member, and the pauses between its acknowledged writes are the downtime.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { readOptions } from '../../bench/support/options.js';
import { median } from '../../bench/support/statistics.js';
import { HostsWorld } from '../../worlds/hosts/hosts-world.js';
import { findGaps, type Gap } from '../lab/application.js';
import { installEtcdctl } from '../lab/etcd-packages.js';
import { agentFromPackage, type LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { eventsSince, initialiseFrom, labTopology, openEtcdctl } from '../lab/operator.js';
import { healPartitions } from '../lab/partition.js';
import { type DowntimeEvent, downtimeEvents, quotaMiB, type Stage } from './downtime-events.js';
import { withLab } from './with-lab.js';

const extraMsMax = 3_000;
const writePauseMs = 100;
/** A member has recovered once it has served for this long. */
const steadyMs = 4_000;
/** A cluster that has not recovered this long after the event needs an operator. */
const recoveryMsMax = 100_000;
/** Lets the agents record the members' positions, as they have in a cluster that has been running. */
const settleMs = 15_000;
const dropIns = '/etc/systemd/system/etcd.service.d';
const plainUnit = `[Unit]
After=network-online.target
StartLimitIntervalSec=0
[Service]
Type=notify
User=etcd
EnvironmentFile=/etc/etcd/etcd.conf
ExecStart=/usr/bin/etcd
Restart=always
TimeoutStartSec=0
[Install]
WantedBy=multi-user.target
`;
const usage = `npm run bench -- downtime [options]
ETCD_AGENT_TEST_DEBIAN selects bookworm with etcd 3.4 (default) or trixie with etcd 3.5.
  --rounds N        runs of each event (3)
  --megabytes N     size of the database (100)
  --only A,B        some of: ${Object.keys(downtimeEvents).join(', ')}
`;

/** Null means that the cluster needs an operator. Hosts that the event leaves off do not count as members. */
interface Downtime {
  readonly noWritesMs: number | null;
  readonly allServeMs: number | null;
}

interface Round extends Downtime {
  /** From the start of etcd.service until etcd is executed, on the slowest host. Null if no etcd was started. */
  readonly untilExecMs: number | null;
}

interface Row {
  readonly name: string;
  readonly title: string;
  readonly agent: readonly Round[];
  readonly plain: readonly Round[];
}

const { asJson, rounds, megabytes, only } = readOptions({ rounds: 3, megabytes: 100 }, usage, ['only']);
const names = only?.split(',') ?? Object.keys(downtimeEvents);
if (!names.every((name) => Object.hasOwn(downtimeEvents, name))) {
  process.stderr.write(usage);
  process.exit(2);
}
await withLab('downtime', installEtcdctl, measure, { equip: () => agentFromPackage });

async function measure(lab: Lab): Promise<void> {
  const topology = await labTopology(lab, { hold: '0s', repairsPerDayMax: '100' });
  await initialiseFrom(
    lab,
    topology.replace(/# quotaBackendBytes: \w+/, `quotaBackendBytes: ${quotaMiB}MiB`),
  );
  const world = await HostsWorld.start(lab, writePauseMs);
  try {
    const etcdctl = await openEtcdctl(lab);
    await loadKeys(etcdctl);
    const rows: Row[] = [];
    for (const [name, event] of Object.entries(downtimeEvents)) {
      if (!names.includes(name)) continue;
      const agent = await measureRounds(`${name}, agent`, event, world, etcdctl);
      await waitUntilServing(world);
      await lab.onAll(usePlainUnit);
      const plain = await measureRounds(`${name}, plain`, event, world, etcdctl);
      // The agents also repair whatever plain etcd has left broken.
      await lab.onAll(useAgent);
      await waitUntilServing(world);
      // An etcd that the plain unit started has no verification, which would slow down its next start.
      for (const host of lab.hosts) {
        // The agent may refuse data that plain etcd has recreated, and then replaces the member.
        const { code } = await host.run('systemctl', 'restart', 'etcd');
        if (code !== 0) process.stderr.write((await host.run('journalctl', '-u', 'etcd', '-n', '10')).stdout);
        await waitUntilServing(world);
      }
      rows.push({ name, title: event.title, agent, plain });
    }
    report(rows);
    await waitUntilServing(world);
    for (const host of lab.hosts) {
      const missing = await world.application.missingOn(host);
      if (missing.length > 0) throw new Error(`${host.name} lacks ${missing.length} acknowledged writes`);
    }
  } finally {
    await world.close();
  }
}

/** Two of these values fill a page of the database, so four transactions add a megabyte. */
async function loadKeys(etcdctl: Stage['etcdctl']): Promise<void> {
  process.stderr.write(`writing ${megabytes} MB\n`);
  const value = 'v'.repeat(1_900);
  for (let batch = 0; batch < megabytes * 4; batch += 1) {
    const puts = Array.from({ length: 122 }, (_, at) => `put /load/${batch}/${at} ${value}\n`);
    await etcdctl(['txn'], `\n${puts.join('')}\n\n`);
  }
}

async function usePlainUnit(host: LabHost): Promise<void> {
  await host.must('systemctl', 'disable', '--now', 'etcd-agent');
  host.write('/etc/systemd/system/etcd.service', plainUnit);
  await host.sh(`mv ${dropIns} /root/drop-ins; systemctl daemon-reload`);
}

async function useAgent(host: LabHost): Promise<void> {
  await host.sh(`rm /etc/systemd/system/etcd.service; mv /root/drop-ins ${dropIns}
    systemctl daemon-reload; systemctl enable --now etcd-agent`);
}

async function waitUntilServing(world: HostsWorld): Promise<void> {
  await world.waitUntilHealthy();
  await world.lab.onAll((host) => world.application.waitForWrite(host));
}

/** Stops at the first round that needs an operator. Prints the agents' events, which show where the time goes. */
async function measureRounds(
  label: string,
  event: DowntimeEvent,
  world: HostsWorld,
  etcdctl: Stage['etcdctl'],
): Promise<Round[]> {
  const { lab } = world;
  const results: Round[] = [];
  while (results.length < rounds && results.at(-1)?.allServeMs !== null) {
    await waitUntilServing(world);
    // The rounds must not add up to a crash loop.
    await lab.onAll((host) => host.must('systemctl', 'reset-failed', 'etcd'));
    await sleep(settleMs);
    const leader = await world.leader();
    const followers = lab.hosts.filter((host) => host !== leader) as [LabHost, LabHost];
    const stage = { lab, leader, followers, etcdctl };
    await event.prepare?.(stage);
    const startedMs = Date.now();
    const startedUs = Number(process.hrtime.bigint() / 1_000n);
    await event.run(stage);
    const { noWritesMs, allServeMs } = await waitForRecovery(world, startedMs);
    const untilExecMs = await longestStartMs(lab, startedUs);
    results.push({ noWritesMs, allServeMs, untilExecMs });
    process.stderr.write(
      `${label}: no writes: ${formatTime(noWritesMs)}; all serve: ${formatTime(allServeMs)}; ` +
        `until exec: ${formatStart(untilExecMs)}\n`,
    );
    for (const { at, node, kind, message } of eventsSince(lab, startedMs))
      process.stderr.write(`  ${Date.parse(at) - startedMs} ms ${node} ${kind}: ${message.slice(0, 160)}\n`);
    await healPartitions();
    await Promise.all(lab.hosts.filter((host) => !host.isRunning).map((host) => host.boot()));
  }
  return results;
}

async function waitForRecovery({ lab, application }: HostsWorld, startedMs: number): Promise<Downtime> {
  const deadlineMs = Date.now() + recoveryMsMax;
  const running = lab.hosts.filter((host) => host.isRunning);
  for (;;) {
    await sleep(steadyMs);
    const nowMs = Date.now();
    const gapsOf = (hosts: readonly LabHost[]): Gap[] =>
      findGaps(
        hosts.flatMap((host) => application.writeTimes(host)),
        startedMs,
        nowMs,
      );
    const isOver = ({ untilMs }: Gap): boolean => nowMs - untilMs >= steadyMs;
    const memberGaps = running.flatMap((host) => gapsOf([host]));
    if (!memberGaps.every(isOver) && nowMs < deadlineMs) continue;
    const outages = gapsOf(lab.hosts);
    const firstMs = Math.min(...memberGaps.map(({ fromMs }) => fromMs));
    return {
      noWritesMs: outages.every(isOver)
        ? outages.reduce((sum, gap) => sum + gap.untilMs - gap.fromMs, 0)
        : null,
      allServeMs: memberGaps.every(isOver)
        ? Math.max(0, ...memberGaps.map(({ untilMs }) => untilMs - firstMs))
        : null,
    };
  }
}

/** The hosts share this machine's monotonic clock, so `sinceUs` is comparable with their timestamps. */
async function longestStartMs(lab: Lab, sinceUs: number): Promise<number | null> {
  const times: number[] = [];
  for (const host of lab.hosts.filter(({ isRunning }) => isRunning)) {
    const timestampUs = async (property: string): Promise<number> =>
      Number(await host.must('systemctl', 'show', '--value', '-p', property, 'etcd'));
    const startUs = await timestampUs('InactiveExitTimestampMonotonic');
    const execUs = await timestampUs('ExecMainStartTimestampMonotonic');
    // If a unit has no hooks, systemd records its start just after it has forked the process.
    if (execUs >= sinceUs) times.push(Math.max(0, Math.round((execUs - startUs) / 1_000)));
  }
  return times.length === 0 ? null : Math.max(...times);
}

function report(rows: readonly Row[]): void {
  const result = { apiVersion: 'etcd-agent/v1', kind: 'DowntimeBenchmark', megabytes, extraMsMax, rows };
  const headings = ['NO WRITES', 'ALL SERVE', 'UNTIL EXEC'].flatMap((name) => [`${name}: AGENT`, 'PLAIN']);
  const lines = [
    ['EVENT', ...headings, `AT MOST +${extraMsMax / 1000} s`],
    ...rows.map(({ title, agent, plain }) => {
      const oursMs = medianOf(agent, 'noWritesMs');
      const floorMs = medianOf(plain, 'noWritesMs');
      const isMet = oursMs !== null && (floorMs === null || oursMs <= floorMs + extraMsMax);
      const times = [oursMs, floorMs, medianOf(agent, 'allServeMs'), medianOf(plain, 'allServeMs')];
      const starts = [medianOf(agent, 'untilExecMs'), medianOf(plain, 'untilExecMs')];
      return [title, ...times.map(formatTime), ...starts.map(formatStart), isMet ? 'met' : 'missed'];
    }),
  ].map(([title = '', ...cells]) => title.padEnd(50) + cells.map((cell) => cell.padStart(19)).join(''));
  process.stdout.write(`${asJson ? JSON.stringify(result, null, 2) : lines.join('\n')}\n`);
}

function medianOf(runs: readonly Round[], figure: keyof Round): number | null {
  const times = runs.flatMap((run) => run[figure] ?? []);
  return times.length === runs.length ? median(times) : null;
}

function formatTime(ms: number | null): string {
  return ms === null ? 'needs an operator' : `${(ms / 1000).toFixed(1)} s`;
}

function formatStart(ms: number | null): string {
  return ms === null ? 'no start' : `${(ms / 1000).toFixed(2)} s`;
}

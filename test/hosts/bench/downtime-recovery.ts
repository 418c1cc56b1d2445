/** Measures how long the cluster takes to recover from one of the events in downtime-events.ts. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { HostsWorld } from '../../worlds/hosts/hosts-world.js';
import { findGaps, type Gap } from '../lab/application.js';
import type { LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { openEtcdctl } from '../lab/operator.js';
import { healPartitions } from '../lab/partition.js';
import { measureBothSides, settleMs, waitUntilServing } from './downtime-cluster.js';
import type { DowntimeEvent } from './downtime-events.js';
import {
  extraMsMax,
  formatStart,
  formatTime,
  isCloseToPlain,
  type Row,
  summarize,
} from './downtime-report.js';
import { lastStart, printTimeline } from './downtime-timeline.js';

/** A member has recovered once it has served for this long. */
const steadyMs = 4_000;
/** A cluster that has not recovered this long after the event needs an operator. */
const recoveryMsMax = 100_000;

/** Null means that the cluster needs an operator. Hosts that the event leaves off do not count as members. */
interface Downtime {
  readonly noWritesMs: number | null;
  readonly allServeMs: number | null;
}

interface Round extends Downtime {
  /** From the start of etcd.service until etcd is executed, on the slowest host. Null if no etcd was started. */
  readonly untilExecMs: number | null;
}

export async function measureRecovery(
  world: HostsWorld,
  name: string,
  event: DowntimeEvent,
  rounds: number,
): Promise<Row> {
  const runs = await measureBothSides(world, name, (label) => measureRounds(world, label, event, rounds));
  const noWritesMs = summarize(runs, 'noWritesMs');
  return {
    name,
    title: event.title,
    figures: {
      noWritesMs,
      allServeMs: summarize(runs, 'allServeMs'),
      untilExecMs: summarize(runs, 'untilExecMs'),
    },
    aim: `median ≤ plain median + ${extraMsMax / 1000} s`,
    isMet: isCloseToPlain(noWritesMs.agent.medianMs, noWritesMs.plain.medianMs),
    ...runs,
  };
}

/** Stops at the first round that needs an operator. */
async function measureRounds(
  world: HostsWorld,
  label: string,
  event: DowntimeEvent,
  rounds: number,
): Promise<Round[]> {
  const { lab } = world;
  const etcdctl = await openEtcdctl(lab);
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
    await event.run(stage);
    const { noWritesMs, allServeMs } = await waitForRecovery(world, startedMs);
    const untilExecMs = await longestStartMs(lab, startedMs);
    results.push({ noWritesMs, allServeMs, untilExecMs });
    process.stderr.write(
      `${label}: no writes: ${formatTime(noWritesMs)}; all serve: ${formatTime(allServeMs)}; ` +
        `until exec: ${formatStart(untilExecMs)}\n`,
    );
    printTimeline(lab, startedMs);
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

async function longestStartMs(lab: Lab, sinceMs: number): Promise<number | null> {
  const times: number[] = [];
  for (const host of lab.hosts.filter(({ isRunning }) => isRunning)) {
    const { startAtMs, execAtMs } = await lastStart(host, 'etcd');
    if (execAtMs >= sinceMs) times.push(execAtMs - startAtMs);
  }
  return times.length === 0 ? null : Math.max(...times);
}

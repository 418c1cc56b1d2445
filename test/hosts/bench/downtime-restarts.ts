/** Restarts a follower many times, to find the rare start that takes much longer than the others. */
import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../../bench/support/statistics.js';
import type { HostsWorld } from '../../worlds/hosts/hosts-world.js';
import { journalSince } from '../lab/journal.js';
import { measureBothSides, settleMs, waitUntilServing } from './downtime-cluster.js';
import { formatStart, formatTime, type Row, summarize } from './downtime-report.js';
import { lastStart, printTimeline } from './downtime-timeline.js';

/** How much longer than the median the worst start may take. */
const spreadMsMax = 2_000;

interface Restart {
  /** From the start of etcd.service, including its hooks, until etcd reports that it is ready. */
  readonly startMs: number;
  readonly untilExecMs: number;
  /** From `systemctl restart` until the start. */
  readonly stopMs: number;
}

export async function measureRestarts(world: HostsWorld, name: string, count: number): Promise<Row> {
  const runs = await measureBothSides(world, name, (label) => restartFollower(world, label, count));
  const startMs = summarize(runs, 'startMs');
  const { medianMs, worstMs } = startMs.agent;
  return {
    name,
    title: 'A follower is restarted',
    figures: { startMs, untilExecMs: summarize(runs, 'untilExecMs'), stopMs: summarize(runs, 'stopMs') },
    aim: `worst ≤ median + ${spreadMsMax / 1000} s`,
    isMet: medianMs !== null && worstMs !== null && worstMs <= medianMs + spreadMsMax,
    ...runs,
  };
}

/** The agent's unit does not count a requested restart toward its start limit, so the restarts need no pause. */
async function restartFollower(world: HostsWorld, label: string, count: number): Promise<Restart[]> {
  const results: Restart[] = [];
  await waitUntilServing(world);
  await sleep(settleMs);
  while (results.length < count) {
    const host = await world.follower();
    const requestedMs = Date.now();
    await host.must('systemctl', 'restart', 'etcd');
    const { startAtMs, execAtMs, readyAtMs } = await lastStart(host, 'etcd');
    const startMs = readyAtMs - startAtMs;
    const untilExecMs = execAtMs - startAtMs;
    const stopMs = startAtMs - requestedMs;
    results.push({ startMs, untilExecMs, stopMs });
    process.stderr.write(
      `${label}, restart ${results.length} (${host.name}): start: ${formatTime(startMs)}; ` +
        `until exec: ${formatStart(untilExecMs)}; stop: ${formatTime(stopMs)}\n`,
    );
    if (startMs > median(results.map((each) => each.startMs)) + spreadMsMax) {
      printTimeline(world.lab, requestedMs);
      // The start hooks log only to the journal.
      for (const line of await journalSince(host, requestedMs))
        if (!line.startsWith('etcd[')) process.stderr.write(`  ${line}\n`);
    }
    await world.application.waitForWrite(host);
  }
  return results;
}

/** Shows where the time of a run goes. All times are `Date.now()` values, because the hosts share this machine's clocks. */
import type { LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { eventsSince } from '../lab/operator.js';

export interface Moment {
  readonly atMs: number;
  readonly text: string;
}

/** The stages of a unit's last start. A stage that the unit has not reached since the boot lies before the lab started. */
export interface UnitStart {
  readonly startAtMs: number;
  readonly execAtMs: number;
  readonly readyAtMs: number;
}

export async function lastStart(host: LabHost, unit: string): Promise<UnitStart> {
  const stages = ['InactiveExit', 'ExecMainStart', 'ActiveEnter'];
  const properties = stages.map((stage) => `--property=${stage}TimestampMonotonic`);
  const output = await host.must('systemctl', 'show', ...properties, unit);
  const originMs = Date.now() - Number(process.hrtime.bigint() / 1_000_000n);
  const [startAtMs, execAtMs, readyAtMs] = stages.map((stage) => {
    const us = Number(new RegExp(`^${stage}TimestampMonotonic=(\\d+)$`, 'm').exec(output)?.[1]);
    return originMs + Math.round(us / 1_000);
  }) as [number, number, number];
  // If a unit has no hooks, systemd records its start just after it has forked the process.
  return { startAtMs: Math.min(startAtMs, execAtMs), execAtMs, readyAtMs };
}

/** Prints the agents' events since `startedMs`, merged with `moments`. */
export function printTimeline(lab: Lab, startedMs: number, moments: readonly Moment[] = []): void {
  const events = eventsSince(lab, startedMs).map(({ at, node, kind, message }) => ({
    atMs: Date.parse(at),
    text: `${node} ${kind}: ${message.slice(0, 240)}`,
  }));
  const timeline = [...moments, ...events].filter(({ atMs }) => atMs >= startedMs);
  for (const { atMs, text } of timeline.sort((a, b) => a.atMs - b.atMs))
    process.stderr.write(`  ${atMs - startedMs} ms ${text}\n`);
}

/** Reads an agent's repair journal from outside the host. */
import { readFileSync } from 'node:fs';
import type { LabHost } from './host.js';

/** Exists while a repair is in progress. */
export const repairFile = '/var/lib/etcd-agent/repair.json';

/** Resolves with the stage as soon as the host's repair journal reaches one of `stages`. */
export async function waitForRepairStage(
  host: LabHost,
  stages: readonly string[],
  withinMs: number,
): Promise<string> {
  const untilMs = performance.now() + withinMs;
  let last = 'no repair';
  while (performance.now() < untilMs) {
    try {
      last = (JSON.parse(readFileSync(host.path(repairFile), 'utf8')) as { stage: string }).stage;
      if (stages.includes(last)) return last;
    } catch {
      // The repair has not started, or has just finished.
    }
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  throw new Error(`the repair on ${host.name} did not reach ${stages.join(' or ')}; last: ${last}`);
}

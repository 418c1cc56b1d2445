/** Checks an agent's actions against its event files (I8). */
import { type AgentEvent, agentEventSchema } from '@etcd-agent/protocol';
import { epochMs } from './clock.js';
import type { SimHost } from './sim-host.js';

/** The maximum time from a decision to its action. A stop and its verification can be slow. */
const decidedMsMax = 120_000;

/**
 * Whether the agent has recently logged a decision to act. A retry of a recently failed action needs no new decision
 * event.
 */
export function hasWrittenDecision(host: SimHost, nowMs: number): boolean {
  return eventsOf(host).some(
    ({ kind, at }) =>
      (kind === 'decided' || kind === 'failed') && nowMs - (Date.parse(at) - epochMs) <= decidedMsMax,
  );
}

function eventsOf({ disk, paths }: SimHost): AgentEvent[] {
  return [`${paths.events}.1`, paths.events].flatMap((path) => {
    if (disk.entry(path)?.kind !== 'file') return [];
    return new TextDecoder()
      .decode(disk.read(path))
      .split('\n')
      .flatMap((line) => {
        try {
          const parsed = agentEventSchema.safeParse(JSON.parse(line));
          return parsed.success ? [parsed.data] : [];
        } catch {
          return [];
        }
      });
  });
}

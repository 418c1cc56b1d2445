/** Decides what began an outage of the local member. A sign that appears later is a symptom or a remedy. */

import type { ServiceExit } from '@etcd-agent/platform';
import { type OutageBounds, type OutageCause, type OutageReport, outageCauses } from '@etcd-agent/protocol';

export type NamedCause = Pick<OutageReport, 'cause' | 'detail'>;

/** When the evidence for a cause was first and last observed during an outage. */
export interface Sign extends NamedCause {
  readonly firstMs: number;
  readonly lastMs: number;
}

/** The stop hook logs an exit a moment after the first connection was refused. */
const exitLogDelayMs = 2_000;
/** A member notices the loss of its leader or its peers only after several timeouts. */
const onsetMs = 12_000;
/** An ordinary election leaves a member without a leader for a shorter time. */
const networkMsMin = 3_000;
/** Longer than one request, so that a single failed poll does not become an outage with a cause. */
const repeatedMsMin = 4_000;
const signMsMin: Readonly<Partial<Record<OutageCause, number>>> = {
  wrongAddress: repeatedMsMin,
  cutOff: networkMsMin,
  peerTraffic: networkMsMin,
  unresponsive: repeatedMsMin,
};

/**
 * Returns the exit or stop request that began the outage, if any.
 * @param wasHung whether etcd still accepted the first request that failed
 */
export function initialExit(
  exits: readonly ServiceExit[],
  downMs: number,
  wasHung: boolean,
): ServiceExit | undefined {
  return exits.find(({ atMs }) => atMs <= downMs + (wasHung ? 0 : exitLogDelayMs));
}

/** @param work the command or repair that was running, if any */
export function causeOfExit({ kind, status }: ServiceExit, work: string | undefined): NamedCause {
  switch (kind) {
    case 'agentStop':
      return { cause: 'planned', detail: work ?? 'the agent stopped etcd' };
    case 'stop':
      return work === undefined ? { cause: 'stopped', detail: '' } : { cause: 'planned', detail: work };
    case 'outOfMemory':
      return { cause: 'outOfMemory', detail: '' };
    case 'signalled':
      return { cause: 'exit', detail: status };
    case 'exited':
      return { cause: 'exit', detail: status && `status ${status}` };
  }
}

/** A sign counts if it appeared at the start, and lasted for a third of the outage or of its first minute. */
export function causeOfSigns(signs: readonly Sign[], { downMs, stillDownMs }: OutageBounds): NamedCause {
  const neededMs = Math.min(stillDownMs - downMs, 60_000) / 3;
  const lasting = signs.filter(
    ({ cause, firstMs, lastMs }) =>
      firstMs - downMs <= onsetMs && lastMs - firstMs >= Math.max(neededMs, signMsMin[cause] ?? 0),
  );
  const [sign] = outageCauses.flatMap((cause) => lasting.filter((each) => each.cause === cause));
  return { cause: sign?.cause ?? 'unknown', detail: sign?.detail ?? '' };
}

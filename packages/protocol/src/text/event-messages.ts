/**
 * Writes and reads the event messages that have a structure. An event has no field for its step or for a refusal, and
 * agents keep the events that earlier releases recorded, so these formats are part of the wire protocol.
 */

import { waitCauses } from '../conditions/causes.js';
import type { GuardResultView } from '../schemas/member/healing.js';

/** The message about a healing step. If there is no detail, the message is the step's name alone. */
export function formatStepMessage(step: string, detail: string): string {
  return `${step}: ${detail}`;
}

/** Other messages can have the same form, so the caller must check that it knows the step. */
export function parseStepMessage(message: string): { readonly step: string; readonly detail: string } {
  const [, step = '', detail = ''] = /^(\w+)(?:: (.*))?$/s.exec(message) ?? [];
  return { step, detail };
}

/** Precedes the list of an application's key prefixes, which ends its message. Support bundles omit the list. */
export const keyPrefixListLabel = 'by live data, without history: ';

/** Lists safety checks, as in `quorum: 1 of 3 ...; paused: ...`. */
export function formatGuardReasons(guards: readonly GuardResultView[]): string {
  return guards.map(({ guard, reason }) => `${guard}: ${reason}`).join('; ');
}

const guardName = new RegExp(`(^|; )(?:${waitCauses.join('|')}): `, 'g');

/** Keeps only the reasons of a `formatGuardReasons`. */
export function withoutGuardNames(text: string): string {
  return text.replace(guardName, '$1');
}

export function refusedRequestMessage(by: string, why: string): string {
  return `refused a request from ${by}: ${why}`;
}

/** `what` must not contain a colon. */
export function refusedByGuardsMessage(what: string, by: string, failed: readonly GuardResultView[]): string {
  return `${what} (requested by ${by}): ${formatGuardReasons(failed)}`;
}

/** Whether an `operator` event reports a refusal. */
export function isRefusalMessage(message: string): boolean {
  return /^refused a request from |^[^:]+ \(requested by /.test(message);
}

/**
 * Records an event whenever the agent refuses a request. `coordinator events` then shows what was requested, by whom,
 * and which safety checks failed. Automatic actions that are blocked are reported separately by the healing loop.
 */
import {
  type DecisionEvidence,
  Fault,
  type GuardResultView,
  type MethodTable,
  type RpcHandlers,
  refusedByGuardsMessage,
  refusedRequestMessage,
} from '@etcd-agent/protocol';
import { failedGuards } from '../heal/plan/guards/guards.js';
import type { EventLog } from '../host/state/events.js';
import type { RpcCallContext } from './call-context.js';

/** Maps each RPC method to the rule name shown in the event log. Unlisted methods appear under their own names. */
const rules: Readonly<Record<string, string>> = {
  'heal.pause': 'pause',
  'member.remove': 'removeMember',
  'member.replace': 'replaceMember',
  'disk.accept': 'acceptDisk',
};

/** Maximum length of a string value in an event's `evidence` field. */
const textCharsMax = 500;

/** Wraps RPC handlers so that every refused request is recorded in the event log. */
export function recordRefusals<T extends MethodTable>(
  handlers: RpcHandlers<T, RpcCallContext>,
): RpcHandlers<T, RpcCallContext> {
  const wrapped = Object.entries(handlers).map(([method, handle]) => [
    method,
    async (params: { readonly by?: string }, context: RpcCallContext) => {
      try {
        return await (handle as (params: unknown, context: RpcCallContext) => Promise<unknown>)(
          params,
          context,
        );
      } catch (error) {
        if (error instanceof Fault && (error.kind === 'refused' || error.kind === 'staleGeneration')) {
          const by = params.by ?? context.caller.name;
          const text = refusedRequestMessage(by, error.message);
          await context.reconciler.healer.events.record('operator', rules[method] ?? method, text, { by });
        }
        throw error;
      }
    },
  ]);
  return Object.fromEntries(wrapped) as RpcHandlers<T, RpcCallContext>;
}

/**
 * Records an event for a refused request, listing the failed safety checks. For example:
 * `member 8e9e05c52164694d not removed (requested by ann): quorum: 1 of 3 ...`
 */
export async function recordRefusal(
  events: EventLog,
  { rule, what, by, guards }: { rule: string; what: string; by: string; guards: readonly GuardResultView[] },
): Promise<void> {
  const failed = failedGuards(guards);
  const reasons = failed.map(({ guard, reason }) => [guard, reason.slice(0, textCharsMax)]);
  const evidence: DecisionEvidence = { by, ...Object.fromEntries(reasons) };
  await events.record('operator', rule, refusedByGuardsMessage(what, by, failed), evidence);
}

/** Presents a merged outage as a row of `events`. */
import type { Outage } from '@etcd-agent/protocol';
import { outageEventKind, outageRow } from '@etcd-agent/protocol';
import type { NodeEvent } from './read-events.js';

/** The row belongs to no agent's log, so its sequence number is 0. */
export function outageEvent(outage: Outage, node = outage.origins[0] ?? ''): NodeEvent {
  const { startedAt, text, delays: _, ...fields } = outageRow(outage);
  const evidence = Object.entries(fields).flatMap(([key, value]) =>
    value === null ? [] : [[key, typeof value === 'object' ? value.join() : value]],
  );
  return {
    seq: 0,
    at: startedAt,
    kind: outageEventKind(outage),
    rule: 'outage',
    message: text,
    evidence: Object.fromEntries(evidence),
    node,
  };
}

/** Formats events either as a table or, when streaming, one at a time. */
import { stringify } from 'yaml';
import { apiVersion, type OutputFormat } from '../../base/view.js';
import type { NodeEvent } from '../../cluster/events/read-events.js';
import { table } from './table.js';

export function eventTable(events: readonly NodeEvent[]): string {
  return table(
    ['TIME', 'NODE', 'KIND', 'RULE', 'MESSAGE'],
    events.map(({ at, node, kind, rule, message }) => [at, node, kind, rule, message]),
  );
}

/** Formats one event for `--follow`, including the trailing newline. */
export function eventLine(event: NodeEvent, format: OutputFormat): string {
  const document = { apiVersion, kind: 'Event', event };
  switch (format) {
    case 'table': {
      const { at, node, kind, rule, message } = event;
      return `${at}  ${node}  ${kind.padEnd('operator'.length)}  ${rule}  ${message}\n`;
    }
    case 'json':
      return `${JSON.stringify(document)}\n`;
    case 'yaml':
      return `---\n${stringify(document, { lineWidth: 0 })}`;
  }
}

/** `coordinator events`. */

import type { AgentEvent, WaitReason } from '@etcd-agent/protocol';
import { isWaitRule, problemCatalog, problemIdOf } from '@etcd-agent/protocol';
import { stringify } from 'yaml';
import { withNextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { apiVersion, type CommandView, type OutputFormat } from '../../../base/view.js';
import {
  exitCodeForResponses,
  failedAgentNotes,
  failedAgentsDocument,
} from '../../../cluster/agents/query-agents.js';
import { type EventQuery, queryEvents, streamEvents } from '../../../cluster/events/query-events.js';
import type { NodeEvent } from '../../../cluster/events/read-events.js';
import type { CliOptions } from '../../definitions/index.js';
import { writeStderr, writeStdout } from '../../output/streams.js';
import { renderTable } from '../../output/table.js';
import { sanitizeForTerminal } from '../../output/terminal-text.js';

export async function eventsHandler(
  { stateDir }: CommandContext,
  { follow, format, ...query }: CliOptions<'events'>,
): Promise<CommandView> {
  if (follow) return followEvents(stateDir, query, format);
  const { shown, answers, history } = await queryEvents(stateDir, query);
  const exit = exitCodeForResponses(answers);
  return {
    document: {
      kind: 'Events',
      events: shown,
      silent: failedAgentsDocument(answers.unreachable),
      warnings: history.warnings,
    },
    table: shown.length === 0 ? '' : eventTable(shown),
    exit: exit === 'ok' && history.hasFailedQuery ? 'degraded' : exit,
    notes: [
      ...failedAgentNotes(answers.unreachable),
      ...history.warnings.map((text) => warning('unknown', text)),
      ...(shown.length === 0 ? ['no events'] : []),
      ...answers.responded.flatMap(({ nodeAddress, value }) =>
        postponedHealingNotes(nodeAddress.name, value),
      ),
    ],
  };
}

/**
 * Returns advice if the node's latest event shows that self-healing is postponed. The agent logs no event when the wait
 * ends, so this also checks that the wait is still listed in the agent's current status (`waiting`).
 */
export function postponedHealingNotes(
  node: string,
  {
    events: known,
    waiting,
  }: { readonly events: readonly AgentEvent[]; readonly waiting: readonly WaitReason[] },
): string[] {
  const newest = known.at(-1);
  const wait = newest?.kind === 'waiting' ? waiting.find(({ rule }) => rule === newest.rule) : undefined;
  if (wait === undefined || !isWaitRule(wait.rule)) return [];
  const { cause } = problemCatalog[problemIdOf(wait)];
  return [withNextStep(`${node} is waiting: ${cause}`, refusalAdvice.memberUnhealthy({ node }).next)];
}

/** Streams events until the user presses Ctrl-C, then exits successfully. */
async function followEvents(stateDir: string, query: EventQuery, format: OutputFormat): Promise<CommandView> {
  const controller = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, () => controller.abort());
  // Stop when the reader closes the pipe, as in `coordinator events --follow | head`.
  process.stdout.once('close', () => controller.abort());
  await streamEvents(stateDir, query, {
    emit: (batch) => {
      for (const event of batch) writeStdout(eventLine(event, format));
    },
    notify: (text) => writeStderr(`${text}\n`),
    signal: controller.signal,
  });
  return { document: undefined, table: undefined };
}

function eventTable(events: readonly NodeEvent[]): string {
  return renderTable(
    ['TIME', 'NODE', 'KIND', 'RULE', 'MESSAGE'],
    events.map(({ at, node, kind, rule, message }) => [at, node, kind, rule, message]),
  );
}

/** Formats one event for `--follow`, including the trailing newline. */
function eventLine(event: NodeEvent, format: OutputFormat): string {
  const document = { apiVersion, kind: 'Event', event };
  switch (format) {
    case 'table': {
      const { at, node, kind, rule, message } = event;
      return `${at}  ${node}  ${kind.padEnd('operator'.length)}  ${rule}  ${sanitizeForTerminal(message)}\n`;
    }
    case 'json':
      return `${JSON.stringify(document)}\n`;
    case 'yaml':
      return `---\n${stringify(document, { lineWidth: 0 })}`;
  }
}

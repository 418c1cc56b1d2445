/** `coordinator audit list|show`: shows the finished and unfinished operations recorded in the state directory. */

import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import {
  type AuditLog,
  type AuditRecord,
  readAuditLog,
  runningCommand,
} from '../../../store/audit/audit-log.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';

/** Default number of operations to list (roughly one screenful). */
const limitDefault = 30;

export async function auditListHandler(
  { stateDir }: CommandContext,
  flags: CliOptions<'audit list'>,
): Promise<CommandView> {
  const state = await StateDir.open(stateDir);
  const log = await readAuditLog(state);
  const matching = log.records.filter((record) => matchesFilter(record, flags));
  const limit = flags.limit ?? (flags.sinceMs === undefined ? limitDefault : matching.length);
  const shown = limit === 0 ? [] : matching.slice(-limit);
  return {
    document: { kind: 'AuditList', operations: shown, unreadableLines: log.unreadable },
    table: shown.length === 0 ? '' : auditTable(shown),
    notes: [
      ...(shown.length === 0 ? ['no matching operations'] : []),
      ...(shown.length < matching.length
        ? [`${matching.length - shown.length} older operations not shown; use --limit N to see more`]
        : []),
      ...unreadableNotes(state, log),
      ...(await openNotes(state, log.records)),
    ],
  };
}

export async function auditShowHandler(
  { stateDir }: CommandContext,
  { id }: CliOptions<'audit show'>,
): Promise<CommandView> {
  const state = await StateDir.open(stateDir);
  const log = await readAuditLog(state);
  const record = find(log.records, id);
  return {
    document: { kind: 'AuditOperation', operation: record },
    table: auditDetails(record),
    notes: [...unreadableNotes(state, log), ...(await openNotes(state, [record]))],
  };
}

function matchesFilter(record: AuditRecord, { action, node, sinceMs }: CliOptions<'audit list'>): boolean {
  if (action !== undefined && !`${record.action} `.startsWith(`${action} `)) return false;
  if (node !== undefined && !record.nodes.includes(node)) return false;
  return sinceMs === undefined || Date.parse(record.endedAt ?? record.beganAt) >= Date.now() - sinceMs;
}

/** Finds an operation by its full ID or a unique prefix of at least four characters. */
function find(records: readonly AuditRecord[], id: string): AuditRecord {
  const exact = records.find((record) => record.id === id);
  const alike = id.length < 4 ? [] : records.filter((record) => record.id.startsWith(id));
  if (exact !== undefined) return exact;
  if (alike.length === 1) return alike[0]!;
  throw new Failure({
    exit: 'usage',
    what: alike.length === 0 ? `no operation ${id} in the audit log` : `${id} matches several operation IDs`,
    where: alike.map((record) => `${record.id}  ${record.action}`),
    next: `${coordinator()} audit list`,
  });
}

/** Lists unfinished operations and the commands that resume them. */
async function openNotes(state: StateDir, records: readonly AuditRecord[]): Promise<string[]> {
  const open = records.filter(
    ({ outcome, resume, settledBy }) =>
      settledBy === undefined && (outcome === 'unfinished' || (outcome === 'failed' && resume)),
  );
  if (open.length === 0) return [];
  const running = await runningCommand(state);
  return [
    ...(running === undefined ? [] : [`currently running: ${running}`]),
    ...open.map(
      ({ id, action, outcome, resume }) =>
        `${action} (${shortId(id)}) ${outcome === 'failed' ? 'failed' : 'has not finished'}` +
        (resume === undefined ? '' : `; ${nextStep(resume)}`),
    ),
  ];
}

function unreadableNotes(state: StateDir, { unreadable }: AuditLog): string[] {
  if (unreadable.length === 0) return [];
  const lines = unreadable.slice(0, 5).join(', ');
  return [
    `skipped ${unreadable.length} unreadable lines in ${state.file('audit.jsonl')} (${lines}${unreadable.length > 5 ? ', …' : ''})`,
  ];
}

/** Length of the abbreviated operation ID shown in the output. */
const shortIdLength = 8;

function shortId(id: string): string {
  return id.slice(0, shortIdLength);
}

function auditTable(records: readonly AuditRecord[]): string {
  return renderTable(
    ['ID', 'STARTED', 'ACTION', 'NODES', 'BY', 'OUTCOME'],
    records.map(({ id, beganAt, action, nodes, by, outcome, settledBy }) => [
      shortId(id),
      beganAt,
      action,
      nodes.join(','),
      by,
      settledBy === undefined ? outcome : `${outcome}, then ${shortId(settledBy)}`,
    ]),
  );
}

function auditDetails(record: AuditRecord): string {
  const { id, action, nodes, by, beganAt, endedAt, outcome, why, runs, plan, steps, before, after } = record;
  const facts: readonly (readonly [string, string | undefined])[] = [
    ['id', id],
    ['action', action],
    ['nodes', nodes.length === 0 ? undefined : nodes.join(', ')],
    ['by', by],
    ['started', beganAt],
    ['ended', endedAt ?? '-'],
    ['outcome', why === undefined ? outcome : `${outcome}: ${why}`],
    ['runs', runs === 1 ? undefined : String(runs)],
    ['before', json(before)],
    ['after', json(after)],
  ];
  const width = Math.max(...facts.map(([name]) => name.length));
  const lines = facts.flatMap(([name, value]) =>
    value === undefined ? [] : [`${name.padEnd(width)}  ${value}`],
  );
  if (plan.length > 0)
    lines.push('', 'plan', ...plan.map((sentence, index) => `  ${index + 1}. ${sentence}`));
  if (steps.length > 0) lines.push('', stepTable(steps));
  return lines.join('\n');
}

function stepTable(steps: AuditRecord['steps']): string {
  return renderTable(
    ['ENDED', 'STEP', 'TOOK', 'OUTCOME'],
    steps.map(({ at, step, ms, outcome, why }) => [
      at,
      step,
      ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`,
      why === undefined ? outcome : `${outcome}: ${why}`,
    ]),
  );
}

function json(value: unknown): string | undefined {
  return value === undefined ? undefined : JSON.stringify(value);
}

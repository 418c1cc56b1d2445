/** Reads an agent's healing records: its events, the journal of the current repair and the repair history. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type AgentEvent, outageReportRule } from '@etcd-agent/protocol';
import type { TestNode } from '../../support/index.js';

/** All retained events, oldest first. Skips a partially written line. */
function eventsOf(node: TestNode): AgentEvent[] {
  return ['events.jsonl.1', 'events.jsonl'].flatMap((name) =>
    (node.read('agent', name) ?? '')
      .split('\n')
      .flatMap((line) => (line.endsWith('}') ? [JSON.parse(line) as AgentEvent] : [])),
  );
}

/** The sequence number of the newest event, for use as `after` in `eventLines`. */
export function latestEventSequence(node: TestNode): number {
  return eventsOf(node).at(-1)?.seq ?? 0;
}

/**
 * Formats each event after sequence number `after` as `kind rule message`, for output and for matching. Omits the outage
 * reports, which record no action and can follow any election.
 */
export function eventLines(node: TestNode, after = 0): string[] {
  return eventsOf(node)
    .filter(({ seq, rule }) => seq > after && rule !== outageReportRule)
    .map(({ kind, rule, message }) => `${kind} ${rule} ${message}`);
}

export interface RepairJournalView {
  readonly stage: string;
  readonly rule: string;
  readonly oldId: string;
  readonly newId?: string;
  readonly attempts: number;
}

/** The journal of the repair in progress, if any. */
export function readRepairJournal(node: TestNode): RepairJournalView | undefined {
  const path = join(node.stateDir, 'repair.json');
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as RepairJournalView;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

export interface PastRepair {
  readonly rule: string;
  readonly oldMemberId: string;
  readonly newMemberId: string;
  readonly quarantines: readonly string[];
}

/** Finished repairs, newest last. */
export function readPastRepairs(node: TestNode): readonly PastRepair[] {
  const text = node.read('agent', 'healing.json');
  return text === undefined ? [] : (JSON.parse(text) as { history: PastRepair[] }).history;
}

/** The absolute paths of this node's quarantined data directories. */
export function listQuarantinedDirs(node: TestNode): string[] {
  const siblings = readdirSync(node.dir)
    .filter((name) => name.startsWith('data.quarantine-'))
    .map((name) => join(node.dir, name));
  const inside = existsSync(node.dataDir)
    ? readdirSync(node.dataDir)
        .filter((name) => name.startsWith('.quarantine-'))
        .map((name) => join(node.dataDir, name))
    : [];
  return [...siblings, ...inside];
}

/** Whether the agent has seen its member serve, and has no open outage. Only then does a fault begin a new one. */
export function isRecordedAsServing(node: TestNode): boolean {
  const { servedMs, open } = JSON.parse(node.read('agent', 'outages.json') ?? '{}');
  return servedMs !== undefined && open.length === 0;
}

/**
 * Whether the agent has recorded the member's current database as independent. The ID is not enough: a new member starts
 * with an empty database of its own, whose record remains for a few seconds after the leader's copy has replaced it.
 */
export function hasVote(node: TestNode, memberId: string): boolean {
  const mark = JSON.parse(node.read('agent', 'independence.json') ?? '{}');
  const database = statSync(join(node.dataDir, 'member', 'snap', 'db'), { throwIfNoEntry: false });
  return mark.memberId === memberId && mark.file.startsWith(`${database?.ino} `);
}

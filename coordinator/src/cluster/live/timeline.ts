/** Merges the agents' events and the commands in the audit log into one bounded list. */
import { linuxFiles } from '@etcd-agent/platform';
import { type Outage, outageEventKind, outageLengthText, outageRow, utcText } from '@etcd-agent/protocol';
import { type AuditRecord, parseAuditLog } from '../../store/audit/audit-log.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { readEventsAfter, readNewestEvents } from '../events/read-events.js';
import { type NodeLink, significantOffsetMs } from '../link/dial-node.js';
import type { TimelineEntry } from './document.js';
import { liveStatusLimits } from './limits.js';
import {
  isRoutineEvent,
  mergeEntriesAcrossNodes,
  type NodeEvent,
  summarizeEvents,
} from './summarize-events.js';

type Agent = Pick<NodeLink, 'call' | 'nodeAddress' | 'certificateSha256' | 'clock'>;

export class EventTimeline {
  private events: NodeEvent[] = [];
  private readonly cursors = new Map<string, { readonly certificate: string; readonly seq: number }>();
  private commands: readonly AuditRecord[] = [];
  private auditVersion = '';

  /** Returns true if the audit log has changed since the last call. */
  async readAuditLog(state: StateDir): Promise<boolean> {
    const path = state.file('audit.jsonl');
    const file = await linuxFiles.stat(path);
    const version = file.kind === 'file' ? `${file.ino} ${file.size}` : '';
    if (version === this.auditVersion) return false;
    const text = version === '' ? '' : await linuxFiles.readTail(path, liveStatusLimits.auditBytesMax);
    this.commands = parseAuditLog(text).records.slice(-liveStatusLimits.timelineEntriesMax);
    this.auditVersion = version;
    return true;
  }

  /** An agent that fails keeps its earlier events, and is read from the same position next time. */
  async readEvents(agents: readonly Agent[]): Promise<void> {
    const read = await Promise.all(agents.map((agent) => this.newEventsOf(agent).catch(() => [])));
    this.events = newestFirst([...read.flat(), ...this.events]);
  }

  entries(isCommandRunning: boolean, outages: readonly Outage[] = []): TimelineEntry[] {
    const running = isCommandRunning ? this.commands.findLast(({ endedAt }) => !endedAt) : undefined;
    const commands = this.commands.map((record) => commandEntry(record, record === running));
    return mergeEntriesAcrossNodes(
      newestFirst([
        ...summarizeEvents(this.events),
        ...commands.reverse(),
        ...outages.flatMap(outageEntries),
      ]),
    );
  }

  private async newEventsOf(agent: Agent): Promise<NodeEvent[]> {
    const { nodeAddress, certificateSha256: certificate, clock } = agent;
    const cursor = this.cursors.get(nodeAddress.name);
    // A reinstalled agent has a new certificate, and numbers its events from 1 again.
    // The first read has no limit, because the newest events may all be routine. An agent keeps a few thousand.
    const { events, newest } =
      cursor?.certificate === certificate
        ? await readEventsAfter(agent, cursor.seq)
        : await readNewestEvents(agent, { sinceMs: undefined, limit: undefined });
    this.cursors.set(nodeAddress.name, { certificate, seq: newest });
    const offsetMs = significantOffsetMs(clock);
    return events
      .filter((event) => !isRoutineEvent(event))
      .reverse()
      .map(({ node, seq, at, kind, rule, message }) => ({
        id: `${node} ${seq} ${at}`,
        at: new Date(Date.parse(at) - offsetMs).toISOString(),
        node,
        kind,
        rule,
        message,
      }));
  }
}

/** Omits the plan and the recorded details, which can name keys and files. */
function commandEntry(record: AuditRecord, isUnfinishedLast: boolean): TimelineEntry {
  const { beganAt, action, nodes, by, outcome, why, steps, settledBy } = record;
  const isRunning = isUnfinishedLast && settledBy === undefined;
  const step = steps.at(-1)?.step;
  const progress = isRunning ? step && `last step: ${step}` : 'interrupted';
  const detail = outcome === 'unfinished' ? progress : why;
  const kinds = {
    ok: 'done',
    refused: 'refused',
    failed: 'failed',
    unfinished: isRunning ? 'started' : 'failed',
  } as const;
  return {
    // The ID of a single action is its line number, which changes as the end of the log moves.
    id: `audit ${beganAt} ${action} ${nodes.join()}`,
    at: beganAt,
    source: 'operator',
    nodes,
    kind: kinds[outcome],
    rule: null,
    title: action,
    text: detail === undefined ? `by ${by}` : `by ${by}; ${detail}`,
  };
}

function newestFirst<T extends Pick<TimelineEntry, 'id' | 'at'>>(entries: readonly T[]): T[] {
  return [...new Map(entries.map((entry) => [entry.id, entry])).values()]
    .filter(({ at }) => !Number.isNaN(Date.parse(at)))
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at))
    .slice(0, liveStatusLimits.timelineEntriesMax);
}

/** Returns the recovery, if the outage has ended, and then its start. */
export function outageEntries(outage: Outage): TimelineEntry[] {
  const start = outageEntry(outage);
  const { scope, backMs } = outage;
  if (backMs === undefined || scope === 'election') return [start];
  const recovery: TimelineEntry = {
    ...start,
    id: `${start.id} recovery`,
    at: new Date(backMs).toISOString(),
    kind: 'done',
    rule: 'recovery',
    // A member's outage also ends if an operator removes the member.
    title: scope === 'cluster' ? 'Cluster recovered' : 'Member outage ended',
    text: `the outage lasted ${outageLengthText(outage)}`,
  };
  return [recovery, start];
}

function outageEntry(outage: Outage): TimelineEntry {
  const { startedAt: at, scope, members: nodes, text } = outageRow(outage);
  const title = { cluster: 'Cluster outage', member: 'Member outage', election: 'Election' }[scope];
  const id = `${title} ${nodes.join()} ${utcText(outage.downMs)}`;
  return { id, at, source: 'agent', nodes, kind: outageEventKind(outage), rule: 'outage', title, text };
}

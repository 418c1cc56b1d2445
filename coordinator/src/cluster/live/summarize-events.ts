/** Condenses the agents' events into entries that a person can scan. `coordinator events` shows all of them unchanged. */
import {
  type AgentEvent,
  isRefusalMessage,
  parseStepMessage,
  type WaitRule,
  withoutGuardNames,
} from '@etcd-agent/protocol';
import type { TimelineEntry } from './document.js';

export interface NodeEvent extends Pick<AgentEvent, 'at' | 'kind' | 'rule' | 'message'> {
  readonly id: string;
  readonly node: string;
}

const briefMs = 10_000;
/** Short enough that the steps of a rolling restart do not appear to be simultaneous. */
const simultaneousMs = 1_000;

/** Successful backups and deliveries recur on a schedule, and would push the repairs out of the timeline. */
export function isRoutineEvent({ kind, rule }: Pick<AgentEvent, 'kind' | 'rule'>): boolean {
  return (
    ['snapshot', 'upload', 'webhook', 'archive', 'diskBudget'].includes(rule) &&
    (kind === 'decided' || kind === 'done')
  );
}

/** `events` and the result are newest first. */
export function summarizeEvents(events: readonly NodeEvent[]): TimelineEntry[] {
  return events.flatMap((event, index) => {
    const onNode = ({ node }: NodeEvent) => node === event.node;
    const later = events.slice(0, index).filter(onNode).reverse();
    const earlier = events.slice(index + 1).filter(onNode);
    const outcome = later.find((each) => isSameStep(event, each));
    if (event.kind === 'decided' && outcome !== undefined) return [];
    if (event.kind === 'waiting' && isTransient(event, later)) return [];
    const decision = earlier.find((each) => isSameStep(event, each));
    return [entryOf(event, decision?.kind === 'decided' ? decision : undefined)];
  });
}

/** Merges entries that differ only in their node, such as a pause that every agent records. Newest first. */
export function mergeEntriesAcrossNodes(entries: readonly TimelineEntry[]): TimelineEntry[] {
  const merged: TimelineEntry[] = [];
  for (const entry of entries.toReversed()) {
    const last = merged.at(-1);
    const isRepeat =
      last !== undefined &&
      (['source', 'kind', 'title', 'text'] as const).every((key) => last[key] === entry[key]) &&
      isWithin(simultaneousMs, last, entry) &&
      entry.nodes.length === 1 &&
      !last.nodes.includes(entry.nodes[0]!);
    if (isRepeat) merged[merged.length - 1] = { ...last, nodes: [...last.nodes, ...entry.nodes].sort() };
    else merged.push(entry);
  }
  return merged.reverse();
}

function entryOf(event: NodeEvent, decision: NodeEvent | undefined): TimelineEntry {
  const { id, at, node, rule, kind, message } = event;
  const { step, detail } = partsOf(event);
  const entry = { id, at, nodes: [node], rule, title: ruleTitles.get(rule) ?? rule };
  if (kind === 'operator')
    return isRefusalMessage(message)
      ? { ...entry, source: 'operator', kind: 'refused', title: 'Request', text: message }
      : { ...entry, source: 'operator', kind: 'done', text: message };
  return {
    ...entry,
    source: 'agent',
    kind: kind === 'started' ? 'done' : kind === 'decided' ? 'started' : kind,
    title: stepTitles.get(step)?.[kind === 'done' ? 1 : 0] ?? entry.title,
    // A completed step has only its name. The reason is in the decision.
    text: withoutGuardNames(detail || (decision ? partsOf(decision).detail : '')),
  };
}

/** For an event that is not about a step, `step` is empty. */
function partsOf({ kind, message }: NodeEvent): { step: string; detail: string } {
  const { step, detail } = parseStepMessage(message);
  return kind !== 'waiting' && stepTitles.has(step) ? { step, detail } : { step: '', detail: message };
}

function isSameStep(a: NodeEvent, b: NodeEvent): boolean {
  const { step } = partsOf(a);
  return step !== '' && a.rule === b.rule && step === partsOf(b).step;
}

/** True for a wait that its rule's next step ended at once. */
function isTransient(wait: NodeEvent, later: readonly NodeEvent[]): boolean {
  return later.some(
    (each) => each.rule === wait.rule && each.kind === 'decided' && isWithin(briefMs, wait, each),
  );
}

function isWithin(ms: number, a: { readonly at: string }, b: { readonly at: string }): boolean {
  return Math.abs(Date.parse(a.at) - Date.parse(b.at)) < ms;
}

/**
 * By healing step: the title until the step has succeeded, and the title afterward.
 *
 * An event of a newer agent keeps its rule name as its title.
 */
const stepTitles: ReadonlyMap<string, readonly [begun: string, done: string]> = new Map(
  Object.entries({
    beginRepair: ['Starting a repair', 'Started a repair'],
    abandonRepair: ['Canceling the repair', 'Canceled the repair'],
    moveLeader: ['Transferring leadership', 'Transferred leadership'],
    transferLeadership: ['Moving leadership to a faster member', 'Moved leadership to a faster member'],
    handOver: ['Transferring leadership', 'Transferred leadership'],
    stopEtcd: ['Stopping etcd', 'Stopped etcd'],
    stopVoter: ['Stopping etcd', 'Stopped etcd'],
    removeMember: ['Removing the old member', 'Removed the old member'],
    quarantineData: ['Moving the old data aside', 'Moved the old data aside'],
    addMember: ['Adding a new member', 'Added a new member'],
    adoptEntry: ['Reusing an unstarted member', 'Reused an unstarted member'],
    startJoin: ['Starting the new member', 'Started the new member'],
    takeBack: ['Undoing a failed join', 'Undid a failed join'],
    forgetEntry: ['Discarding a removed member', 'Discarded a removed member'],
    removeReceived: ["Deleting a failed learner's data", "Deleted a failed learner's data"],
    promote: ['Promoting the learner', 'Promoted the learner to voter'],
    finishRepair: ['Completing the repair', 'Completed the repair'],
    adoptMember: ['Updating the member ID', 'Updated the member ID'],
    checkDisk: ['Verifying the disk', 'Verified the disk'],
    startEtcd: ['Starting etcd', 'Started etcd'],
    restartEtcd: ['Restarting etcd', 'Restarted etcd'],
    restoreFiles: ["Restoring etcd's files", "Restored etcd's files"],
    disarm: ['Disarming an alarm', 'Disarmed an alarm'],
    removeOrphan: ['Removing an orphaned member', 'Removed an orphaned member'],
    writeRow: ['Correcting the member list', 'Corrected the member list'],
    compact: ['Compacting the history', 'Compacted the history'],
    defragment: ['Defragmenting the database', 'Defragmented the database'],
    measurePrefixes: ['Finding the largest prefixes', 'Found the largest prefixes'],
  } as const),
);

const healingTitles: Record<WaitRule, string> = {
  lowDiskSpace: 'Disk space is low',
  moveSlowLeader: 'Leadership stays with a slow member',
  slowMember: 'etcd is slow',
  fence: 'The cluster was re-created',
  operation: 'Restore or recovery',
  stopFormer: 'The data predates a restore',
  dnsFailure: 'DNS resolution is failing',
  wrongAddress: "The node's address is missing",
  accessDenied: 'etcd denies the agent access',
  resumeRepair: 'Repair in progress',
  foreignData: "The data is another cluster's",
  adoptMember: "The data is another member's",
  diskStalled: 'A disk stalled',
  snapshotDirUnavailable: 'The snapshot directory is unavailable',
  databaseLocked: 'Another process has locked the database',
  historyNotCompacted: 'The key history is not compacted',
  snapshotsLeftBehind: 'Snapshots remain in a previous directory',
  hostCloned: 'A clone of the host is running',
  stateDiskUnusable: 'The agent cannot write its files',
  stateFileDamaged: 'A state file is damaged',
  restoreFiles: "etcd's files were changed",
  rejoinFormer: 'The node missed a restore',
  rejoinMisled: 'A restore interrupted the join',
  rejoinReplaced: 'The host was reinstalled',
  rejoinDataGone: 'The data is missing',
  newDisk: 'The disk has changed',
  damagedDatabase: 'The database is damaged',
  rejoinCorrupt: 'The data is corrupt',
  rejoinRolledBack: 'The WAL has lost entries',
  rejoinRemoved: 'The member was removed',
  rejoinHashDiffers: 'The data is inconsistent',
  dataDisputed: 'An operator must choose which data to keep',
  membersDiverged: 'The members have different data',
  corruptAlarm: "A peer's data is inconsistent",
  replaceMember: 'Member replacement',
  startEtcd: 'etcd is down',
  unhang: 'etcd is not responding',
  etcdCrashes: 'etcd keeps exiting',
  promoteLearner: 'The member is still a learner',
  disarmCorrupt: 'The CORRUPT alarm is active',
  removeOrphan: 'A member is orphaned',
  quorumLost: 'The agent finds no quorum',
  readsTimeOut: 'Reads time out',
  noSpace: 'The NOSPACE alarm is active',
  hostSilent: 'Cannot reach another host',
  repeatedOutages: 'Another host has repeated outages',
  memberRows: 'The member list is incorrect',
  compactHistory: 'The database is near its quota',
  defragment: 'Defragmentation',
  disarmNoSpace: 'The NOSPACE alarm is active',
  quotaFull: 'The data fills the quota',
  backupDamaged: 'Damaged backup',
  zeroedValue: 'A value has a block of zeros',
  backupReplaced: 'Replaced backup',
  writesLost: 'Lost writes',
  filesHidden: "etcd's files are hidden",
  rolledBack: 'Rollback',
  dependentUnits: 'Units that depend on etcd',
};

/** By rule, for events that are not healing steps. */
const ruleTitles: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ...healingTitles,
    agent: 'Agent started',
    adopt: 'Adoption',
    acceptDisk: 'New disk',
    certificateEnds: 'Certificate expiry',
    fileRewritten: 'A managed file was changed',
    outage: 'Outage',
    pause: 'Healing paused',
    resume: 'Healing resumed',
    removeMember: 'Member removal',
    restartEtcd: 'Planned restart',
    snapshot: 'Scheduled snapshot',
    archive: 'Continuous backup',
    upload: 'Snapshot upload',
    webhook: 'Webhook delivery',
  }),
);

/**
 * Collects the raft positions that agents have recorded for the local member. A report stays valid after its sender has
 * gone, and one that proves a rollback is stored, so that it also survives a reboot.
 */
import { isDeepStrictEqual } from 'node:util';
import { FileError, ignoreErrors, readDiskVerified } from '@etcd-agent/platform';
import { type RaftPositionView, raftPositionSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../../host/agent-host.js';
import { StateFile } from '../../../host/state/state-file.js';
import { higher, type ObservationHistory } from '../cluster/observation-history.js';
import type { PeerObservation } from '../cluster/observe-cluster.js';
import { isBeyond, type RecordedPosition } from '../derive-state.js';
import type { WalEndPosition } from '../local/local-facts.js';

const recordSchema = z.object({
  memberId: z.string(),
  /** The position that the WAL lacks. */
  proof: z
    .object({
      ...raftPositionSchema.shape,
      by: z.string(),
      /** The etcd that was already running. An override that started this process did not know of the proof. */
      pid: z.int().optional(),
    })
    .optional(),
  /**
   * The end of a WAL that contradicted the WAL mark or the stop mark, which do not survive a reboot. The marks name no
   * position, and the lost records may contain no entry.
   */
  cut: z.object({ ...raftPositionSchema.shape, commit: z.number() }).optional(),
  /** The position up to which an operator has accepted the loss. */
  accepted: z
    .object({
      ...raftPositionSchema.shape,
      /** By agent: the first index that it reported after the override. Only newer writes can raise that index. */
      firstIndexes: z.record(z.string(), raftPositionSchema.shape.index),
    })
    .optional(),
});
type RollbackRecord = z.infer<typeof recordSchema>;

export class RecordedPositions {
  onOverride: (lost: RecordedPosition) => Promise<unknown> = async () => {};
  private readonly file: StateFile<RollbackRecord>;
  /** An unreadable file blocks no start, but is read again until a new proof replaces it. */
  private isLoaded = false;
  private record: RollbackRecord | undefined;
  private isSaved = true;
  /** Whether this process found the cut itself. The marks then still exist, and are more exact. */
  private hasMarks = false;
  /** The latest reports, by peer and member. */
  private readonly reports = new Map<string, RecordedPosition>();

  constructor(
    private readonly host: AgentHost,
    private readonly history: ObservationHistory,
  ) {
    this.file = new StateFile(host.files, host.paths.diskRollback, {
      schema: recordSchema,
      onDamage: 'absent',
    });
  }

  /** The position that the local WAL is proven to lack, unless an operator has accepted the loss. */
  get missing(): RecordedPosition | undefined {
    const { record } = this;
    return record?.proof && { ...record.proof, memberId: record.memberId };
  }

  /** Call this before the other methods. */
  async learn(memberId: string, peers: readonly PeerObservation[]): Promise<void> {
    if (!this.isLoaded) await this.load().catch(ignoreErrors(FileError));
    if (!this.isSaved) await this.save(this.record);
    for (const peer of peers) {
      const report = peer.kind === 'up' && peer.view.remembered.find((each) => each.memberId === memberId);
      const key = `${peer.node} ${memberId}`;
      const known = this.reports.get(key);
      if (report && (known === undefined || isBeyond(report, known)))
        this.reports.set(key, { ...report, by: peer.node });
    }
    await this.noteFirstIndexes(memberId);
  }

  /** Omits the terms and indexes whose loss an operator has accepted. */
  of(memberId: string): RecordedPosition[] {
    const { proof, accepted } = this.recordOf(memberId);
    const recorded = this.reported(memberId).map((each) => withoutAccepted(each, accepted));
    return proof === undefined ? recorded : [...recorded, { ...proof, memberId }];
  }

  /** Stores the proof if the WAL, which ends at `end`, is behind. */
  async compare(memberId: string, end: RaftPositionView, pid: number | undefined): Promise<void> {
    const later = this.of(memberId).filter((each) => isBeyond(each, end));
    const highest = (field: keyof RaftPositionView): RecordedPosition =>
      later.reduce((a, b) => (BigInt(b[field]) > BigInt(a[field]) ? b : a));
    if (later.length === 0) return;
    const { index, by } = highest('index');
    const proof = { term: highest('term').term, index, by, pid };
    const record = this.recordOf(memberId);
    const known = record.proof;
    const isKnown = known !== undefined && !isBeyond(proof, known);
    if (!isKnown || (pid === undefined && known.pid !== undefined)) await this.save({ ...record, proof });
  }

  /** Stores or withdraws the finding of the marks. `end` must describe this member's stopped WAL as it is now. */
  async noteMarks(memberId: string, end: WalEndPosition & { readonly isCut: boolean }): Promise<void> {
    const { position, commit = 0, damaged, isCut } = end;
    // A damaged WAL is still damaged after a reboot.
    if (position === undefined || damaged || !(isCut || this.hasMarks)) return;
    this.hasMarks = isCut;
    const record = this.recordOf(memberId);
    const cut = isCut ? { ...position, commit } : undefined;
    if (!isDeepStrictEqual(cut, record.cut)) await this.save({ ...record, cut });
  }

  /** Whether the WAL has nothing more than one that the marks showed to be cut. */
  wasCut(memberId: string, { position, commit = 0 }: WalEndPosition): boolean {
    const { cut } = this.recordOf(memberId);
    if (cut === undefined || position === undefined || this.hasMarks) return false;
    return !isBeyond(position, cut) && commit <= cut.commit;
  }

  /** Ends the proof if an operator has started etcd in spite of it, or if the member serves again. */
  async noteRunning(memberId: string, pid: number, isServing: boolean): Promise<void> {
    if (isServing) this.reports.clear();
    // An undone restore brings the previous member back, so its proof stays.
    const { proof, cut, accepted } = this.recordOf(memberId);
    if (proof === undefined && cut === undefined) return;
    const approval = await readDiskVerified(this.host.files, this.host.paths.diskVerified);
    const isOverridden = approval?.bootId === '' && proof?.pid !== pid;
    if (isOverridden && proof !== undefined) {
      const term = higher(accepted?.term, proof.term);
      const index = higher(accepted?.index, proof.index);
      await this.save({ memberId, accepted: { term, index, firstIndexes: {} } });
      await this.onOverride({ ...proof, memberId }).catch(ignoreErrors(FileError));
    } else if (isOverridden || isServing) await this.save({ memberId, accepted });
  }

  private reported(memberId: string): RecordedPosition[] {
    const own = this.history.positions().map((each) => ({ ...each, by: 'this agent' }));
    return [...own, ...this.reports.values()].filter((each) => each.memberId === memberId);
  }

  private recordOf(memberId: string): RollbackRecord {
    return this.record?.memberId === memberId ? this.record : { memberId };
  }

  /** An agent that was unreachable during the override may return with a position from the abandoned log. */
  private async noteFirstIndexes(memberId: string): Promise<void> {
    const record = this.recordOf(memberId);
    const { accepted } = record;
    if (accepted === undefined) return;
    const added = this.reported(memberId).filter(({ by }) => !Object.hasOwn(accepted.firstIndexes, by));
    if (added.length === 0) return;
    const indexes = Object.fromEntries(added.map(({ by, index }) => [by, index]));
    await this.save({
      ...record,
      accepted: { ...accepted, firstIndexes: { ...accepted.firstIndexes, ...indexes } },
    });
  }

  private async load(): Promise<void> {
    const stored = await this.file.read();
    // A save during the read is newer.
    if (!this.isLoaded) this.record = stored;
    this.isLoaded = true;
  }

  /** If the disk is full, the record applies from memory until it can be written. */
  private async save(record: RollbackRecord | undefined): Promise<void> {
    const isEmpty = (record?.proof ?? record?.cut ?? record?.accepted) === undefined;
    this.record = isEmpty ? undefined : record;
    this.isLoaded = true;
    this.isSaved = (await this.file.save(this.record).then(() => true, ignoreErrors(FileError))) === true;
  }
}

/** An agent keeps the highest term and index that it has seen, so each can be left over from the abandoned log. */
function withoutAccepted(report: RecordedPosition, accepted: RollbackRecord['accepted']): RecordedPosition {
  if (accepted === undefined) return report;
  const limits = [accepted.index, accepted.firstIndexes[report.by] ?? accepted.index];
  return {
    ...report,
    term: BigInt(report.term) > BigInt(accepted.term) ? report.term : '0',
    index: limits.some((limit) => BigInt(report.index) > BigInt(limit)) ? report.index : '0',
  };
}

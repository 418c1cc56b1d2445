/**
 * Tracks which of this agent's snapshots predate the last replacement of the cluster's data. The list is stored in
 * `snapshot-history.json` instead of being derived from a time, so a clock step cannot invalidate new snapshots.
 */
import { join } from 'node:path';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';

const historySchema = z.object({
  id: z.string(),
  /** The timestamps that identify the snapshots of earlier histories. */
  discarded: z.array(z.string()),
});
type History = z.infer<typeof historySchema>;

export interface KnownSnapshots {
  /** The timestamps of the snapshots that this agent stores or has uploaded. */
  readonly takenAt: readonly string[];
  /** The incarnation that the newest of them was taken from, if known. */
  readonly incarnationId: string | undefined;
}

export class SnapshotHistory {
  private readonly file: StateFile<History>;
  private history: History | undefined;
  private savedId: string | undefined;
  private currentId: string | undefined;
  private changedMs: number | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'paths' | 'clock'>) {
    const path = join(host.paths.stateDir, 'snapshot-history.json');
    this.file = new StateFile(host.files, path, { schema: historySchema, onDamage: 'absent' });
  }

  /** Returns true if the spec starts another history. Takes effect at once, even while a snapshot delays `sync`. */
  observe(spec: MemberSpec): boolean {
    const isChanged = this.currentId !== undefined && this.currentId !== historyId(spec);
    this.currentId = historyId(spec);
    if (isChanged) this.changedMs = this.host.clock.monotonicMs();
    return isChanged;
  }

  /** Brings the list up to date. Must run before a snapshot is taken, and never during one. */
  async sync(spec: MemberSpec, known: () => Promise<KnownSnapshots>): Promise<void> {
    const id = historyId(spec);
    if (this.history === undefined) {
      this.history = await this.file.read();
      this.savedId = this.history?.id;
    }
    this.currentId ??= id;
    if (this.history?.id !== id) {
      const { takenAt, incarnationId = spec.cluster.bootstrapId } = await known();
      // Before format 9, there was no file, but the upload recorded the incarnation. This also covers a lost file.
      const isOldFormatHistory = this.history === undefined && incarnationId === spec.cluster.bootstrapId;
      this.history = { id, discarded: isOldFormatHistory ? [] : [...takenAt] };
    }
    if (this.savedId === id || (spec.snapshots ?? this.savedId) === undefined) return;
    try {
      await this.file.save(this.history);
      this.savedId = id;
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      // A full state disk must not stop snapshots to another disk. The next call tries again.
    }
  }

  /** Adds snapshots to the list. If that cannot be saved, the next snapshot finds them again. */
  async discard(takenAt: readonly string[]): Promise<void> {
    const added = takenAt.filter((at) => !this.isDiscarded(at));
    if (this.history === undefined || added.length === 0) return;
    this.history.discarded.push(...added);
    await this.file.save(this.history).catch(ignoreErrors(FileError));
  }

  isDiscarded(takenAt: string): boolean {
    const { history, currentId } = this;
    return history !== undefined && (history.id !== currentId || history.discarded.includes(takenAt));
  }

  /** The time since the history changed, or infinity if it has not changed while this process was running. */
  ageMs(): number {
    return this.host.clock.monotonicMs() - (this.changedMs ?? Number.NEGATIVE_INFINITY);
  }
}

/** An undo can reinstate an earlier bootstrap ID, so the ID of the replaced cluster is part of the identity. */
function historyId({ cluster: { bootstrapId, previous } }: MemberSpec): string {
  return `${bootstrapId}/${previous?.[0]?.bootstrapId ?? ''}`;
}

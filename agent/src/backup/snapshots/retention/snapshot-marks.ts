/**
 * Records which snapshots are wrong or damaged. A mark is a file of its own, because earlier releases ignore a snapshot
 * whose metadata has an unknown field.
 */
import type { ZeroedRecord } from '@etcd-agent/etcd';
import { type Clock, FileError, type Files, ignoreErrors } from '@etcd-agent/platform';
import { type SnapshotDefect, snapshotDefectSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { StateFile } from '../../../host/state/state-file.js';

const extension = '.defect.json';
const markSchema = snapshotDefectSchema.extend({
  /** Whether the snapshot once counted as a backup, and may therefore be in the bucket. */
  wasVerified: z.boolean(),
});
export type SnapshotMark = z.infer<typeof markSchema>;
export type FoundDefect = Omit<SnapshotDefect, 'at'> & { readonly at?: string };

/** Methods take the snapshot's path. */
export class SnapshotMarks {
  /** The snapshots in which this process has found no structural damage, with the warnings of that check. */
  readonly checked = new Map<string, readonly string[]>();
  /** The values with a zeroed block that the same check has found. */
  readonly zeroed = new Map<string, readonly ZeroedRecord[]>();
  /** Called if a snapshot of the local member has such values. */
  onZeroed: (records: readonly ZeroedRecord[], takenAt: string) => Promise<void> = async () => {};
  /** Retention keeps the last snapshot up to each of these times, because later ones have an unsettled value. */
  cleanTimes: () => Promise<readonly string[]> = async () => [];
  /** Called after a snapshot is marked. */
  onMarked: () => Promise<void> = async () => {};
  /** A full or read-only disk must not make the agent forget a mark. */
  private readonly unsaved = new Map<string, SnapshotMark>();

  constructor(
    private readonly files: Files,
    private readonly clock: Pick<Clock, 'now'>,
  ) {}

  async read(path: string): Promise<SnapshotMark | undefined> {
    return this.unsaved.get(path) ?? this.file(path).read();
  }

  async existIn(directory: string): Promise<boolean> {
    if (this.unsaved.size > 0) return true;
    if (!(await this.files.exists(directory))) return false;
    return (await this.files.list(directory)).some((name) => name.endsWith(extension));
  }

  /** Avoids a read for each snapshot. `listing` has the paths of the files in its directory. */
  mayExist(path: string, listing: ReadonlySet<string>): boolean {
    return this.unsaved.has(path) || listing.has(this.file(path).path);
  }

  async add(path: string, defect: FoundDefect, wasVerified: boolean): Promise<void> {
    this.unsaved.set(path, { at: this.clock.now().toISOString(), ...defect, wasVerified });
    await this.flush();
    await this.onMarked();
  }

  /** Tries to write the marks that are only in memory. */
  async flush(): Promise<void> {
    for (const [path, mark] of this.unsaved)
      await this.file(path)
        .save(mark)
        .then(() => this.unsaved.delete(path), ignoreErrors(FileError));
  }

  async remove(path: string): Promise<void> {
    this.unsaved.delete(path);
    this.checked.delete(path);
    this.zeroed.delete(path);
    const file = this.file(path);
    if (await this.files.exists(file.path)) await file.save(undefined);
  }

  private file(path: string): StateFile<SnapshotMark> {
    const format = { schema: markSchema, onDamage: 'absent' } as const;
    return new StateFile(this.files, path.replace(/\.snapshot\.db$/, extension), format);
  }
}

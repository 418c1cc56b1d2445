/**
 * Remembers the values with a zeroed block that any check has found. The record outlasts both the WAL that confirmed a
 * value and the defragmentation that hides one. backup/damage/zeroed-value-watch.ts settles them.
 */
import { join } from 'node:path';
import {
  BoltError,
  limitZeroed,
  MalformedDataError,
  matchRecords,
  type RecordMatch,
  type ZeroedRecord,
  zeroedRecordId,
} from '@etcd-agent/etcd';
import { FileError, type Files, ignoreErrors } from '@etcd-agent/platform';
import { instantSchema, zeroedRecordSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { Mutex } from '../../host/mutex.js';
import { StateFile } from '../../host/state/state-file.js';

const valueSchema = zeroedRecordSchema.extend({
  /**
   * - `new`: the snapshots and the log have not been searched yet.
   * - `open`: nothing shows whether a client wrote the zeros.
   * - `damaged`: an earlier snapshot has another value at the same revision.
   * - `confirmed`: the log or an independent member has the same value.
   */
  state: z.enum(['new', 'open', 'damaged', 'confirmed']),
  /** False once the local member no longer serves the value. */
  isCurrent: z.boolean(),
  foundAt: instantSchema,
  /** The snapshots that were taken up to this time are not known to have the value. */
  cleanAt: instantSchema,
});
export type ZeroedValue = z.infer<typeof valueSchema>;

const fileBytesMax = 768 * 1024;

export class ZeroedValues {
  onAdded = (): void => {};
  private readonly changes = new Mutex();
  private values: readonly ZeroedValue[] | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'paths' | 'clock'>) {}

  async list(): Promise<readonly ZeroedValue[]> {
    const stored = this.values ?? (await this.file().read());
    this.values ??= stored ?? [];
    return this.values;
  }

  /** @param takenAt the time of the snapshot that has the records, unless they are from the member's own file */
  async add(records: readonly ZeroedRecord[], takenAt?: string): Promise<void> {
    if (records.length === 0) return;
    const foundAt = this.host.clock.now().toISOString();
    const initial = { state: 'new', foundAt, cleanAt: justBefore(takenAt ?? foundAt) } as const;
    await this.change((values) => {
      const others = new Map(values.map((value) => [zeroedRecordId(value), value]));
      const found = records.map((record) => ({
        ...(others.get(zeroedRecordId(record)) ?? { ...record, ...initial }),
        isCurrent: true,
      }));
      for (const record of records) others.delete(zeroedRecordId(record));
      const rest = [...others.values()].sort((a, b) => Number(isUnsettled(b)) - Number(isUnsettled(a)));
      return limitZeroed([...found, ...rest], fileBytesMax);
    });
    this.onAdded();
  }

  update(changed: readonly ZeroedValue[]): Promise<void> {
    const byId = new Map(changed.map((value) => [zeroedRecordId(value), value]));
    return this.change((values) => values.map((value) => byId.get(zeroedRecordId(value)) ?? value));
  }

  private change(apply: (values: readonly ZeroedValue[]) => ZeroedValue[]): Promise<void> {
    return this.changes.run(async () => {
      const before = await this.list();
      const after = apply(before);
      if (JSON.stringify(before) === JSON.stringify(after)) return;
      this.values = after;
      // A full disk must not block a start or a backup.
      await this.file().save(after).catch(ignoreErrors(FileError));
    });
  }

  private file(): StateFile<ZeroedValue[]> {
    return new StateFile(this.host.files, join(this.host.paths.stateDir, 'zeroed-values.json'), {
      schema: z.array(valueSchema),
      onDamage: 'absent',
      onReadError: 'absent',
      layout: 'line',
    });
  }
}

export function isUnsettled({ state, isCurrent }: ZeroedValue): boolean {
  return isCurrent && state !== 'confirmed';
}

/** The names in the bucket have whole seconds. */
export function justBefore(at: string): string {
  return new Date(Date.parse(at) - 1_000).toISOString();
}

/** Returns an empty list if the file is unreadable. */
export async function matchInFile(
  files: Files,
  path: string,
  records: readonly ZeroedRecord[],
): Promise<RecordMatch[]> {
  if (records.length === 0) return [];
  const matches = matchRecords((offset, length) => files.readRange(path, offset, length), records);
  return (await matches.catch(ignoreErrors(FileError, BoltError, MalformedDataError))) ?? [];
}

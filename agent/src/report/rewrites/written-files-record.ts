/**
 * Stores what the agent last wrote to each managed file, so that it can detect changes made while it was not running.
 * The record is a cache. It is deleted before the agent changes a managed file and is saved again later, so a power
 * failure can lose it but cannot leave it outdated.
 */

import type { Files } from '@etcd-agent/platform';
import * as z from 'zod';
import { Mutex } from '../../host/mutex.js';
import { StateFile } from '../../host/state/state-file.js';

const writtenFileSchema = z.strictObject({
  sha256: z.string(),
  /** The content of etcd.conf and the CA files, for comparison with the running etcd. Never set for a key. */
  text: z.string().optional(),
  /** The foreign version that is in place and has been reported. It is `harmless` if the agent need not restore it. */
  foreign: z.strictObject({ sha256: z.string(), harmless: z.boolean() }).optional(),
});
export type WrittenFile = z.infer<typeof writtenFileSchema>;

const recordSchema = z.strictObject({ run: z.int(), files: z.record(z.string(), writtenFileSchema) });

export class WrittenFilesRecord {
  private readonly file: StateFile<z.infer<typeof recordSchema>>;
  private readonly mutex = new Mutex();
  /** The text of the record, if this process has saved it. */
  private saved: string | undefined;
  private writers = 0;

  /** @param run Increases by one each time that an agent of any version starts with this state directory. */
  constructor(
    files: Files,
    path: string,
    private readonly run: number,
  ) {
    this.file = new StateFile(files, path, {
      schema: recordSchema,
      onDamage: 'absent',
      onReadError: 'absent',
      layout: 'compact',
    });
  }

  /**
   * Returns the record of the previous run. Any older record is ignored, because an agent that does not maintain it,
   * such as an earlier release, may have written the files since then. The same check invalidates the record on disk
   * once this run has started, so it need not be deleted.
   */
  async load(): Promise<Map<string, WrittenFile>> {
    const record = await this.file.read();
    return new Map(record?.run === this.run - 1 ? Object.entries(record.files) : []);
  }

  /** Saves the record if it has changed, unless a managed file is being written. */
  save(written: ReadonlyMap<string, WrittenFile>): Promise<void> {
    return this.mutex.run(async () => {
      const record = { run: this.run, files: Object.fromEntries(written) };
      const text = JSON.stringify(record);
      const isUnused = written.size === 0 && this.saved === undefined;
      if (this.writers > 0 || isUnused || text === this.saved) return;
      // A failed write may still have replaced the file.
      this.saved = '';
      await this.file.save(record);
      this.saved = text;
    });
  }

  /** Runs `write` while no valid record is on disk. A failure to delete the record does not block the write. */
  async invalidateDuring(write: () => Promise<void>, onError: (error: unknown) => void): Promise<void> {
    this.writers += 1;
    try {
      await this.mutex
        .run(async () => {
          if (this.saved !== undefined) await this.file.save(undefined);
          this.saved = undefined;
        })
        .catch(onError);
      await write();
    } finally {
      this.writers -= 1;
    }
  }
}

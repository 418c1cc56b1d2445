/**
 * Remembers the files with which the running etcd started. After a mount, an unmount or a rename, etcd keeps writing to
 * them, although their paths lead elsewhere. The agent may not inspect another user's file descriptors.
 */
import { join } from 'node:path';
import { isWalSegment } from '@etcd-agent/etcd';
import { FileError, type Files, ignoreErrors, readDiskVerified } from '@etcd-agent/platform';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';
import { walPathOf } from './wal-links.js';

/** `wal`, `snap` and `segment` are `<device>:<inode>`. etcd replaces none of them, unlike its database. */
const recordSchema = z.object({
  bootId: z.string(),
  pid: z.int(),
  wal: z.string(),
  snap: z.string(),
  segmentName: z.string(),
  segment: z.string(),
  /** Set if the `diskVerified` marker file was deleted because the files were hidden. */
  isWithdrawn: z.boolean(),
});
type OpenFilesRecord = z.infer<typeof recordSchema>;

type Reader = Pick<Files, 'stat' | 'list'>;

export class OpenFiles {
  private record: OpenFilesRecord | undefined;

  constructor(private readonly host: Pick<AgentHost, 'files' | 'paths' | 'machine'>) {}

  /** Loads the record of a previous agent process, unless the host has rebooted since. */
  async takeOver(): Promise<void> {
    const { files, paths, machine } = this.host;
    const format = { schema: recordSchema, onDamage: 'absent', onReadError: 'absent' } as const;
    const record = await new StateFile(files, paths.openFiles, format).read();
    if (record?.bootId === (await machine.bootId())) this.record = record;
  }

  /**
   * Whether the paths have stopped leading to the files of etcd process `pid`. The first call for a process records its
   * files, so call this as soon as it has started. An I/O error proves nothing, and is reported elsewhere.
   */
  async areDisplaced(dataDir: string, pid: number, files: Reader = this.host.files): Promise<boolean> {
    return (await this.compare(dataDir, pid, files).catch(ignoreErrors(FileError))) === true;
  }

  isWithdrawn(pid: number): boolean {
    return this.record?.pid === pid && this.record.isWithdrawn;
  }

  async setWithdrawn(pid: number, isWithdrawn: boolean): Promise<void> {
    if (this.record?.pid === pid) await this.save({ ...this.record, isWithdrawn });
  }

  private async compare(dataDir: string, pid: number, files: Reader): Promise<boolean> {
    const walDir = walPathOf(dataDir);
    const known = this.record?.pid === pid ? this.record : undefined;
    const [wal, snap, knownSegment] = await Promise.all([
      identityOf(files, walDir),
      identityOf(files, join(dataDir, 'member', 'snap')),
      known && identityOf(files, join(walDir, known.segmentName)),
    ]);
    if (known === undefined) {
      if (await this.differsFromMark(dataDir, files)) return true;
    } else {
      if (wal !== known.wal || (snap !== undefined && snap !== known.snap)) return true;
      // etcd purges old segments, and a newer one is then recorded.
      if (knownSegment !== undefined && knownSegment !== known.segment) return true;
    }
    // A new member has yet to create its files.
    if (wal === undefined || snap === undefined) return false;
    const segmentName = (await files.list(walDir)).filter(isWalSegment).at(-1);
    if (segmentName === undefined || segmentName === known?.segmentName) return false;
    const segment = await identityOf(files, join(walDir, segmentName));
    if (segment === undefined) return false;
    const bootId = await this.host.machine.bootId();
    await this.save({ bootId, pid, wal, snap, segmentName, segment, isWithdrawn: this.isWithdrawn(pid) });
    return false;
  }

  /** etcd may have started while no agent was recording. It did so only in the directory that the WAL mark names. */
  private async differsFromMark(dataDir: string, files: Reader): Promise<boolean> {
    const verified = await readDiskVerified(this.host.files, this.host.paths.diskVerified);
    return verified?.mark !== undefined && verified.mark.directory !== (await identityOf(files, dataDir));
  }

  /** If the file cannot be written, the record lasts as long as this process. */
  private async save(record: OpenFilesRecord): Promise<void> {
    const { files, paths } = this.host;
    this.record = record;
    await files
      .writeAtomic(paths.openFiles, `${JSON.stringify(record)}\n`, { mode: 0o644, volatile: true })
      .catch(ignoreErrors(FileError));
  }
}

async function identityOf(files: Reader, path: string): Promise<string | undefined> {
  const status = await files.stat(path);
  if (status.kind === 'denied') throw new FileError('inspect', path, status.code, 'permission denied');
  return 'ino' in status ? `${status.dev}:${status.ino}` : undefined;
}

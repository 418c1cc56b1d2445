/** Defines where a node keeps its files in a snapshot directory, and implements that for the default directory. */
import { join } from 'node:path';
import { FileError, type Files, ignoreErrors } from '@etcd-agent/platform';
import { clusterFromSnapshotName, type StoredSnapshot } from '@etcd-agent/protocol';
import type { Ownership } from '../plan/backup-owner.js';

export interface DirectoryLayout {
  /** Only this node uses it. */
  readonly workDir: string;
  /** The parent of this node's `log/` and `tested.json`. */
  readonly homeDir: string;
  /** Creates the snapshot directory and `workDir`. */
  prepare(): Promise<void>;
  /** Takes over the files that this node wrote to other paths before format 13, or in an earlier installation. */
  inherit(): Promise<void>;
  ownershipOf(name: string, readMetadata: () => Promise<StoredSnapshot | undefined>): Promise<Ownership>;
  /** Reserves and returns a name for a new snapshot. */
  claim(snapshot: Pick<StoredSnapshot, 'name' | 'origin'>): Promise<string>;
  release(name: string): Promise<void>;
  /** The log archives that this node may only read. */
  otherLogDirs(): Promise<string[]>;
  /** The logs and working files that any agent may have left before format 13. They are never deleted. */
  leftovers(): Promise<string[]>;
}

/** The default directory, which no other agent uses. */
export class PrivateLayout implements DirectoryLayout {
  readonly workDir: string;

  constructor(
    protected readonly files: Files,
    readonly homeDir: string,
    private readonly cluster?: string,
  ) {
    this.workDir = join(homeDir, '.etcd-agent-work');
  }

  async prepare(): Promise<void> {
    await this.files.makeDirectory(this.homeDir, { mode: 0o700 });
    await this.files.makeDirectory(this.workDir, { mode: 0o700 });
  }

  /** A partial upload then resumes or expires. */
  async inherit(): Promise<void> {
    const { files, homeDir, workDir } = this;
    for (const path of await listOldFormatParts(files, homeDir)) {
      await this.prepare();
      await files.makeDirectory(join(workDir, 'incoming'), { mode: 0o700 });
      await files.move(join(homeDir, path), join(workDir, path)).catch(ignoreErrors(FileError));
    }
  }

  /** The host may have belonged to another cluster, or the cluster may have been renamed. */
  async ownershipOf(name: string): Promise<Ownership> {
    const isOther = this.cluster !== undefined && namesOtherCluster(name, this.cluster);
    return { kind: isOther ? 'uncertain' : 'own' };
  }

  async claim({ name }: Pick<StoredSnapshot, 'name'>): Promise<string> {
    return name;
  }

  async release(): Promise<void> {}

  async otherLogDirs(): Promise<string[]> {
    return [];
  }

  leftovers(): Promise<string[]> {
    return listOldFormatWork(this.files, this.homeDir);
  }
}

/** Only the name of a scheduled snapshot includes its cluster. */
export function namesOtherCluster(name: string, cluster: string): boolean {
  return ![name, cluster].includes(clusterFromSnapshotName(name));
}

/** Before format 13, `incoming/` and `trial/` were directly in the snapshot directory. */
export async function listOldFormatWork(files: Files, directory: string): Promise<string[]> {
  const paths = await listOldFormatParts(files, directory);
  for (const name of await listIfReadable(files, join(directory, 'trial')))
    if (['data', 'data.part', 'copy.db'].includes(name)) paths.push(join('trial', name));
  return paths.map((path) => join(directory, path));
}

/** The path may be another program's file or private directory. */
export async function listIfReadable(files: Files, path: string): Promise<readonly string[]> {
  return files.list(path).catch((error: unknown) => {
    if (error instanceof FileError && ['ENOENT', 'ENOTDIR', 'EACCES'].includes(error.code)) return [];
    throw error;
  });
}

async function listOldFormatParts(files: Files, directory: string): Promise<string[]> {
  return (await listIfReadable(files, join(directory, 'incoming')))
    .filter((name) => /^(own|aside|database|[0-9a-f]{64}|objects-.{36}\.snapshot\.db)\.part$/.test(name))
    .map((name) => join('incoming', name));
}

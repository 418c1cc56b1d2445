/** The layout of a directory that has only working files. */

import { join } from 'node:path';
import { FileError, type Files } from '@etcd-agent/platform';
import { PrivateLayout } from './directory-layout.js';

export class WorkLayout extends PrivateLayout {
  override readonly workDir: string = this.homeDir;

  constructor(files: Files, parent: string) {
    super(files, join(parent, '.etcd-agent-work'));
  }

  /** The etcd user can create entries in the data directory. */
  override async prepare(): Promise<void> {
    await this.files.makeDirectory(this.homeDir, { mode: 0o700 });
    if (await isOwnDirectory(this.files, this.homeDir)) return;
    throw new FileError('use', this.homeDir, 'EPERM', 'it is a symbolic link or belongs to another user');
  }

  override async inherit(): Promise<void> {}
}

export async function isOwnDirectory(files: Files, path: string): Promise<boolean> {
  const status = await files.stat(path);
  return status.kind === 'directory' && !status.link && status.uid === process.getuid?.();
}

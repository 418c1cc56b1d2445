/** A file system whose large files have only a size. It has no latency, so years pass in seconds. */
import { basename, dirname } from 'node:path';
import { FileError, type FileStatus, type Files } from '@etcd-agent/platform';

export class SparseDisk {
  /** Excludes etcd's live data and the files of other programs. */
  capacityBytes = 1e12;
  readonly contents = new Map<string, { readonly size: number; readonly text: string }>();
  readonly directories = new Map<string, Set<string>>([['/', new Set()]]);
  private totalBytes = 0;

  readonly files: Files = {
    exists: async (path: string) => this.stat(path).kind !== 'missing',
    stat: async (path: string) => this.stat(path),
    readLink: async (_path: string) => undefined,
    readText: async (path: string) => (this.contents.get(path) ?? fail(path, 'ENOENT')).text,
    list: async (path: string) => [...(this.directories.get(path) ?? fail(path, 'ENOENT'))].sort(),
    makeDirectory: async (path: string) => this.makeDirectory(path),
    writeAtomic: async (path: string, data: string | Uint8Array) =>
      this.write(path, data.length, typeof data === 'string' ? data : ''),
    appendDurable: async (path: string, line: string) =>
      this.write(path, this.usedBytes(path) + line.length + 1),
    remove: async (path: string) => this.remove(path),
    removeTree: async (path: string) => this.remove(path),
    removeIfEmpty: async (path: string) => {
      if (this.directories.get(path)?.size === 0) this.remove(path);
    },
    move: async (from: string, to: string) => {
      this.write(to, this.usedBytes(from));
      this.remove(from);
    },
    freeBytes: async () => this.freeBytes,
    usedBytes: async (path: string) => this.usedBytes(path),
  } as unknown as Files;

  get freeBytes(): number {
    return Math.max(0, this.capacityBytes - this.totalBytes);
  }

  write(path: string, size: number, text = ''): void {
    if (size > this.freeBytes) fail(path, 'ENOSPC');
    this.makeDirectory(dirname(path)).add(basename(path));
    this.totalBytes += size - this.usedBytes(path);
    this.contents.set(path, { size, text });
  }

  usedBytes(path: string): number {
    const names = [...(this.directories.get(path) ?? [])];
    return names.reduce(
      (sum, name) => sum + this.usedBytes(`${path}/${name}`),
      this.contents.get(path)?.size ?? 0,
    );
  }

  remove(path: string): void {
    for (const name of this.directories.get(path) ?? []) this.remove(`${path}/${name}`);
    this.totalBytes -= this.usedBytes(path);
    this.contents.delete(path);
    this.directories.delete(path);
    this.directories.get(dirname(path))?.delete(basename(path));
  }

  private makeDirectory(path: string): Set<string> {
    if (!this.directories.has(path)) {
      this.makeDirectory(dirname(path)).add(basename(path));
      this.directories.set(path, new Set());
    }
    return this.directories.get(path)!;
  }

  private stat(path: string): FileStatus {
    const size = this.contents.get(path)?.size;
    if (size === undefined && !this.directories.has(path)) return { kind: 'missing' };
    const kind = size === undefined ? 'directory' : 'file';
    return { kind, size: size ?? 0, dev: 1, ino: 1, mode: 0o700, uid: 0, gid: 0, link: false };
  }
}

function fail(path: string, code: string): never {
  throw new FileError('write', path, code, code);
}

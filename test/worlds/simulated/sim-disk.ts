/**
 * The file systems of one simulated host: a tree of inodes that survives process exits and power cuts. etcd's `member`
 * directory is a single entry, whose files are generated on demand from the model's disk. Latency and crashes are
 * modelled in sim-files.ts.
 */
import { dirname } from 'node:path';
import { FileError, type FileStatus } from '@etcd-agent/platform';
import { cloneDisk, diskCorruptions, type EtcdDisk, encodeWal } from './etcd-disk.js';
import { writtenWal } from './etcd-wal.js';

interface Inode {
  readonly ino: number;
  mode: number;
  uid: number;
  gid: number;
}

interface SimFile extends Inode {
  readonly kind: 'file';
  content: Uint8Array;
}

export interface SimDirectory extends Inode {
  readonly kind: 'directory';
  readonly children: Map<string, SimEntry>;
  /** Set if this directory is a mount point. */
  mount: { readonly dev: number; readonly id: string } | undefined;
}

/** The `member` directory of an etcd data directory. */
export interface SimMember extends Inode {
  readonly kind: 'member';
  readonly disk: EtcdDisk;
}

export type SimEntry = SimFile | SimDirectory | SimMember;

/** The result of a path lookup: an entry of the tree, or a path inside a `member` directory. */
type Observation =
  | { readonly kind: 'entry'; readonly entry: SimEntry; readonly dev: number }
  | {
      readonly kind: 'inside';
      readonly file: boolean;
      readonly names: readonly string[];
      readonly bytes: () => Uint8Array;
      readonly isWal?: boolean;
      readonly ino: number;
      readonly dev: number;
    };

const rootDevice = { dev: 2049, id: '/ ext4 root' };

export type DiskCopy = SimDirectory;

export class SimDisk {
  #inodes = 1;
  readonly #root: SimDirectory;
  /** If true, writes fail with ENOSPC. */
  full = false;
  /** How many times the disk has been rolled back to an older copy. */
  rollBacks = 0;

  constructor() {
    this.#root = this.#directory(0o755);
    this.#root.mount = rootDevice;
  }

  observation(path: string): Observation | undefined {
    let entry: SimEntry = this.#root;
    let dev = rootDevice.dev;
    const parts = partsOf(path);
    for (let index = 0; index < parts.length; index++) {
      const part = parts[index]!;
      if (entry.kind === 'member') return this.#inspectMember(entry, parts.slice(index), dev);
      const next: SimEntry | undefined = entry.kind === 'directory' ? entry.children.get(part) : undefined;
      if (next === undefined) return undefined;
      entry = next;
      if (entry.kind === 'directory' && entry.mount !== undefined) dev = entry.mount.dev;
    }
    return { kind: 'entry', entry, dev };
  }

  entry(path: string): SimEntry | undefined {
    const observation = this.observation(path);
    return observation?.kind === 'entry' ? observation.entry : undefined;
  }

  status(path: string): FileStatus {
    const observation = this.observation(path);
    if (observation === undefined) return { kind: 'missing' };
    const { dev } = observation;
    if (observation.kind === 'inside') {
      const { file, ino } = observation;
      const bytes = observation.bytes();
      const size = file ? bytes.length : 4096;
      return {
        kind: file ? 'file' : 'directory',
        ino,
        dev,
        mode: 0o700,
        uid: 0,
        gid: 0,
        size,
        link: false,
        // The model has no timestamps. This value also changes when the end of a segment does.
        ...(observation.isWal && { changedMs: bytes.subarray(-64).reduce((sum, byte) => sum + byte, 0) }),
      };
    }
    const { entry } = observation;
    const { ino, mode, uid, gid } = entry;
    const file = entry.kind === 'file';
    const size = file ? entry.content.length : 4096;
    return { kind: file ? 'file' : 'directory', ino, dev, mode, uid, gid, size, link: false };
  }

  read(path: string): Uint8Array {
    const observation = this.observation(path);
    if (observation === undefined) throw fileNotFoundError('read', path);
    if (observation.kind === 'inside' && observation.file) return observation.bytes();
    if (observation.kind === 'entry' && observation.entry.kind === 'file') return observation.entry.content;
    throw new FileError('read', path, 'EISDIR', 'it is a directory');
  }

  /** Returns the start of a file. For a WAL, that is the metadata with its IDs. */
  readHead(path: string): Uint8Array {
    const member = this.entry(parentOf(parentOf(path)));
    return member?.kind === 'member' && path.endsWith('.wal') ? walHead(member.disk) : this.read(path);
  }

  list(path: string): readonly string[] {
    const observation = this.observation(path);
    if (observation === undefined) throw fileNotFoundError('list', path);
    if (observation.kind === 'inside') return observation.names;
    switch (observation.entry.kind) {
      case 'directory':
        return [...observation.entry.children.keys()].sort();
      case 'member':
        return memberNames;
      case 'file':
        throw new FileError('list', path, 'ENOTDIR', 'it is a file');
    }
  }

  /** Creates the directory and its missing parents. Returns whether it was created. */
  makeDirectory(path: string, mode: number, owner?: { uid: number; gid: number }): boolean {
    const parts = partsOf(path);
    let created = false;
    let at: SimDirectory = this.#root;
    for (const [index, part] of parts.entries()) {
      const last = index === parts.length - 1;
      const next = at.children.get(part);
      if (next !== undefined && next.kind !== 'directory') {
        if (next.kind === 'member' && last) return false;
        throw new FileError('make directory', path, 'ENOTDIR', 'a part of the path is no directory');
      }
      const directory = next ?? this.#directory(last ? mode : 0o755);
      if (next === undefined) {
        at.children.set(part, directory);
        created = last;
      }
      if (created) Object.assign(directory, { mode, ...owner });
      at = directory;
    }
    return created;
  }

  write(path: string, content: Uint8Array, mode: number, owner = { uid: 0, gid: 0 }): void {
    const [parent, name] = this.#parent('write', path);
    const before = parent.children.get(name);
    if (before !== undefined && before.kind !== 'file')
      throw new FileError('write', path, 'EISDIR', 'a directory is there');
    parent.children.set(name, { kind: 'file', ino: this.#inodes++, mode, ...owner, content });
  }

  /** Removes a path recursively. A missing path is not an error. */
  unlink(path: string): void {
    const observation = this.observation(path);
    if (observation === undefined) return;
    // etcd does not start without its database.
    const etcd = path.endsWith('/member/snap') ? this.member(dirname(dirname(path))) : undefined;
    if (etcd !== undefined) {
      etcd.damage = diskCorruptions.backend;
      return;
    }
    if (observation.kind === 'inside') throw new FileError('remove', path, 'EPERM', 'it belongs to etcd');
    const [parent, name] = this.#parent('remove', path);
    parent.children.delete(name);
  }

  rename(from: string, to: string): void {
    const both = `${from} to ${to}`;
    const source = this.observation(from);
    if (source?.kind !== 'entry') throw fileNotFoundError('move', both);
    if (this.observation(to) !== undefined)
      throw new FileError('move', both, 'EEXIST', 'something is there already');
    const [fromParent, fromName] = this.#parent('move', from);
    const [toParent, toName] = this.#parent('move', to);
    if (source.entry.kind === 'directory' && source.entry.mount !== undefined)
      throw new FileError('move', both, 'EBUSY', 'it is a mount point');
    if (this.deviceOf(from).dev !== this.deviceOf(to).dev)
      throw new FileError('move', both, 'EXDEV', 'another file system');
    fromParent.children.delete(fromName);
    toParent.children.set(toName, source.entry);
  }

  /** Returns the file system that contains the path, whether or not the path exists. */
  deviceOf(path: string): { readonly dev: number; readonly id: string; readonly mountPoint: string } {
    let found = { ...rootDevice, mountPoint: '/' };
    let at: SimEntry | undefined = this.#root;
    let walked = '';
    for (const part of partsOf(path)) {
      at = at?.kind === 'directory' ? at.children.get(part) : undefined;
      walked += `/${part}`;
      if (at?.kind === 'directory' && at.mount !== undefined) found = { ...at.mount, mountPoint: walked };
    }
    return found;
  }

  /** Mounts a new, empty file system at the path, which hides the previous contents. */
  mountNew(path: string): void {
    const [parent, name] = this.#parent('mount', path);
    const directory = this.#directory(0o755);
    const dev = 3000 + directory.ino;
    directory.mount = { dev, id: `${path} ext4 disk-${dev}` };
    parent.children.set(name, directory);
  }

  /** Returns the etcd data in a data directory. */
  member(dataDir: string): EtcdDisk | undefined {
    const found = this.entry(`${dataDir}/member`);
    return found?.kind === 'member' ? found.disk : undefined;
  }

  /** Creates the `member` directory, as etcd does when it starts without data. */
  putMember(dataDir: string, disk: EtcdDisk): void {
    this.makeDirectory(dataDir, 0o700);
    const [parent, name] = this.#parent('make', `${dataDir}/member`);
    parent.children.set(name, { kind: 'member', ino: this.#inodes++, mode: 0o700, uid: 0, gid: 0, disk });
  }

  /** Lists every `member` directory on the host, including quarantined ones. */
  members(): { readonly path: string; readonly disk: EtcdDisk }[] {
    const found: { path: string; disk: EtcdDisk }[] = [];
    const walk = (entry: SimEntry, path: string): void => {
      if (entry.kind === 'member') found.push({ path, disk: entry.disk });
      if (entry.kind === 'directory')
        for (const [name, child] of entry.children) walk(child, `${path}/${name}`);
    };
    walk(this.#root, '');
    return found;
  }

  /** Copies the whole disk. */
  copy(): DiskCopy {
    return copyOf(this.#root);
  }

  /** Rolls the disk back to `copy`, including the mounts that the copy had. */
  restore(copy: DiskCopy): void {
    this.rollBacks += 1;
    this.#root.children.clear();
    for (const [name, child] of copyOf(copy).children) this.#root.children.set(name, child);
  }

  /** Rolls back only the `member` directory of `dataDir`. */
  restoreMember(copy: DiskCopy, dataDir: string): void {
    let at: SimEntry | undefined = copy;
    for (const part of partsOf(`${dataDir}/member`))
      at = at?.kind === 'directory' ? at.children.get(part) : undefined;
    if (at?.kind === 'member') this.putMember(dataDir, cloneDisk(at.disk));
  }

  /** Returns the number of bytes used under the path. */
  used(path: string): number {
    const observation = this.observation(path);
    if (observation === undefined) return 0;
    if (observation.kind === 'inside') return observation.file ? observation.bytes().length : 0;
    const sum = (entry: SimEntry): number => {
      switch (entry.kind) {
        case 'file':
          return entry.content.length;
        case 'member':
          return databaseBytes;
        case 'directory':
          return [...entry.children.values()].reduce((total, child) => total + sum(child), 0);
      }
    };
    return sum(observation.entry);
  }

  #inspectMember(member: SimMember, parts: readonly string[], dev: number): Observation | undefined {
    const [first, second, third] = parts;
    if (third !== undefined || !memberNames.includes(first!)) return undefined;
    const files = filesOf(member, first as 'wal' | 'snap');
    const names = [...files.keys()].sort();
    const inode = member.ino * 1_000;
    if (second === undefined)
      return { kind: 'inside', file: false, names, bytes: () => new Uint8Array(), ino: inode, dev };
    const bytes = files.get(second);
    if (bytes === undefined) return undefined;
    const offset = second === 'db' ? (member.disk.receivedAt ?? 0) : names.indexOf(second);
    return {
      kind: 'inside',
      file: true,
      names: [],
      bytes,
      ino: inode + 1 + offset,
      dev,
      isWal: first === 'wal',
    };
  }

  #parent(operation: string, path: string): [SimDirectory, string] {
    const parts = partsOf(path);
    const name = parts.at(-1);
    const parent = this.entry(parentOf(path));
    if (name === undefined || parent?.kind !== 'directory') throw fileNotFoundError(operation, path);
    return [parent, name];
  }

  #directory(mode: number): SimDirectory {
    return {
      kind: 'directory',
      ino: this.#inodes++,
      mode,
      uid: 0,
      gid: 0,
      children: new Map(),
      mount: undefined,
    };
  }
}

/** File contents are never modified in place, so copies share them. */
function copyOf(directory: SimDirectory): SimDirectory {
  const children = new Map<string, SimEntry>();
  for (const [name, child] of directory.children)
    children.set(
      name,
      child.kind === 'directory'
        ? copyOf(child)
        : child.kind === 'member'
          ? { ...child, disk: cloneDisk(child.disk) }
          : { ...child },
    );
  return { ...directory, children };
}

/** The nominal size of the model's database, whose bytes are not stored. */
const databaseBytes = 64 * 1024;
const database = new Uint8Array(databaseBytes);

/** Returns the FileError for a missing path. */
export function fileNotFoundError(operation: string, path: string): FileError {
  return new FileError(operation, path, 'ENOENT', 'no such file or directory');
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}

const knownParts = new Map<string, readonly string[]>();

/** Cached, because the same few paths are looked up constantly. */
function partsOf(path: string): readonly string[] {
  let parts = knownParts.get(path);
  if (parts === undefined) {
    parts = path.split('/').filter((part) => part !== '');
    if (knownParts.size > 10_000) knownParts.clear();
    knownParts.set(path, parts);
  }
  return parts;
}

const memberNames: readonly string[] = ['snap', 'wal'];

function filesOf({ disk }: SimMember, directory: 'wal' | 'snap'): ReadonlyMap<string, () => Uint8Array> {
  if (directory === 'wal') {
    const { completed, name } = writtenWal(disk);
    const older = [...completed].map(([each, bytes]) => [each, () => bytes] as const);
    return new Map([...older, [name, () => walBytes(disk)]]);
  }
  const files = new Map([['db', () => database]]);
  if (disk.raftSnapshot === undefined) return files;
  const { term, index } = disk.raftSnapshot;
  const name = [term, index].map((number) => number.toString(16).padStart(16, '0')).join('-');
  return files.set(`${name}.snap`, () => new Uint8Array());
}

const knownHeads = new WeakMap<EtcdDisk, Uint8Array>();

/** Cached, because the head never changes and is read constantly. */
function walHead(disk: EtcdDisk): Uint8Array {
  let bytes = knownHeads.get(disk);
  if (bytes === undefined) {
    bytes = encodeWal({
      clusterId: disk.clusterId,
      memberId: disk.memberId,
      applied: disk.applied,
      log: [],
      hardState: { term: 0, vote: undefined, commit: 0 },
    });
    knownHeads.set(disk, bytes);
  }
  return bytes;
}

/** A damaged WAL has a checksum mismatch in its last record. */
function walBytes(disk: EtcdDisk): Uint8Array {
  if (disk.damage !== diskCorruptions.walChecksum) return encodeWal(disk);
  const bytes = Buffer.from(encodeWal(disk));
  const last = bytes.findLastIndex((byte) => byte !== 0);
  bytes[last] = bytes[last]! ^ 0xff;
  return bytes;
}

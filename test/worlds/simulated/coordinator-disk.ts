/** The coordinator's `localDisk` port on a simulated disk. Every change to the state directory is a step. */
import { basename } from 'node:path';
import { pid } from 'node:process';
import { Readable } from 'node:stream';
import type { CoordinatorCore } from './coordinator-core.js';
import type { RunningCommand } from './coordinator-ports.js';
import { fileNotFoundError, type SimDisk } from './sim-disk.js';
import { simFiles } from './sim-files.js';

export function coordinatorDisk(command: RunningCommand, disk: SimDisk): CoordinatorCore['localDisk'] {
  const descriptors: Buffer[] = [];
  const read = (path: string) => Buffer.from(disk.read(path));
  const readSync = (fd: number, buffer: Buffer, offset: number, length: number, position: number) =>
    descriptors[fd]!.subarray(position, position + length).copy(buffer, offset);
  const create = (path: string) => disk.write(path, new Uint8Array(), 0o600);
  const append = (path: string, bytes: Uint8Array) =>
    disk.write(path, Buffer.concat([disk.read(path), bytes]), 0o600);
  return {
    files: steppedFiles(command, disk),
    // Only one command runs at a time.
    acquireLock: async () => ({ release: async () => {} }),
    lockHolder: async () => ({ pid, purpose: 'coordinator' }),
    stat: async (path) => statusOf(disk, path) ?? Promise.reject(fileNotFoundError('stat', path)),
    statSync: (path) => statusOf(disk, path),
    async open(path) {
      const fd = descriptors.push(read(path)) - 1;
      return { fd, read: async (...range) => ({ bytesRead: readSync(fd, ...range) }), close: async () => {} };
    },
    readSync,
    readFileSync: read,
    createReadStream: (path, range) => Readable.from(read(path).subarray(0, range && range.end + 1)),
    readChunks: async (path, take) => take(read(path)),
    async createUnnamedFile() {
      const path = '/unnamed';
      create(path);
      return { path, append: async (bytes) => append(path, bytes), close: async () => disk.unlink(path) };
    },
    async beginPartialFile(path, onBlock) {
      create(path);
      return {
        append: async (bytes) => append(path, bytes),
        sync: async () => onBlock(read(path)),
        publish: async (to) => disk.rename(path, to),
        discard: async () => disk.unlink(path),
      };
    },
    rm: async (path) => disk.unlink(path),
  };
}

function steppedFiles(
  { cluster: { clock }, process, chance, onStep }: RunningCommand,
  disk: SimDisk,
): CoordinatorCore['localDisk']['files'] {
  const files = simFiles({
    disk,
    process,
    clock,
    chance,
    freeBytes: () => 1024 ** 3,
    onChange: () => {},
    crashOutcome: () => 'undone',
  });
  async function step(verb: string, path: string, change: Promise<void>): Promise<void> {
    await change;
    onStep(`${verb} ${basename(path)}`);
    return process.createPromise(({ resolve }) => resolve());
  }
  return {
    ...files,
    writeAtomic: (path, ...rest) => step('write', path, files.writeAtomic(path, ...rest)),
    appendDurable: (path, ...rest) => step('append', path, files.appendDurable(path, ...rest)),
    remove: (path) => step('remove', path, files.remove(path)),
  };
}

function statusOf(disk: SimDisk, path: string) {
  const status = disk.status(path);
  if (!('size' in status)) return undefined;
  const { kind, size } = status;
  return { size, isFile: () => kind === 'file', isDirectory: () => kind === 'directory' };
}

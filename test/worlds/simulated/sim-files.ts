/**
 * The Files port of one agent process over a simulated disk. Most reads are instant. A change takes time and is durable once
 * it returns. If the process dies or power fails first, the outcome is random unless a test has chosen it.
 */
import { FileError, type Files, type WriteOptions } from '@etcd-agent/platform';
import type { SimChance } from './chance.js';
import type { SimClock } from './clock.js';
import { fileNotFoundError, type SimDisk } from './sim-disk.js';
import type { SimProcess } from './sim-process.js';

export interface FilesEnvironment {
  readonly disk: SimDisk;
  readonly process: SimProcess;
  readonly clock: SimClock;
  readonly chance: SimChance;
  /** Free bytes of every file system. */
  readonly freeBytes: () => number;
  /** How long it takes to read a whole WAL segment. */
  readonly walReadMs?: () => number;
  /** Called before every change, so that the invariants can check deletions. */
  readonly onChange: (change: FileChange) => void;
  /** The outcome of a change during which the process dies. If undefined, it is random. */
  readonly crashOutcome?: () => CrashOutcome | undefined;
}

/** `torn` means partly applied, which is possible only for non-atomic changes. */
export type CrashOutcome = 'undone' | 'torn' | 'done';

export interface FileChange {
  readonly kind: 'write' | 'append' | 'remove' | 'removeTree' | 'move';
  readonly path: string;
  readonly to?: string;
}

/** The duration of a small synced write. */
const writeMsMin = 0.05;
const writeMsMax = 2;
/** One write in a hundred hits a busy disk. */
const slowShare = 0.01;
const slowMs = 200;
const scanChunkBytes = 1024 * 1024;
const readBytesMaxDefault = 16 * 1024 * 1024;
const utf8 = { encode: new TextEncoder(), decode: new TextDecoder() };

export function simFiles(outside: FilesEnvironment): Files {
  const { disk, process, clock, chance } = outside;

  function read<T>(act: () => T): Promise<T> {
    return process.createPromise(({ resolve, reject }) => {
      try {
        resolve(act());
      } catch (error) {
        reject(error as Error);
      }
    });
  }

  /** `torn` applies the partial state that a crash can leave, if the change is not atomic. */
  function change<T>(change: FileChange, act: () => T, torn?: () => void): Promise<T> {
    return process.createPromise(({ resolve, reject }) => {
      const forget = process.onExit(() => {
        const crashOutcome = outside.crashOutcome?.() ?? randomCrashOutcome();
        if (crashOutcome === 'undone') return;
        try {
          outside.onChange(change);
          if (crashOutcome === 'torn' && torn !== undefined) torn();
          else act();
        } catch {
          // The change would have failed, so nothing changes.
        }
      });
      // In a suspended process, the change stays pending until the process resumes.
      const finish = () => {
        try {
          outside.onChange(change);
          // The listener killed the process, and the exit handler has already settled the change.
          if (process.dead) return;
          resolve(act());
        } catch (error) {
          reject(error as Error);
        } finally {
          forget();
        }
      };
      clock.after(delayMs(), () => process.deliver(finish));
    });
  }

  function randomCrashOutcome(): CrashOutcome {
    const fraction = chance.fraction();
    if (fraction < 0.4) return 'undone';
    return fraction < 0.6 ? 'torn' : 'done';
  }

  function delayMs(): number {
    return chance.fraction() < slowShare
      ? slowMs
      : writeMsMin + chance.fraction() * (writeMsMax - writeMsMin);
  }

  function refuseWhenFull(operation: string, path: string): void {
    if (disk.full) throw new FileError(operation, path, 'ENOSPC', 'no space left on device');
  }

  function append(path: string, text: string, mode: number): void {
    const before = disk.entry(path)?.kind === 'file' ? disk.read(path) : new Uint8Array();
    const closed = before.length === 0 || before.at(-1) === 0x0a ? '' : '\n';
    const added = utf8.encode.encode(`${closed}${text}`);
    const whole = new Uint8Array(before.length + added.length);
    whole.set(before);
    whole.set(added, before.length);
    disk.write(path, whole, mode);
  }

  return {
    readText: (path, bytesMax = readBytesMaxDefault) =>
      read(() => {
        const bytes = disk.read(path);
        if (bytes.length > bytesMax)
          throw new FileError('read', path, 'EFBIG', `it is larger than ${bytesMax} bytes`);
        return textOf(bytes);
      }),
    readHead: (path, bytes) => read(() => disk.readHead(path).subarray(0, bytes)),
    readRange(path, offset, bytes) {
      const result = read(() => disk.read(path).subarray(offset, offset + bytes));
      const ms = path.endsWith('.wal') && bytes >= scanChunkBytes ? outside.walReadMs?.() : 0;
      return ms ? result.finally(() => clock.forProcess(process).sleep(ms)) : result;
    },
    readTail: (path, bytes) => read(() => utf8.decode.decode(disk.read(path).slice(-bytes))),
    exists: (path) => read(() => disk.observation(path) !== undefined),
    stat: (path) => read(() => disk.status(path)),
    list: (directory) => read(() => disk.list(directory)),
    makeDirectory: (path, options: WriteOptions) =>
      change({ kind: 'write', path }, () => {
        refuseWhenFull('make directory', path);
        return { created: disk.makeDirectory(path, options.mode, options.owner) };
      }),
    setAccess: (path, { mode, owner }) =>
      change({ kind: 'write', path }, () => {
        const entry = disk.entry(path);
        if (entry === undefined) throw fileNotFoundError('set the mode and owner of', path);
        Object.assign(entry, { mode, ...owner });
      }),
    writeAtomic: (path, data, options) =>
      change({ kind: 'write', path }, () => {
        refuseWhenFull('write', path);
        const bytes = typeof data === 'string' ? utf8.encode.encode(data) : data.slice();
        disk.write(path, bytes, options.mode, options.owner);
      }),
    appendDurable: (path, line, { mode = 0o600 } = {}) =>
      change(
        { kind: 'append', path },
        () => {
          refuseWhenFull('append to', path);
          if (line.includes('\n'))
            throw new FileError('append to', path, 'EINVAL', 'the line contains a line feed');
          append(path, `${line}\n`, mode);
        },
        () => append(path, line.slice(0, Math.floor(line.length / 2)), mode),
      ),
    appendVolatile: (path, text) =>
      change(
        { kind: 'append', path },
        () => {
          refuseWhenFull('append to', path);
          append(path, text, 0o600);
        },
        () => append(path, text.slice(0, Math.floor(text.length / 2)), 0o600),
      ),
    remove: (path) => change({ kind: 'remove', path }, () => disk.unlink(path)),
    removeTree: (path) =>
      change(
        { kind: 'removeTree', path },
        () => disk.unlink(path),
        () => unlinkSome(disk, path),
      ),
    removeIfEmpty: (path) =>
      change({ kind: 'remove', path }, () => {
        if (disk.entry(path)?.kind === 'directory' && disk.list(path).length === 0) disk.unlink(path);
      }),
    move: (from, to) => change({ kind: 'move', path: from, to }, () => disk.rename(from, to)),
    moveBlocker: async () => undefined,
    // The simulated disk has no symlinks.
    readLink: async () => undefined,
    writeLink: (path) => Promise.reject(new Error(`cannot simulate the symlink ${path}`)),
    freeBytes: () => read(() => (disk.full ? 0 : outside.freeBytes())),
    usedBytes: (path) => read(() => disk.used(path)),
    freeInodes: async () => undefined,
    measureFsync: () => read(() => ({ medianMs: 1, maxMs: slowMs, rounds: 15 })),
  };
}

const knownTexts = new WeakMap<Uint8Array, string>();

/** Cached, because file contents are never modified in place and the same few files are read constantly. */
function textOf(bytes: Uint8Array): string {
  let text = knownTexts.get(bytes);
  if (text === undefined) {
    text = utf8.decode.decode(bytes);
    knownTexts.set(bytes, text);
  }
  return text;
}

/** Simulates an interrupted removal by deleting every second entry. */
function unlinkSome(disk: SimDisk, path: string): void {
  if (disk.observation(path) === undefined) throw fileNotFoundError('remove', path);
  for (const [index, name] of disk.list(path).entries()) {
    if (index % 2 === 0 && disk.entry(`${path}/${name}`) !== undefined) disk.unlink(`${path}/${name}`);
  }
}

/**
 * File access for the state directory, topology files and snapshots. The simulator replaces these properties. The path of
 * an unnamed file works with `stat`, `statSync`, `open`, `createReadStream` and `readChunks`, but not with `node:fs`.
 */
import { readFileSync, readSync, type Stats } from 'node:fs';
import { rm } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import {
  acquireLock,
  createUnnamedFile,
  type FileLock,
  type Files,
  linuxFiles,
  lockHolder,
  openForReading,
  PartialFile,
  readChunks,
  statFile,
  statFileSync,
  streamFile,
  type UnnamedFile,
} from '@etcd-agent/platform';

type Status = Pick<Stats, 'size' | 'isFile' | 'isDirectory'>;

interface OpenFile {
  readonly fd: number;
  read(buffer: Buffer, offset: number, length: number, position: number): Promise<{ bytesRead: number }>;
  close(): Promise<void>;
}

export type AppendableFile = Pick<PartialFile, 'append' | 'sync' | 'publish' | 'discard'>;

interface LocalDisk {
  readonly files: Files;
  acquireLock(path: string, purpose: string): Promise<FileLock>;
  lockHolder(path: string): Promise<{ readonly pid: number; readonly purpose: string } | undefined>;
  stat(path: string): Promise<Status>;
  statSync(path: string, options: { throwIfNoEntry: false }): Status | undefined;
  open(path: string, flags: 'r'): Promise<OpenFile>;
  readSync(fd: number, buffer: Buffer, offset: number, length: number, position: number): number;
  readFileSync(path: string): Buffer;
  createReadStream(path: string, options?: { end: number }): Readable;
  readonly readChunks: typeof readChunks;
  createUnnamedFile(directory: string): Promise<Omit<UnnamedFile, 'fd'>>;
  beginPartialFile(path: string, onBlock: (block: Uint8Array) => void): Promise<AppendableFile>;
  rm(path: string, options: { force: true }): Promise<void>;
}

export const localDisk: LocalDisk = {
  files: linuxFiles,
  acquireLock,
  lockHolder,
  stat: statFile,
  statSync: statFileSync,
  open: openForReading,
  readSync,
  readFileSync,
  createReadStream: streamFile,
  readChunks,
  createUnnamedFile,
  beginPartialFile: (path, onBlock) => PartialFile.begin(path, onBlock),
  rm,
};

/**
 * Pre-start checks for etcd on hosts without systemd. (Under systemd, the unit runs the same checks.) etcd starts as a
 * new member if its data directory is empty, so the agent must allow that explicitly by creating
 * `firstStartPermitFile`. The agent must also have verified the data on disk, because etcd cannot detect that its data
 * was rolled back.
 */
import { dirname, join } from 'node:path';
import { ignoreErrors } from '../errors/ignore-errors.js';
import { FileError } from '../files/file-error.js';
import type { Files } from '../files/files.js';
import { currentBootId } from '../process/processes.js';
import { type EtcdUnit, walDirectory } from './service-manager.js';
import {
  dataDirMatchesMark,
  parseWalMark,
  type WalMark,
  walChecksumMatches,
  walMarkLine,
} from './wal-mark.js';

/** Size limit for the disk verification file, which has only four short lines. */
const diskVerifiedBytesMax = 1_000;

export type StartCondition =
  | { readonly kind: 'met'; readonly because: 'wal' | 'permit' }
  | { readonly kind: 'unmet'; readonly why: string };

/**
 * Contents of the file that the agent writes after verifying etcd's data. The file becomes invalid if the host reboots
 * or the WAL is replaced.
 */
export interface DiskVerifiedRecord {
  /** The boot ID at the time of verification. Empty if an operator created the file manually. */
  readonly bootId: string;
  /** The last known end of the WAL. Undefined if the WAL has not been read yet or an operator created the file. */
  readonly mark: WalMark | undefined;
}

/** The path of the file in which the systemd unit records why a start is waiting or was refused. */
export function startBlockedFile(firstStartPermitFile: string): string {
  return join(dirname(firstStartPermitFile), 'start-blocked');
}

export function diskVerifiedText({ bootId, mark }: DiskVerifiedRecord): string {
  const lines = mark === undefined ? [] : [walMarkLine(mark), mark.sum ?? '', String(mark.pid ?? '')];
  return [bootId, ...lines, ''].join('\n');
}

/** Reads the disk verification file. Returns undefined if it is missing or unreadable. */
export async function readDiskVerified(files: Files, path: string): Promise<DiskVerifiedRecord | undefined> {
  const text = await files.readText(path, diskVerifiedBytesMax).catch(ignoreErrors(FileError));
  if (text === undefined) return undefined;
  const [bootId = '', line = '', sum = '', pid = ''] = text.split('\n');
  const mark = parseWalMark(line);
  return {
    bootId: bootId.trim(),
    mark: mark && { ...mark, ...(sum !== '' && { sum }), ...(pid !== '' && { pid: Number(pid) }) },
  };
}

/**
 * Checks whether etcd may start. There must be either a `*.wal` file or the marker file that permits a first start. If
 * `diskVerifiedFile` is set, the file it names must match the current boot ID and WAL. Unreadable files are treated as
 * missing.
 */
export async function startCondition(
  files: Files,
  unit: EtcdUnit,
  bootId: () => Promise<string> = currentBootId,
): Promise<StartCondition> {
  const verified =
    unit.diskVerifiedFile === undefined ? undefined : await readDiskVerified(files, unit.diskVerifiedFile);
  // It is not enough for the verification file to exist. On hosts without systemd it may survive a reboot, so compare
  // the boot ID too.
  if (unit.diskVerifiedFile !== undefined && verified?.bootId !== (await bootId())) {
    return {
      kind: 'unmet',
      why: `the agent has not verified the data directory since the host booted (${unit.diskVerifiedFile} is missing or stale)`,
    };
  }
  const walDir = walDirectory(unit);
  const wal = await hasWal(files, walDir);
  if (wal === true) {
    // Any failure to verify the WAL blocks the start.
    return verified?.mark === undefined || (await isSameLog(files, unit, verified.mark).catch(() => false))
      ? { kind: 'met', because: 'wal' }
      : {
          kind: 'unmet',
          why: `the write-ahead log in ${walDir} has been replaced, truncated or damaged since etcd last ran`,
        };
  }
  if ((await files.stat(unit.firstStartPermitFile)).kind === 'file') {
    return { kind: 'met', because: 'permit' };
  }
  return {
    kind: 'unmet',
    why: `no write-ahead log in ${walDir}${wal || ''}, and the agent has not authorized starting with an empty data directory (${unit.firstStartPermitFile} is missing)`,
  };
}

async function isSameLog(files: Files, unit: EtcdUnit, mark: WalMark): Promise<boolean> {
  return (await dataDirMatchesMark(files, unit, mark)) && (await walChecksumMatches(files, unit, mark));
}

/**
 * Returns whether the directory contains a WAL segment. If the directory exists but cannot be read, returns the error
 * message, wrapped in parentheses.
 */
async function hasWal(files: Files, walDir: string): Promise<boolean | string> {
  try {
    return (await files.list(walDir)).some((name) => name.endsWith('.wal') && !name.startsWith('.'));
  } catch (error) {
    if (error instanceof FileError && error.missing) {
      return false;
    }
    return ` (${error instanceof Error ? error.message : String(error)})`;
  }
}

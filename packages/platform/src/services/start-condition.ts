/**
 * The etcd start conditions, for service managers that evaluate them in process. systemd checks the same conditions in
 * the unit. etcd treats an empty data directory as a new member, so that requires an explicit permit. etcd also cannot
 * detect a rolled-back disk, so the agent must verify the disk first.
 */
import { FileError } from '../files/file-error.js';
import type { Files } from '../files/files.js';
import { currentBootId } from '../host/processes.js';
import type { EtcdUnit } from './service-manager.js';
import { walDirectory } from './wal-directory.js';
import {
  dataDirMatchesMark,
  parseWalMark,
  type WalMark,
  walChecksumMatches,
  walMarkLine,
} from './wal-mark.js';

/** The file has four short lines: the boot ID, the WAL mark, the checksum up to the mark and the PID of the WAL writer. */
const diskVerifiedBytesMax = 1_000;

export type StartCondition =
  | { readonly kind: 'met'; readonly because: 'wal' | 'permit' }
  | { readonly kind: 'unmet'; readonly why: string };

/** Contents of the disk verification file, which is valid for one boot and one WAL. */
export interface DiskVerified {
  /** Empty if an operator created the file manually. */
  readonly bootId: string;
  /** Undefined if the WAL has not been read yet or an older agent wrote the file. */
  readonly mark: WalMark | undefined;
}

export function diskVerifiedText({ bootId, mark }: DiskVerified): string {
  const lines = mark === undefined ? [] : [walMarkLine(mark), mark.sum ?? '', String(mark.pid ?? '')];
  return [bootId, ...lines, ''].join('\n');
}

/** Returns undefined if the file is missing or unreadable. */
export async function readDiskVerified(files: Files, path: string): Promise<DiskVerified | undefined> {
  const text = await files.readText(path, diskVerifiedBytesMax).catch(() => undefined);
  if (text === undefined) return undefined;
  const [bootId = '', line = '', sum = '', pid = ''] = text.split('\n');
  const mark = parseWalMark(line);
  return {
    bootId: bootId.trim(),
    mark: mark && { ...mark, ...(sum !== '' && { sum }), ...(pid !== '' && { pid: Number(pid) }) },
  };
}

/**
 * Checks whether etcd may start. A `*.wal` file or the first-start permit must exist. If the unit has a
 * `diskVerifiedFile`, it must match the current boot and WAL. Unreadable files count as missing.
 */
export async function startCondition(
  files: Files,
  unit: EtcdUnit,
  bootId: () => Promise<string> = currentBootId,
): Promise<StartCondition> {
  const verified =
    unit.diskVerifiedFile === undefined ? undefined : await readDiskVerified(files, unit.diskVerifiedFile);
  // Compare the boot ID, because without systemd the file may be on a persistent disk.
  if (unit.diskVerifiedFile !== undefined && verified?.bootId !== (await bootId())) {
    return {
      kind: 'unmet',
      why: `the agent has not verified the data directory since the host booted (${unit.diskVerifiedFile} is missing or stale)`,
    };
  }
  const walDir = walDirectory(unit);
  const wal = await hasWal(files, walDir);
  if (wal === true) {
    return verified?.mark === undefined || (await isSameLog(files, unit, verified.mark).catch(() => false))
      ? { kind: 'met', because: 'wal' }
      : {
          kind: 'unmet',
          why: `the write-ahead log in ${walDir} was replaced, truncated or damaged since etcd last ran`,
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

/** If the directory is unreadable, returns the error message in parentheses instead of a boolean. */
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

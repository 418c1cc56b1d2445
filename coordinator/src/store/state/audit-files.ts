/** The files of the audit log: `audit.jsonl`, and its predecessors `audit.NUMBER.PID.jsonl`. */
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { localDisk } from '../../base/local-disk.js';

export const auditFile = 'audit.jsonl';

/** An hourly command fills a file in seven months, so the kept files cover 14 years. */
const fileBytesMax = 4 * 1024 ** 2;
const rotatedFilesMax = 24;

/** How much of the log to read. `recent` bounds the time of `status` and the size of a state backup. */
const spanBytes = { recent: fileBytesMax, all: (rotatedFilesMax + 2) * fileBytesMax } as const;
export type AuditSpan = keyof typeof spanBytes;

/**
 * Needs no lock: a concurrent writer appends to one of the two files, and the process ID keeps concurrent rotations from
 * overwriting each other.
 */
export async function rotateAuditFiles(directory: string): Promise<void> {
  const current = await localDisk.files.stat(join(directory, auditFile));
  if (current.kind !== 'file' || current.size < fileBytesMax) return;
  const rotated = await listRotated(directory);
  const number = Number(rotated.at(-1)?.split('.')[1] ?? 0) + 1;
  const name = `audit.${String(number).padStart(6, '0')}.${process.pid}.jsonl`;
  await rename(join(directory, auditFile), join(directory, name));
  for (const expired of [...rotated, name].slice(0, -rotatedFilesMax))
    await localDisk.files.remove(join(directory, expired));
}

/** Returns the newest lines, oldest first. */
export async function readAuditFiles(directory: string, span: AuditSpan): Promise<string> {
  let text = '';
  let bytesLeft: number = spanBytes[span];
  for (const name of [...(await listRotated(directory)), auditFile].reverse()) {
    const file = await localDisk.files.stat(join(directory, name));
    if (file.kind !== 'file') continue;
    const tail = await localDisk.files.readTail(join(directory, name), bytesLeft);
    // A power cut can leave a file's last line incomplete.
    text = text === '' || tail.endsWith('\n') ? `${tail}${text}` : `${tail}\n${text}`;
    bytesLeft -= file.size;
    if (bytesLeft < 0) return text.slice(text.indexOf('\n') + 1);
  }
  return text;
}

async function listRotated(directory: string): Promise<string[]> {
  return (await localDisk.files.list(directory)).filter((name) => /^audit\.\d{6}\.\d+\.jsonl$/.test(name));
}

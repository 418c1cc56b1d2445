/** Detects that the agent cannot write to its own directories. */

import { access, constants } from 'node:fs/promises';
import { linuxFiles } from '@etcd-agent/platform';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import type { AgentConfig } from '../config.js';
import { explainInodeShortage } from '../inode-shortage.js';

/** More than the agent's reserved space, which it releases when the disk fills up. */
const freeBytesMin = 1024 ** 2;

export interface UnusableDisk {
  readonly what: string;
  /** A shell command. */
  readonly next: string;
}

export async function findUnusableDisk({
  stateDir,
  runDir,
}: Pick<AgentConfig, 'stateDir' | 'runDir'>): Promise<UnusableDisk | undefined> {
  return (await checkDisk(stateDir)) ?? checkDisk(runDir);
}

async function checkDisk(directory: string): Promise<UnusableDisk | undefined> {
  const isReadOnly = await access(directory, constants.W_OK).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === 'EROFS',
  );
  const disk = `the file system of ${directory}`;
  const path = shellQuote(directory);
  // A remount does not reach the mount namespace of a running agent.
  if (isReadOnly)
    return {
      what: `${disk} is read-only`,
      next: `findmnt -T ${path}   # repair or remount it, then restart etcd-agent`,
    };
  const shortage = await explainInodeShortage(linuxFiles, directory).catch(() => undefined);
  if (shortage !== undefined) return { what: shortage.why, next: shortage.next };
  const freeBytes = await linuxFiles.freeBytes(directory).catch(() => Number.POSITIVE_INFINITY);
  return freeBytes < freeBytesMin
    ? { what: `${disk} is full`, next: `df -h ${path}   # free up disk space` }
    : undefined;
}

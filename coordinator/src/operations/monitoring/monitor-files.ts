/** Checks and replaces the monitor certificate and its key in an export directory. */
import { join } from 'node:path';
import { keyMatches, PkiError } from '@etcd-agent/pki';
import { linuxFiles } from '@etcd-agent/platform';
import { isMonitorUsable, type MonitorCredentials, readMonitors } from '../../store/ca/monitor.js';
import type { StateDir } from '../../store/state/state-dir.js';
import { readExisting, writeExported } from './export-directory.js';
import { fileNames } from './plan/scrape-config.js';

export type MonitorFiles = Awaited<ReturnType<typeof readMonitorFiles>>;

export async function readMonitorFiles(state: StateDir, directory: string, name: string) {
  const now = new Date();
  const certificate = await readExisting(directory, fileNames.certificate);
  const key = await readExisting(directory, fileNames.key);
  const all = await readMonitors(state, now);
  const recorded = all.find((each) => each.certificate === certificate?.text);
  const isPair = recorded !== undefined && key !== undefined && matches(recorded.certificate, key.text);
  return {
    certificate,
    key,
    recorded,
    /** The holder's latest certificate, if it is valid and not in this directory. */
    elsewhere: all.find(
      (each) => each.name === name && each.isAccepted && !each.isReplaced && each !== recorded,
    ),
    isUsable: isPair && recorded.name === name && (await isMonitorUsable(state, recorded.certificate, now)),
    /** The files that this state directory did not issue. */
    foreign: [
      ...(key !== undefined && (!isPair || key.isLink) ? [fileNames.key] : []),
      ...(certificate !== undefined && (recorded === undefined || certificate.isLink)
        ? [fileNames.certificate]
        : []),
    ],
  };
}

/** Writes the new credentials. Returns the paths to which foreign files were moved. */
export async function replaceMonitorFiles(
  directory: string,
  previous: MonitorFiles,
  { key, certificate }: MonitorCredentials,
  operationId: string,
): Promise<string[]> {
  const aside = (name: string) => join(directory, `${name}.saved-${operationId}`);
  for (const name of previous.foreign) await linuxFiles.move(join(directory, name), aside(name));
  // Keep the access that was granted to Prometheus, but never write a key that every user can read.
  const access =
    previous.key === undefined ? { mode: 0o600 } : { ...previous.key, mode: previous.key.mode & 0o660 };
  await writeExported(directory, fileNames.key, key, access);
  await writeExported(directory, fileNames.certificate, certificate, previous.certificate);
  return previous.foreign.map(aside);
}

function matches(certificate: string, key: string): boolean {
  try {
    return keyMatches(certificate, key);
  } catch (error) {
    if (error instanceof PkiError) return false;
    throw error;
  }
}

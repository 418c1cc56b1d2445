/**
 * Records the binary, trusted CAs and settings that etcd was started with. These take effect only at startup, so the
 * agent uses the record to tell when a restart is needed. The service manager writes it to a file (under systemd, see
 * `record_start` in etcd-unit.sh).
 *
 * The file contains the binary's `<device>:<inode>`, a `sha256sum` line for the CA files, and a copy of the environment
 * file. The inode is enough to detect a new binary, because a running binary's inode cannot be reused.
 */
import { createHash } from 'node:crypto';
import type { Files } from '../files/files.js';
import type { EtcdUnit } from './service-manager.js';

export interface StartupConfig {
  /** Identifies the etcd binary as `<device>:<inode>`. */
  readonly program: string;
  /** Hex SHA-256 of the concatenated CA files. */
  readonly trust: string;
  /** The text of the environment file. */
  readonly settings: string;
}

type StartFiles = Pick<EtcdUnit, 'binary' | 'environmentFile' | 'trustFiles'>;

/** Returns the configuration that etcd would use if it started now. Rejects with a FileError on failure. */
export async function nextStartupConfig(files: Files, unit: StartFiles): Promise<StartupConfig> {
  const [binary, settings, ...trusted] = await Promise.all([
    files.stat(unit.binary),
    files.readText(unit.environmentFile),
    ...(unit.trustFiles ?? []).map((path) => files.readText(path)),
  ]);
  return {
    program: binary.kind === 'file' ? `${binary.dev}:${binary.ino}` : '',
    trust: createHash('sha256').update(trusted.join('')).digest('hex'),
    settings,
  };
}

/** Reads the configuration that etcd was last started with. Returns undefined if the file is missing or invalid. */
export async function readStartupConfig(files: Files, path: string): Promise<StartupConfig | undefined> {
  const text = await files.readText(path).catch(() => undefined);
  const match = /^(\d+:\d+)\n([0-9a-f]{64}) .*\n([\s\S]*)$/.exec(text ?? '');
  return match === null ? undefined : { program: match[1]!, trust: match[2]!, settings: match[3]! };
}

/**
 * Saves etcd's startup configuration to `startedWithFile`. Used by service managers that spawn etcd directly. If the
 * write fails, the old file is removed because it is now stale.
 * @param startedAt etcd's start time, if it is already running with the current settings. If the binary on disk changed
 * after that time, it is recorded as `0:0`. That matches no file, so the agent still sees that a restart is needed.
 */
export async function recordStartupConfig(files: Files, unit: EtcdUnit, startedAt?: Date): Promise<void> {
  const { startedWithFile } = unit;
  if (startedWithFile === undefined) return;
  try {
    const { program, trust, settings } = await nextStartupConfig(files, unit);
    const found = startedAt === undefined ? undefined : await files.stat(unit.binary);
    const isNewer = found?.kind === 'file' && (found.changedMs ?? 0) > startedAt!.getTime();
    const text = `${isNewer ? '0:0' : program}\n${trust}  -\n${settings}`;
    await files.writeAtomic(startedWithFile, text, { mode: 0o644, volatile: true });
  } catch {
    await files.remove(startedWithFile).catch(() => {});
  }
}

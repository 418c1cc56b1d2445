/**
 * The built-in process manager's state file, which lets a restarted agent resume supervising etcd. The file is updated
 * before and after every step that a crash could interrupt.
 */
import { dirname } from 'node:path';
import { FileError } from '../files/file-error.js';
import type { Files } from '../files/files.js';
import { isSameProcess, type ProcessIdentity } from '../process/processes.js';
import { type EtcdUnit, ServiceError } from '../services/service-manager.js';

export type SupervisedChild =
  | { readonly kind: 'none' }
  /** etcd may or may not have been spawned yet. To find out, search for a process that has `marker` in its environment. */
  | { readonly kind: 'starting'; readonly marker: string }
  | {
      readonly kind: 'running';
      readonly marker: string;
      readonly identity: ProcessIdentity;
      /** The process start time in ISO 8601 format. */
      readonly startedAt: string;
    };

export interface SupervisionRecord {
  readonly schema: 1;
  readonly unit?: EtcdUnit;
  /** Whether etcd should be running. Set by `start`, cleared by `stop`, and preserved across agent restarts. */
  readonly wanted: boolean;
  readonly child: SupervisedChild;
}

const recordBytesMax = 64 * 1024;

/**
 * Reads the supervisor's state file. Returns an empty record if the file is missing, and throws a ServiceError if it is
 * invalid.
 */
export async function loadSupervisionRecord(files: Files, stateFile: string): Promise<SupervisionRecord> {
  let text: string;
  try {
    text = await files.readText(stateFile, recordBytesMax);
  } catch (error) {
    if (error instanceof FileError && error.missing) {
      return { schema: 1, wanted: false, child: { kind: 'none' } };
    }
    throw new ServiceError('supervise', `${stateFile} cannot be read`, false, error);
  }
  try {
    const value = JSON.parse(text) as SupervisionRecord;
    if (value.schema === 1 && typeof value.wanted === 'boolean' && isChild(value.child)) {
      return value;
    }
  } catch {
    // Fall through: malformed JSON is reported with the same error as invalid contents.
  }
  const detail = `${stateFile} is not a valid process supervisor state file; make sure that etcd is not running, then remove the file`;
  throw new ServiceError('supervise', detail, false);
}

/**
 * Returns the etcd process listed in the state file, if that process is still running. Never modifies the file, because
 * a running process manager may be using it.
 */
export async function findSupervisedProcess(
  files: Files,
  stateFile: string,
): Promise<ProcessIdentity | undefined> {
  const { child } = await loadSupervisionRecord(files, stateFile);
  return child.kind === 'running' && (await isSameProcess(child.identity)) ? child.identity : undefined;
}

/** Writes the supervisor's state file and syncs it to disk. Creates the parent directory if necessary. */
export async function saveSupervisionRecord(
  files: Files,
  stateFile: string,
  record: SupervisionRecord,
): Promise<void> {
  try {
    if (!(await files.exists(dirname(stateFile)))) {
      await files.makeDirectory(dirname(stateFile), { mode: 0o700 });
    }
    await files.writeAtomic(stateFile, `${JSON.stringify(record, null, 2)}\n`, { mode: 0o600 });
  } catch (error) {
    const retryable = error instanceof FileError && error.retryable;
    throw new ServiceError('supervise', `${stateFile} cannot be written`, retryable, error);
  }
}

function isChild(child: SupervisedChild | undefined): boolean {
  switch (child?.kind) {
    case 'none':
      return true;
    case 'starting':
      return typeof child.marker === 'string';
    case 'running':
      return typeof child.marker === 'string' && Number.isSafeInteger(child.identity?.startTicks);
    default:
      return false;
  }
}

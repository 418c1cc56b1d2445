/** Collects what the state directory knows about its copies outside the bucket. */
import { dirname, join } from 'node:path';
import { FileError, ignoreErrors } from '@etcd-agent/platform';
import type { StateVersion } from '@etcd-agent/protocol';
import { localDisk } from '../../../base/local-disk.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { readStateDigest } from '../../../store/state/backup-receipt.js';
import { readLocalReceipt } from '../../../store/state/local-receipt.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { extendVersions, readStateVersions } from '../../../store/state/state-versions.js';

export interface StateCopyFacts {
  readonly stateDir: string;
  readonly digest: string;
  readonly hasKey: boolean;
  readonly isExported: boolean;
  /** Ends with the current version. Undefined if the agents receive no copies. */
  readonly versions: readonly StateVersion[] | undefined;
  /** Set while the recovery file is where it was written. */
  readonly recoveryFile: string | undefined;
}

/** Returns undefined for a playground, whose state needs no copy. */
export async function gatherStateCopyFacts(state: StateDir): Promise<StateCopyFacts | undefined> {
  if (await isPlayground(state)) return undefined;
  const digest = await readStateDigest(state);
  const key = await readBackupKey(state);
  const versions = key && (await readStateVersions(state));
  const { exported, recoveryFile } = await readLocalReceipt(state);
  const isInPlace =
    key !== undefined && recoveryFile !== undefined && (await contains(recoveryFile, key.recipient));
  return {
    stateDir: state.path,
    digest,
    hasKey: key !== undefined,
    isExported: exported === digest,
    versions: versions && extendVersions(versions, digest),
    recoveryFile: isInPlace ? recoveryFile : undefined,
  };
}

async function isPlayground({ path }: StateDir): Promise<boolean> {
  return (await localDisk.files.stat(join(dirname(path), 'playground.json'))).kind === 'file';
}

async function contains(file: string, text: string): Promise<boolean> {
  const { files } = localDisk;
  const read = async () => ((await files.stat(file)).kind === 'file' ? files.readText(file) : '');
  return (await read().catch(ignoreErrors(FileError)))?.includes(text) ?? false;
}

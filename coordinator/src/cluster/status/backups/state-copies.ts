/** Collects what the state directory knows about its copies outside the bucket. */

import { dirname, join } from 'node:path';
import type { StateVersion } from '@etcd-agent/protocol';
import { localDisk } from '../../../base/local-disk.js';
import { readBackupKey } from '../../../store/state/backup-key.js';
import { readLocalReceipt } from '../../../store/state/local-receipt.js';
import { type ComparedCopy, planPush } from '../../../store/state/plan/plan-sync.js';
import { findRecoveryFile } from '../../../store/state/recovery-file-path.js';
import { stateDigest, stateVersionsFile } from '../../../store/state/state-digest.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { readDigestedFiles } from '../../../store/state/state-files.js';
import type { Cluster } from '../../record/open-cluster.js';
import { findNewerCopies, noteComparedCopies } from '../../state-copies/find-newer.js';

export interface StateCopyFacts {
  readonly digest: string;
  readonly hasKey: boolean;
  readonly isExported: boolean;
  readonly hasAgentCopies: boolean;
  readonly newer: readonly Pick<ComparedCopy, 'holder' | 'relation'>[];
  /** Set while the recovery file is where it was written. */
  readonly recoveryFile: string | undefined;
}

/**
 * Returns undefined for a playground, whose state needs no copy.
 * @param labels the versions that the agents report
 */
export async function gatherStateCopyFacts(
  cluster: Cluster,
  labels: readonly StateVersion[],
): Promise<StateCopyFacts | undefined> {
  const { state, session } = cluster;
  noteComparedCopies();
  if (await isPlayground(state)) return undefined;
  const files = await readDigestedFiles(state);
  const digest = stateDigest(files);
  const key = await readBackupKey(state);
  const { exported } = await readLocalReceipt(state);
  const labelled = labels.map((version) => ({ holder: '', copy: { kind: 'known', version } as const }));
  const find = async () =>
    (await findNewerCopies(cluster)).newer.map(({ holder, relation }) => ({ holder, relation }));
  const mayBeOutdated = key !== undefined && planPush(files, labelled).newer.length > 0;
  return {
    digest,
    hasKey: key !== undefined,
    isExported: exported === digest,
    hasAgentCopies: key !== undefined && stateVersionsFile in files,
    newer: mayBeOutdated ? await (session?.recent(`newer copies ${digest}`, find) ?? find()) : [],
    recoveryFile: await findRecoveryFile(state),
  };
}

async function isPlayground({ path }: StateDir): Promise<boolean> {
  return (await localDisk.files.stat(join(dirname(path), 'playground.json'))).kind === 'file';
}
